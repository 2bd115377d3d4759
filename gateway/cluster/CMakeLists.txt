# The Redis keyspace over the transactions of a cluster.
nokv_library(gateway_cluster
  SOURCES cluster_backend.cc collection_builder.cc collection_sweep.cc committer.cc expired_keys.cc
    fibers/fiber.cc fibers/tasks.cc gateway_list.cc key_estimator.cc key_scan.cc known_collections.cc
    known_records.cc pipeline.cc region_watch.cc scheduler.cc snapshot_data.cc stored_object.cc
    transaction.cc transaction_keyspace.cc transaction_records.cc transaction_waits.cc
    admission.cc cluster_snapshot.cc hidden_keys.cc pinned_key.cc store_turn.cc
    shared/absent_keys.cc shared/stored_scripts.cc due_hash_search.cc
  DEPS nokv::client nokv::gateway_keys absl::flat_hash_set absl::node_hash_map)

# The test compiles these files again, with injected faults. The library has each in an object of its
# own, which the linker then doesn't take.
set(files_with_faults known_collections.cc pinned_key.cc scheduler.cc transaction.cc)
set_source_files_properties(${files_with_faults} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

nokv_test(gateway_cluster_test
  SOURCES admission_test.cc block_test.cc closed_cluster_test.cc
    cluster_backend_test.cc collection_test.cc expired_keys_test.cc
    expiry_test.cc function_test.cc gateway_list_test.cc hot_key_test.cc long_commands_test.cc
    many_regions_test.cc overlap_test.cc region_watch_test.cc script_test.cc shared_writes_test.cc
    cluster_snapshot_test.cc few_requests_test.cc hidden_keys_test.cc scheduler_test.cc stream_test.cc
    shared/stored_scripts_test.cc due_hash_search_test.cc turn_test.cc ${files_with_faults}
    ${PROJECT_SOURCE_DIR}/percolator/client/testing/test_data.cc
    ${PROJECT_SOURCE_DIR}/percolator/client/testing/test_world.cc
  DEPS nokv::gateway_cluster nokv::gateway_server SANITIZE address HEAVY_CASES)
if(NOKV_TESTS)
  target_compile_definitions(gateway_cluster_test PRIVATE NOKV_INJECTED_FAULTS)
endif()
