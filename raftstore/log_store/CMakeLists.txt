# The durable Raft logs of all regions, stored in the engine's groups.
nokv_library(log_store
  SOURCES log_store.cc region_log.cc region_state.cc
  DEPS nokv::base nokv::db nokv::raft nokv::region)

nokv_test(log_store_test
  SOURCES known_faults_test.cc log_store_test.cc region_state_test.cc
  DEPS nokv::log_store nokv::vfs SANITIZE address)
