# nokv-scale: what the real PD's work costs in a large cluster of simulated stores.
pkg_check_modules(JEMALLOC REQUIRED IMPORTED_TARGET jemalloc)  # As in `nokv pd`.
nokv_binary(nokv-scale
  SOURCES main.cc simulated_stores.cc
  DEPS nokv::pd nokv::vfs CLI11::CLI11 nlohmann_json::nlohmann_json PkgConfig::JEMALLOC)

if(NOKV_TESTS)
  set(scale_directory ${CMAKE_CURRENT_BINARY_DIR}/smoke)
  add_test(NAME scale_smoke_setup COMMAND ${CMAKE_COMMAND} -E rm -rf ${scale_directory})
  add_test(NAME scale_smoke
    COMMAND nokv-scale --dir ${scale_directory} --stores 6 --regions 300 --seconds 20)
  set_tests_properties(scale_smoke_setup PROPERTIES LABELS bench-smoke FIXTURES_SETUP scale)
  set_tests_properties(scale_smoke PROPERTIES LABELS bench-smoke FIXTURES_REQUIRED scale TIMEOUT 300)
endif()
