# nokv-floor: the costs of a message, a wake-up, a sync and a system call on this machine.
nokv_binary(nokv-floor
  SOURCES echo_process.cc grpc_echo.cc main.cc system_calls.cc tcp_echo.cc wake_up.cc
  DEPS nokv::base nokv::net CLI11::CLI11 PkgConfig::JEMALLOC)

if(NOKV_TESTS)
  add_test(NAME floor_smoke
    COMMAND nokv-floor --rounds 1 --seconds 0.01 --dir ${CMAKE_CURRENT_BINARY_DIR})
  set_tests_properties(floor_smoke PROPERTIES LABELS bench-smoke TIMEOUT 300)
endif()
