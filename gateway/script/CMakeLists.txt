# Lua scripts: the interpreter with its limits, and the libraries that Redis gives to scripts.
nokv_library(script
  SOURCES base_library.cc bit_library.cc chunk.cc context.cc function_library.cc
    function_registry.cc interpreter.cc json_decoder.cc json_encoder.cc json_library.cc
    loaded_functions.cc memory.cc message_pack_library.cc pattern.cc random_library.cc
    redis_library.cc reply.cc sandbox.cc scripts.cc sealed_table.cc sha1.cc string_library.cc
    string_table.cc struct_library.cc
  DEPS nokv::base nokv::resp absl::flat_hash_map absl::flat_hash_set
  PRIVATE_DEPS Lua::static OpenSSL::Crypto PkgConfig::XXHASH)
# See string_table.h.
target_link_options(nokv_script INTERFACE LINKER:--wrap=_Z12luaS_newlstrP9lua_StatePKcm)

nokv_test(script_test
  SOURCES interpreter_test.cc library_test.cc loaded_functions_test.cc pattern_test.cc reply_test.cc
    scripts_test.cc string_table_test.cc suspension_test.cc
  DEPS nokv::script Lua::static SANITIZE address)
