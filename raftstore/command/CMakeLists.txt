# The format of a region's log entries: pure functions of bytes.
nokv_library(command
  SOURCES command.cc
  DEPS nokv::base nokv::mvcc)

nokv_test(command_test
  SOURCES command_test.cc
  DEPS nokv::command SANITIZE address)
