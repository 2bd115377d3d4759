# How versions and locks are encoded, and the rules of each transaction command: pure functions.
nokv_library(mvcc
  SOURCES change.cc check_reads.cc commit.cc empty_range.cc garbage.cc heartbeat.cc history.cc integer_text.cc
    key_codec.cc key_past.cc lock_tag.cc mutation.cc one_phase.cc prewrite.cc reader.cc record.cc resolve.cc rollback.cc
    conditions.cc txn_status.cc version_walk.cc
  DEPS nokv::base)

nokv_test(mvcc_test
  SOURCES garbage_test.cc integer_text_test.cc key_codec_test.cc mvcc_model_test.cc one_phase_add_test.cc
          one_phase_test.cc reader_test.cc record_test.cc skipping_test.cc
          two_phase_model_test.cc two_phase_test.cc
  DEPS nokv::mvcc SANITIZE address)
