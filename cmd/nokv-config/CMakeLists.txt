# The program `nokv-config`, which shows and checks the topology file for people and scripts.
nokv_binary(nokv-config
  SOURCES commands.cc main.cc
  DEPS nokv::config nokv::cli_text nokv::daemon nokv::vfs CLI11::CLI11 nlohmann_json::nlohmann_json)
target_compile_definitions(nokv-config PRIVATE NOKV_VERSION="${PROJECT_VERSION}")
if(NOKV_INSTALL)
  install(TARGETS nokv-config)
endif()

nokv_test(slot_keys_test SOURCES slot_keys_test.cc DEPS nokv::config nokv::gateway_keys)

if(NOKV_TESTS)
  find_package(Python3 REQUIRED COMPONENTS Interpreter)
  add_test(NAME nokv_config_commands
    COMMAND ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tests/integration/run config_test
      $<TARGET_FILE:nokv-config> ${PROJECT_SOURCE_DIR}/deploy)
  set_tests_properties(nokv_config_commands PROPERTIES LABELS integration TIMEOUT 120)
endif()
