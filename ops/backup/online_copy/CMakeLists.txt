# How `nokv` gets a checkpoint from a running nokv-redis: see checkpoint_socket.h.
nokv_library(online_copy
  SOURCES checkpoint_client.cc checkpoint_server.cc checkpoint_socket.cc last_backup.cc
    users_socket.cc
  DEPS nokv::engine nokv::users nokv::vfs
  PRIVATE_DEPS nokv::text absl::strings)

nokv_test(online_copy_test
  SOURCES checkpoint_server_test.cc ${PROJECT_SOURCE_DIR}/engine/vfs/scratch_directory.cc
  DEPS nokv::gateway_backend nokv::online_copy SANITIZE address thread)
