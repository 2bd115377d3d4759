# Transactions over gRPC, for clients in any language.
nokv_library(txn_service
  SOURCES core.cc failure.cc operations.cc permissions.cc request_shape.cc scan_stream.cc
          transaction_service.cc unary_calls.cc
  DEPS nokv::client nokv::net nokv::rpc nokv::users nokv::base)

nokv_test(txn_service_test
  SOURCES operations_test.cc transaction_service_test.cc
    ${PROJECT_SOURCE_DIR}/percolator/client/testing/test_data.cc
    ${PROJECT_SOURCE_DIR}/percolator/client/testing/test_world.cc
  DEPS nokv::txn_service LABELS integration)
