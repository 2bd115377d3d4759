# The log: records, segments, value files, a writer that shares syncs, and replay.
nokv_library(log
  SOURCES part.cc record.cc replay.cc segment.cc spares.cc value_file.cc writer.cc
  DEPS nokv::base nokv::vfs)

nokv_test(log_test
  SOURCES closed_log_test.cc part_test.cc record_test.cc replay_files_test.cc
    replay_test.cc segment_test.cc spares_test.cc value_file_test.cc value_offsets_test.cc
    writer_test.cc ${PROJECT_SOURCE_DIR}/engine/vfs/scratch_directory.cc
  DEPS nokv::log SANITIZE address thread)
