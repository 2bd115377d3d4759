# nokv-ageing: whether a database stays as fast and as small while its rows come and go.
nokv_binary(nokv-ageing
  SOURCES main.cc target.cc
  DEPS nokv::db nokv::client nokv::client_grpc CLI11::CLI11)

if(NOKV_TESTS AND TARGET nokv)
  find_package(Python3 REQUIRED COMPONENTS Interpreter)
  add_test(NAME ageing_smoke
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/run.py
      --bin $<TARGET_FILE_DIR:nokv> --dir ${CMAKE_CURRENT_BINARY_DIR} --seconds 0.5)
  set_tests_properties(ageing_smoke PROPERTIES
    LABELS bench-smoke TIMEOUT 300 RESOURCE_LOCK waiting_cluster)
endif()
