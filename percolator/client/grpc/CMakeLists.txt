# The client library's calls over gRPC.
nokv_library(client_grpc
  SOURCES connection.cc grpc_kv_network.cc relayed_kv_network.cc store_refusals.cc
          store_stream.cc
  DEPS nokv::client nokv::pd_client_grpc nokv::net nokv::rpc nokv::base absl::time
  PRIVATE_DEPS nokv::tls nokv::vfs)

nokv_test(client_grpc_test
  SOURCES grpc_kv_network_test.cc store_refusals_test.cc
  DEPS nokv::client_grpc nokv::tls LABELS integration)
