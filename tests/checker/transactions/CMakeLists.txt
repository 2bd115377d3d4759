# Checks whether transactions that clients recorded are isolated as their level promises.
nokv_library(transaction_checker
  SOURCES bank.cc calls.cc commit_order.cc dependencies.cc dependency_graph.cc history.cc isolation.cc
          observations.cc read_observer.cc snapshots.cc time_order.cc version_order.cc violation.cc
  DEPS nokv::base nokv::checker absl::flat_hash_map absl::flat_hash_set)

nokv_test(transaction_checker_test
  SOURCES anomalies_test.cc calls_test.cc history_test.cc simulated_transactions_test.cc snapshots_test.cc
          test_store.cc
  DEPS nokv::transaction_checker)

if(NOKV_DAEMONS)
  # Tests run this program on histories of real processes. It is not installed.
  nokv_binary(nokv-check-transactions
    SOURCES check_transactions.cc
    DEPS nokv::transaction_checker CLI11::CLI11 nlohmann_json::nlohmann_json)
  find_package(Python3 REQUIRED COMPONENTS Interpreter)
  add_test(NAME check_transactions_test
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/check_transactions_test.py
      $<TARGET_FILE:nokv-check-transactions>)
  set_tests_properties(check_transactions_test PROPERTIES LABELS integration TIMEOUT 120)
endif()
