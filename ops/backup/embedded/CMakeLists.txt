# Embedded databases as sources and targets of rows.
nokv_library(backup_embedded
  SOURCES cluster_plan.cc database_files.cc embedded_restore.cc embedded_rows.cc new_directory.cc
    row_forms.cc settled_counts.cc stored_backup.cc
  DEPS nokv::backup_rows nokv::engine nokv::gateway_backend nokv::gateway_types nokv::vfs
  PRIVATE_DEPS nokv::backup_archive nokv::users absl::strings PkgConfig::XXHASH)

nokv_test(backup_embedded_test
  SOURCES new_directory_test.cc stored_backup_test.cc
  DEPS nokv::backup_embedded)

nokv_test(backup_rows_of_embedded_test
  SOURCES embedded_rows_test.cc
  DEPS nokv::backup_embedded nokv::gateway_server SANITIZE address)
