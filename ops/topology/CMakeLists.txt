# The topology of a cluster: one JSON file, which all tools read and validate with this library.
nokv_library(config
  SOURCES checks.cc document.cc draft.cc fields.cc key_text.cc problem_list.cc
    saved_text.cc topology.cc
  DEPS nokv::base nokv::vfs nokv::region nokv::socket
  PRIVATE_DEPS nlohmann_json::nlohmann_json)

nokv_test(config_test
  SOURCES document_test.cc key_text_test.cc problems_test.cc saved_text_test.cc
    schema_test.cc topology_fuzz_test.cc topology_test.cc
  DEPS nokv::config nlohmann_json::nlohmann_json SANITIZE address)
if(NOKV_TESTS)
  target_compile_definitions(config_test PRIVATE NOKV_DEPLOY_DIR="${PROJECT_SOURCE_DIR}/deploy")
endif()
