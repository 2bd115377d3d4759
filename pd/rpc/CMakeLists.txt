# PD's services over gRPC, and the calls between its members.
nokv_library(pd_rpc
  SOURCES actions.cc grpc_member_network.cc methods.cc server.cc
          unknown_calls.cc user_calls.cc
  DEPS nokv::net nokv::rpc nokv::pd_group nokv::pd_service nokv::sign_in nokv::users
       absl::strings absl::time)

nokv_test(pd_rpc_test
  SOURCES grpc_member_network_test.cc server_test.cc stranger_test.cc user_calls_test.cc
  DEPS nokv::pd_rpc nokv::pd_client_grpc nokv::vfs LABELS integration)

nokv_test(pd_client_failover_test
  SOURCES client_failover_test.cc
  DEPS nokv::pd_rpc nokv::pd_client_grpc nokv::vfs LABELS integration)
