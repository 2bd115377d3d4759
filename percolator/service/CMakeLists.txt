# Transactions over gRPC, for clients in any language.
nokv_library(txn_service
  SOURCES core.cc failure.cc operations.cc permissions.cc request_shape.cc
          call_counts.cc pd_operations.cc range_streams.cc requests.cc
          transaction_service.cc unary_calls.cc
          leader_hints.cc multiplex_stream.cc watch_calls.cc watch_hub.cc watch_pages.cc
  DEPS nokv::client nokv::net nokv::rpc nokv::users nokv::base
  PRIVATE_DEPS nokv::command_access PkgConfig::XXHASH)

nokv_test(txn_service_test
  SOURCES multiplex_stream_test.cc operations_test.cc transaction_service_test.cc
    pd_operations_test.cc requests_test.cc
    ${PROJECT_SOURCE_DIR}/percolator/client/testing/test_data.cc
    ${PROJECT_SOURCE_DIR}/percolator/client/testing/test_world.cc
  DEPS nokv::txn_service LABELS integration)

nokv_test(watch_hub_test SOURCES watch_hub.cc watch_hub_test.cc watch_pages.cc
  DEPS nokv::client nokv::net nokv::rpc SANITIZE address)
if(NOKV_TESTS)
  target_compile_definitions(watch_hub_test PRIVATE NOKV_INJECTED_FAULTS)
endif()
