# What callers and servers over gRPC share.
nokv_library(net
  SOURCES channel.cc completion_loop.cc deliveries.cc door_rules.cc gate.cc health.cc
          kept_channel.cc lobby.cc log.cc message_shape.cc poller.cc poller_executor.cc port.cc
          refusals.cc sockets.cc
  DEPS nokv::rpc nokv::base nokv::sign_in nokv::tls
  PRIVATE_DEPS grpc++_reflection)

nokv_test(net_test SOURCES channel_test.cc deliveries_test.cc poller_executor_test.cc port_test.cc
  DEPS nokv::net)
