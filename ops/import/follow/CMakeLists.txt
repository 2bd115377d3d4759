# Copies a running Redis as its replica, and follows its changes.
nokv_library(backup_follow
  SOURCES command_applier.cc command_queue.cc command_runner.cc connection.cc copy_directory.cc
    follower.cc full_copy.cc outbox.cc receiver.cc records.cc replica.cc shipper.cc skipped_keys.cc
    source_address.cc source_link.cc source_watch.cc spool.cc stream_translation.cc translation.cc
    tls_connection.cc
    cluster_nodes.cc feed.cc scan_copy.cc source_cluster.cc
  DEPS nokv::backup_embedded nokv::backup_import nokv::backup_rows nokv::engine
    nokv::gateway_backend nokv::gateway_command nokv::resp nokv::tls nokv::vfs nokv::socket
  PRIVATE_DEPS nokv::script absl::strings)

nokv_test(backup_follow_test
  SOURCES follower_test.cc scan_copy_test.cc source_cluster_test.cc spool_test.cc
  DEPS nokv::backup_follow SANITIZE address)
