# The files of backups.
nokv_library(backup_archive
  SOURCES archive.cc archive_format.cc archived_rows.cc bucket_guards.cc divide_rows.cc
    file_rows.cc part_boundaries.cc part_files.cc read_ahead.cc
  DEPS nokv::backup_objects nokv::backup_rows nokv::base nokv::vfs absl::flat_hash_map absl::flat_hash_set
  PRIVATE_DEPS OpenSSL::Crypto PkgConfig::XXHASH PkgConfig::ZSTD)

nokv_test(backup_archive_test
  SOURCES archive_crash_test.cc archive_format_test.cc archive_test.cc bucket_archive_test.cc
  DEPS nokv::backup_archive absl::strings SANITIZE address thread)
