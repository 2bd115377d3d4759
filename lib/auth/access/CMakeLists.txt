# The permissions that commands need: pure functions of messages.
nokv_library(command_access
  SOURCES command_access.cc
  DEPS nokv::base nokv::proto nokv::users
  PRIVATE_DEPS OpenSSL::Crypto)

nokv_test(command_access_test
  SOURCES command_access_test.cc
  DEPS nokv::command_access SANITIZE address)
