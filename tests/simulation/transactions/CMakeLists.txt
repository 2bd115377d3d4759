# Runs transactions on whole clusters in virtual time, and checks their isolation.
set(transaction_sources transaction_simulation.cc transaction_user.cc workload.cc)
nokv_library(transaction_simulation
  SOURCES ${transaction_sources}
  DEPS nokv::cluster_simulation nokv::transaction_checker)

nokv_test(transaction_simulation_test
  SOURCES transaction_simulation_test.cc
  DEPS nokv::transaction_simulation LABELS sim TIMEOUT 900)

# Compiles the files that use percolator/mvcc/injected_fault.h a second time, with the faults
# enabled. The linker takes these objects instead of those in the libraries. Not under sanitizers:
# the faults break isolation, not memory safety.
if(NOT NOKV_SANITIZE)
  set(faulty_sources
    percolator/client/operations/commit_call.cc percolator/client/operations/commit_decision.cc
    percolator/client/calls/status_source.cc percolator/client/transaction.cc percolator/mvcc/change.cc
    percolator/mvcc/reader.cc percolator/mvcc/txn_status.cc raftstore/store/peer/peer_gc.cc)
  list(TRANSFORM faulty_sources PREPEND ${PROJECT_SOURCE_DIR}/)
  nokv_test(transaction_faults_test
    SOURCES transaction_faults_test.cc ${faulty_sources}
    DEPS nokv::transaction_simulation LABELS sim TIMEOUT 900)
  target_compile_definitions(transaction_faults_test PRIVATE NOKV_INJECTED_FAULTS)
  # An object in the libraries contains several source files, so both definitions are linked. The
  # first one counts.
  target_link_options(transaction_faults_test PRIVATE -Wl,--allow-multiple-definition)
endif()
