# A group of PDs in virtual time, without stores.
nokv_library(pd_simulation
  SOURCES group_administrator.cc group_clients.cc group_nemesis.cc group_oracle.cc
          group_simulation.cc member_host.cc sim_group.cc
  DEPS nokv::pd_group nokv::simulation_calls nokv::users nokv::vfs)
nokv_compile_quickly(nokv_pd_simulation)

nokv_test(pd_simulation_test
  SOURCES group_accidents_test.cc group_health_test.cc group_scenarios_test.cc
          group_simulation_test.cc
  DEPS nokv::pd_simulation LABELS sim SLOW TIMEOUT 1500 SANITIZE address)
if(NOKV_TESTS AND NOKV_SANITIZE)  # The seeds of other builds would take minutes.
  set_tests_properties(pd_simulation_test PROPERTIES ENVIRONMENT NOKV_CLUSTER_SEEDS=15)
endif()

# Builds pd/group a second time with the faults of pd/injected_fault.h. The test links these objects
# first, so the linker takes none from the normal library.
if(NOT NOKV_SANITIZE)
  nokv_library_with_faults(pd_group MODULES pd_group)
  nokv_test(pd_group_faults_test
    SOURCES group_injected_faults_test.cc
    DEPS $<LINK_LIBRARY:WHOLE_ARCHIVE,nokv_pd_group_with_faults> nokv::pd_simulation
    TIMEOUT 900)
endif()
