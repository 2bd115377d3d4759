# The Redis protocol as pure functions of bytes: no sockets, no clock, no engine.
nokv_library(resp
  SOURCES inline_words.cc parser.cc writer.cc
  DEPS fmt::fmt)

nokv_test(resp_test
  SOURCES parser_test.cc writer_test.cc
  DEPS nokv::resp nokv::base SANITIZE address)
