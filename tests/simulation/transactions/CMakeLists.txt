# Runs transactions on whole clusters in virtual time, and checks their isolation.
set(transaction_sources transaction_simulation.cc transaction_user.cc workload.cc)
nokv_library(transaction_simulation
  SOURCES ${transaction_sources}
  DEPS nokv::cluster_simulation nokv::transaction_checker)

nokv_test(transaction_simulation_test
  SOURCES transaction_simulation_test.cc
  DEPS nokv::transaction_simulation LABELS sim SLOW TIMEOUT 900)

if(NOT TARGET nokv_txn_service)
  return()
endif()

nokv_library(service_simulation
  SOURCES service_simulation.cc service_user.cc
  DEPS nokv::transaction_simulation nokv::txn_service)
nokv_compile_quickly(nokv_service_simulation)

nokv_test(service_simulation_test
  SOURCES contention_test.cc service_simulation_test.cc
  DEPS nokv::service_simulation LABELS sim SLOW TIMEOUT 900)
if(NOKV_TESTS AND NOKV_SANITIZE)  # The seeds of other builds would take minutes.
  set_tests_properties(service_simulation_test PROPERTIES ENVIRONMENT NOKV_CLUSTER_SEEDS=4)
endif()

# The modules that use percolator/mvcc/injected_fault.h, with the faults enabled. The test links all of their
# objects first, so they win if the linker also takes an object of a normal library, for a template in it. Not
# under sanitizers: the faults break isolation, not memory safety.
if(NOT NOKV_SANITIZE)
  nokv_library_with_faults(transactions MODULES client mvcc store)
  nokv_test(transaction_faults_test
    SOURCES transaction_faults_test.cc
    DEPS $<LINK_LIBRARY:WHOLE_ARCHIVE,nokv_transactions_with_faults> nokv::service_simulation
    SLOW TIMEOUT 900)
  if(NOKV_TESTS)
    target_link_options(transaction_faults_test PRIVATE LINKER:--allow-multiple-definition)
  endif()
endif()
