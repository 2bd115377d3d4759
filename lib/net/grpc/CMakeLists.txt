# What callers and servers over gRPC share.
nokv_library(net
  SOURCES channel.cc completion_loop.cc connect.cc connection_limit.cc deliveries.cc dialer.cc
          access_rules.cc authorizer.cc health.cc
          port_acceptor.cc log.cc message_shape.cc poller.cc poller_executor.cc port.cc
          name_cache.cc refusals.cc
          memory_queue.cc request_queue.cc request_reader.cc streamed_service.cc
  DEPS nokv::rpc nokv::base nokv::sign_in nokv::tls nokv::socket
  PRIVATE_DEPS grpc++_reflection)

nokv_test(net_test SOURCES channel_test.cc deliveries_test.cc memory_queue_test.cc
          name_cache_test.cc
  poller_executor_test.cc port_test.cc
  DEPS nokv::net)
