# A part of a backup: chosen keys, or the rest of a damaged one.
nokv_library(backup_partial
  SOURCES selected_rows.cc
  DEPS nokv::backup_rows nokv::gateway_backend absl::flat_hash_set
  PRIVATE_DEPS nokv::backup_embedded nokv::text nokv::users)

nokv_test(backup_partial_test
  SOURCES selected_rows_test.cc
  DEPS nokv::backup_archive nokv::backup_embedded nokv::backup_partial)
