# The PD client over gRPC.
nokv_library(pd_client_grpc
  SOURCES dispatcher.cc grpc_pd_client.cc member_channels.cc pd_connection.cc
  DEPS nokv::net nokv::rpc nokv::pd_client absl::time)
