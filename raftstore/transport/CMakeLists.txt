# Raft messages between stores. Opens no sockets: gRPC and the simulation implement its network.
nokv_library(transport
  SOURCES admission.cc batch.cc envelope.cc frame.cc handshake.cc lane_queue.cc lane_sender.cc
          receiver.cc transport.cc
  DEPS nokv::raft nokv::region nokv::base absl::time)

nokv_test(transport_test
  SOURCES admission_test.cc batch_test.cc frame_test.cc lane_queue_test.cc transport_test.cc
  DEPS nokv::transport SANITIZE address)
