# A store's services and calls over gRPC.
nokv_library(store_rpc
  SOURCES answer_budget.cc batch_shape.cc copy_client.cc copy_message.cc copy_request.cc
          copy_service.cc frame_buffer.cc kv_call.cc kv_core.cc kv_service.cc kv_stream.cc
          raft_network.cc raft_service.cc server.cc stream_limit.cc
  DEPS nokv::command_access nokv::net nokv::rpc nokv::transport absl::time)

nokv_test(store_rpc_test
  SOURCES answer_budget_test.cc batch_shape_test.cc callers_test.cc copy_test.cc frame_buffer_test.cc
          kv_bounds_test.cc kv_service_test.cc raft_network_test.cc
  DEPS nokv::store_rpc LABELS integration)
