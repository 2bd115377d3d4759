# Sorted, immutable files of entries: writing, reading, and the cache of their blocks.
nokv_library(table
  SOURCES block.cc block_builder.cc block_cache.cc block_compression.cc block_cursor.cc
    entry_codec.cc filter.cc index.cc
    liveness.cc size_estimate.cc summary.cc table.cc table_builder.cc table_file.cc table_format.cc
    table_iterator.cc verify.cc
  DEPS nokv::base nokv::vfs
  PRIVATE_DEPS PkgConfig::LZ4 PkgConfig::XXHASH)

nokv_test(table_test
  SOURCES block_cache_test.cc block_cursor_test.cc corruption_test.cc filter_test.cc golden_test.cc
    liveness_test.cc table_test.cc
  DEPS nokv::table SANITIZE address thread)
