# Reads and writes dumps and RDB files.
nokv_library(gateway_rdb
  SOURCES crc64.cc dump_format.cc dump_reader.cc function_dump.cc listpack.cc rdb_input.cc
    rdb_reader.cc stream_dump.cc stream_reader.cc stream_steps.cc value_part.cc value_reader.cc
    rdb_writer.cc value_writer.cc
  DEPS nokv::base nokv::gateway_keys nokv::gateway_text nokv::gateway_types nokv::resp
  PRIVATE_DEPS absl::strings)

nokv_test(gateway_rdb_reader_test
  SOURCES rdb_reader_test.cc
  DEPS nokv::gateway_command absl::strings SANITIZE address)
if(TARGET gateway_rdb_reader_test)
  target_compile_definitions(gateway_rdb_reader_test
    PRIVATE NOKV_RDB_DATA="${PROJECT_SOURCE_DIR}/tests/data/rdb")
endif()
