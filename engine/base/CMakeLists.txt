# What every module may use: status, checks, codecs, clock, randomness, executor, epochs.
nokv_library(base
  SOURCES check.cc clock.cc control_groups.cc crc32c.cc epoch.cc executor.cc fork.cc machine_memory.cc
    periodic_call.cc poller.cc processors.cc random.cc status.cc task_group.cc zeroed_memory.cc
  DEPS absl::status absl::statusor absl::time absl::core_headers fmt::fmt Threads::Threads)


nokv_test(base_test
  SOURCES codec_test.cc crc32c_test.cc epoch_test.cc executor_test.cc key_buffer_test.cc
    key_compare_test.cc machine_memory_test.cc poller_test.cc random_test.cc status_test.cc
    task_group_test.cc waiting_test.cc zeroed_memory_test.cc
  DEPS nokv::base SANITIZE address thread)
