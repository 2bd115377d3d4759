# Continuous backups. The fuzzer builds only the first library, which needs no engine.
nokv_library(backup_segments
  SOURCES retention.cc segment.cc segment_files.cc segment_writer.cc timeline.cc times.cc
  DEPS nokv::backup_archive
  PRIVATE_DEPS nokv::text absl::strings PkgConfig::ZSTD)

nokv_library(backup_changes
  SOURCES changed_rows.cc
  DEPS nokv::backup_segments nokv::engine
  PRIVATE_DEPS nokv::users)

nokv_test(backup_changes_test
  SOURCES changes_test.cc retention_test.cc times_test.cc
  DEPS nokv::backup_changes nokv::users SANITIZE address)
