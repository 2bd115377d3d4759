# Code that all daemons share: process setup, flags, logging, signals, security, the admin server
# and metrics.
if(NOKV_TESTS)
  pkg_check_modules(CPP_HTTPLIB REQUIRED IMPORTED_TARGET cpp-httplib)
endif()

nokv_library(daemon
  SOURCES admin_server.cc allocator.cc certificate_watch.cc disk_usage.cc flags.cc
    logging.cc memory_limit.cc metrics.cc password_source.cc
    problems.cc process_health.cc process_setup.cc scrub.cc security.cc signals.cc suggestion.cc
  DEPS nokv::base nokv::http nokv::sign_in nokv::tls nokv::users CLI11::CLI11 prometheus-cpp::core
  PRIVATE_DEPS nokv::config nokv::vfs absl::strings absl::time spdlog::spdlog)
target_compile_definitions(nokv_daemon PRIVATE NOKV_VERSION="${PROJECT_VERSION}")

nokv_test(daemon_test
  SOURCES admin_server_test.cc daemon_test.cc memory_limit_test.cc
    password_source_test.cc problems_test.cc process_health_test.cc scrub_test.cc security_test.cc
  DEPS nokv::daemon nokv::engine nokv::vfs PkgConfig::CPP_HTTPLIB SANITIZE address)
nokv_test(process_setup_test SOURCES process_setup_test.cc DEPS nokv::daemon)  # Forks: no threads.
if(TARGET process_setup_test)
  nokv_skippable_test(process_setup_test namespaces)
endif()
nokv_test(suggestion_test SOURCES suggestion_test.cc DEPS nokv::daemon)
if(NOT NOKV_SANITIZE)  # Sanitizers have their own allocator.
  pkg_check_modules(JEMALLOC REQUIRED IMPORTED_TARGET jemalloc)
  nokv_test(allocator_test SOURCES allocator_test.cc DEPS nokv::daemon PkgConfig::JEMALLOC)
endif()
