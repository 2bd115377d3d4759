# What callers and servers over gRPC share.
nokv_library(net
  SOURCES channel.cc completion_loop.cc deliveries.cc health.cc log.cc message_shape.cc poller.cc
          poller_executor.cc
  DEPS nokv::rpc nokv::base
  PRIVATE_DEPS grpc++_reflection)

nokv_test(net_test SOURCES channel_test.cc deliveries_test.cc poller_executor_test.cc
  DEPS nokv::net)
