# The keyspace interface that commands use, and its implementation over the embedded engine.
nokv_library(gateway_keys
  SOURCES collection_caches.cc format_record.cc hot_key_error.cc key_encoding.cc key_index.cc
    key_page.cc object_encoding.cc record_changes.cc snapshot.cc string_chunks.cc
  DEPS nokv::base absl::btree absl::flat_hash_map absl::function_ref
  PRIVATE_DEPS PkgConfig::XXHASH)
# For short keys, a call into the shared library takes longer than the hash.
target_compile_definitions(nokv_gateway_keys PRIVATE XXH_INLINE_ALL)

nokv_test(gateway_keys_test
  SOURCES collection_caches_test.cc key_encoding_test.cc key_index_test.cc key_page_test.cc
    object_encoding_test.cc record_changes_test.cc string_chunks_test.cc
  DEPS nokv::gateway_keys)

if(TARGET nokv::engine)
  nokv_library(gateway_backend
    SOURCES due_hashes.cc
      dropped_collections.cc embedded.cc key_stamps.cc object_rows.cc pending_changes.cc
      pending_records.cc row_cache.cc embedded_snapshot.cc embedded_user_store.cc
      eviction/data_size.cc eviction/evictor.cc eviction/key_sampler.cc eviction/usage_table.cc
      eviction/victims.cc
    DEPS nokv::engine nokv::gateway_keys nokv::users
    PRIVATE_DEPS PkgConfig::XXHASH spdlog::spdlog)
  target_compile_definitions(nokv_gateway_backend PRIVATE XXH_INLINE_ALL)

  nokv_test(gateway_backend_test
    SOURCES collection_test.cc embedded_expiry_test.cc embedded_test.cc keyspace_test.cc
      embedded_user_store_test.cc row_cache_test.cc
    DEPS nokv::gateway_backend nokv::vfs)
endif()
