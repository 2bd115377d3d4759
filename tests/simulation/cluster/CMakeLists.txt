# Whole clusters in virtual time. The first two libraries simulate the calls between their processes.
nokv_library(simulation_calls
  SOURCES call_network.cc
  DEPS nokv::simulation)

nokv_library(simulation_services
  SOURCES sim_network.cc
  DEPS nokv::simulation_calls nokv::client nokv::pd_group nokv::proto)

nokv_test(simulation_calls_test
  SOURCES call_network_test.cc oracle_test.cc
  DEPS nokv::simulation_services)

if(NOT TARGET nokv_store)
  return()
endif()

nokv_library(cluster_simulation
  SOURCES administrator.cc bit_flips.cc
    client_host.cc cluster.cc cluster_run.cc cluster_simulation.cc machine.cc
    nemesis.cc pd_host.cc recorder.cc reshaper.cc store_host.cc supervisor.cc verdict.cc worker.cc
  DEPS nokv::simulation_services nokv::checker nokv::store nokv::transport nokv::db nokv::vfs
    nokv::region_proto nokv::command_access nokv::answers)

nokv_test(cluster_simulation_test
  SOURCES bad_disk_test.cc closed_cluster_test.cc cluster_simulation_test.cc cold_scan_test.cc
    damaged_replica_test.cc half_working_test.cc
  DEPS nokv::cluster_simulation LABELS sim SLOW TIMEOUT 1500)
nokv_test(cluster_turnover_test
  SOURCES bit_flips_test.cc cluster_turnover_test.cc emptied_disks_test.cc
  DEPS nokv::cluster_simulation LABELS sim SLOW TIMEOUT 900)
if(NOKV_TESTS AND NOKV_SANITIZE)  # The seeds of other builds would take minutes.
  set_tests_properties(cluster_simulation_test cluster_turnover_test PROPERTIES
    ENVIRONMENT NOKV_CLUSTER_SEEDS=10)
endif()

# Builds stores and PD a second time with the injected faults of their injected_fault.h. Not under
# sanitizers: the faults break guarantees of the cluster, not memory safety.
if(NOT NOKV_SANITIZE)
  nokv_library_with_faults(cluster_simulation
    MODULES cluster_simulation raft transport log_store store simulation simulation_calls
      simulation_services pd_id pd_tso pd_storage pd pd_service pd_group
    DEPS nokv::base nokv::vfs nokv::db nokv::mvcc nokv::command nokv::client nokv::checker
         nokv::command_access nokv::hot nokv::pd_gc nokv::pd_monitor nokv::pd_schedule nokv::region_proto absl::core_headers absl::function_ref
         absl::flat_hash_map absl::inlined_vector absl::time nokv::answers)

  nokv_test(cluster_injected_faults_test
    SOURCES cluster_injected_faults_test.cc
    DEPS nokv::cluster_simulation_with_faults SLOW TIMEOUT 900)
endif()
