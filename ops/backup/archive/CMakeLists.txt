# The files of a cluster's backups.
nokv_library(backup_archive
  SOURCES archive.cc archive_format.cc archived_rows.cc divide_rows.cc part_boundaries.cc part_files.cc
  DEPS nokv::backup_rows nokv::base nokv::vfs absl::flat_hash_set
  PRIVATE_DEPS OpenSSL::Crypto PkgConfig::XXHASH PkgConfig::ZSTD)

nokv_test(backup_archive_test
  SOURCES archive_crash_test.cc archive_format_test.cc archive_test.cc
  DEPS nokv::backup_archive absl::strings SANITIZE address thread)
