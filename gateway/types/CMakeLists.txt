# How the types of Redis values are stored: small ones in one piece, large ones in records.
nokv_library(gateway_types
  SOURCES field_expiries.cc
    geo.cc hash.cc hyperloglog.cc list.cc list_changes.cc list_nodes.cc long_members.cc
    long_records.cc members.cc packed.cc payload.cc rank_cache.cc rank_index.cc
    rank_index_changes.cc rank_journal.cc rank_level.cc record_map.cc set.cc sorted_set.cc stream.cc
    stream_group.cc stream_leftovers.cc stream_nodes.cc stream_removal.cc string_value.cc
  DEPS nokv::gateway_keys nokv::resp absl::btree absl::fixed_array absl::flat_hash_set
    absl::flat_hash_map absl::inlined_vector
  PRIVATE_DEPS OpenSSL::Crypto PkgConfig::XXHASH)
target_compile_definitions(nokv_gateway_types PRIVATE XXH_INLINE_ALL)

if(TARGET nokv::engine)
  nokv_test(gateway_types_test
    SOURCES field_expiries_test.cc
      geo_test.cc hash_test.cc hyperloglog_test.cc list_nodes_test.cc list_test.cc
      long_records_test.cc packed_test.cc rank_index_test.cc set_test.cc sorted_set_test.cc stream_test.cc
    DEPS nokv::gateway_types nokv::gateway_backend nokv::gateway_server nokv::vfs)
endif()
