# The Redis keyspace over the transactions of a cluster.
nokv_library(gateway_cluster
  SOURCES cluster_backend.cc cluster_requests.cc cluster_turns.cc collection_sweep.cc
    command_keyspace.cc command_records.cc expired_keys.cc gateway_list.cc key_turns.cc
    range_scan.cc region_watch.cc stored_object.cc
  DEPS nokv::client nokv::gateway_keys)

nokv_test(gateway_cluster_test
  SOURCES block_test.cc cluster_backend_test.cc collection_test.cc expired_keys_test.cc
    expiry_test.cc function_test.cc gateway_list_test.cc key_turns_test.cc overlap_test.cc
    region_watch_test.cc script_test.cc shared_writes_test.cc stream_test.cc
    ${PROJECT_SOURCE_DIR}/percolator/client/testing/test_data.cc
    ${PROJECT_SOURCE_DIR}/percolator/client/testing/test_world.cc
  DEPS nokv::gateway_cluster nokv::gateway_server)
