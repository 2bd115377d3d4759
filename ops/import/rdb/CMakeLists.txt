# Imports of RDB files into an embedded database.
nokv_library(backup_import
  SOURCES imported_libraries.cc rdb_import.cc row_sorter.cc run_buffer.cc run_files.cc run_merge.cc
    unsupported.cc value_keyspace.cc
  DEPS nokv::backup_rows nokv::engine nokv::gateway_backend nokv::gateway_rdb nokv::vfs
  PRIVATE_DEPS nokv::script absl::strings)

nokv_test(backup_import_test
  SOURCES rdb_import_test.cc row_sorter_test.cc
  DEPS nokv::backup_import SANITIZE address thread)
