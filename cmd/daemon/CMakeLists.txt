# Code that all daemons share: process setup, flags, logging, signals, the admin server and metrics.
find_package(PkgConfig REQUIRED)
pkg_check_modules(CPP_HTTPLIB REQUIRED IMPORTED_TARGET cpp-httplib)

nokv_library(daemon
  SOURCES admin_server.cc allocator.cc flags.cc http.cc http_connections.cc logging.cc
    memory_limit.cc metrics.cc problems.cc process_setup.cc signals.cc suggestion.cc
  DEPS nokv::base CLI11::CLI11 prometheus-cpp::core
  PRIVATE_DEPS absl::strings absl::time spdlog::spdlog)
target_compile_definitions(nokv_daemon PRIVATE NOKV_VERSION="${PROJECT_VERSION}")

nokv_test(daemon_test
  SOURCES daemon_test.cc http_test.cc memory_limit_test.cc problems_test.cc
  DEPS nokv::daemon PkgConfig::CPP_HTTPLIB)
nokv_test(process_setup_test SOURCES process_setup_test.cc DEPS nokv::daemon)  # Forks: no threads.
if(TARGET process_setup_test)
  nokv_skippable_test(process_setup_test namespaces)
endif()
nokv_test(suggestion_test SOURCES suggestion_test.cc DEPS nokv::daemon)
if(NOT NOKV_SANITIZE)  # Sanitizers have their own allocator.
  pkg_check_modules(JEMALLOC REQUIRED IMPORTED_TARGET jemalloc)
  nokv_test(allocator_test SOURCES allocator_test.cc DEPS nokv::daemon PkgConfig::JEMALLOC)
endif()
