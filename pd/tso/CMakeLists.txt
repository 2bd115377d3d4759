# Timestamps: a pure allocator, and an oracle that saves the high-water mark.
nokv_library(pd_tso
  SOURCES followed_clock.cc timestamp_allocator.cc timestamp_oracle.cc
  DEPS nokv::base nokv::pd_id)

nokv_test(pd_tso_test
  SOURCES clock_watch_test.cc followed_clock_test.cc timestamp_allocator_test.cc timestamp_oracle_test.cc
  DEPS nokv::pd_tso SANITIZE thread)
