# The format of DUMP and RESTORE.
nokv_library(gateway_rdb
  SOURCES dump_format.cc function_dump.cc listpack.cc stream_dump.cc
  DEPS nokv::base nokv::gateway_keys nokv::gateway_text nokv::gateway_types nokv::resp)
