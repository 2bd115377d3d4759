# Addresses, names and TCP sockets, without TLS and gRPC.
nokv_library(socket
  SOURCES address.cc listener.cc resolver.cc socket.cc tcp_client.cc
  DEPS nokv::base)

nokv_test(socket_test SOURCES address_test.cc socket_test.cc DEPS nokv::socket SANITIZE address)
