# Runs watches on whole clusters in virtual time, and compares them with the committed history.
nokv_library(watch_simulation
  SOURCES history.cc watch_simulation.cc watch_users.cc
  DEPS nokv::transaction_simulation)
nokv_compile_quickly(nokv_watch_simulation)

nokv_test(watch_simulation_test
  SOURCES watch_scenarios_test.cc watch_simulation_test.cc
  DEPS nokv::watch_simulation LABELS sim SLOW TIMEOUT 900)
if(NOKV_TESTS AND NOKV_SANITIZE)  # The seeds of other builds would take minutes.
  set_tests_properties(watch_simulation_test PROPERTIES ENVIRONMENT NOKV_CLUSTER_SEEDS=4)
endif()

# Linked like transaction_faults_test.
if(NOKV_TESTS AND TARGET nokv_transactions_with_faults)
  nokv_test(watch_faults_test
    SOURCES watch_faults_test.cc
    DEPS $<LINK_LIBRARY:WHOLE_ARCHIVE,nokv_transactions_with_faults> nokv::watch_simulation
    SLOW TIMEOUT 900)
  target_link_options(watch_faults_test PRIVATE LINKER:--allow-multiple-definition)
endif()
