# The program `nokv-redis`.
if(NOT TARGET nokv::engine)
  return()
endif()

nokv_binary(nokv-redis
  SOURCES descriptors.cc embedded_mode.cc flags.cc main.cc metrics.cc dashboard.cc
    process_figures.cc serve_clients.cc variables.cc watch.cc
  DEPS nokv::config nokv::engine nokv::directory_owner nokv::gateway_backend nokv::gateway_server
    nokv::daemon nokv::hot nokv::online_copy nokv::redis_page nokv::sign_in nokv::site
    CLI11::CLI11 nlohmann_json::nlohmann_json spdlog::spdlog)
target_compile_definitions(nokv-redis PRIVATE NOKV_VERSION="${PROJECT_VERSION}")
if(TARGET nokv::client_grpc)
  target_sources(nokv-redis PRIVATE cluster_mode.cc gateway_health.cc gateways.cc heartbeat.cc
    user_poll.cc)
  target_link_libraries(nokv-redis PRIVATE nokv::client_grpc nokv::gateway_cluster
    nokv::pd_client nokv::text nokv::vfs absl::synchronization)
  target_compile_definitions(nokv-redis PRIVATE NOKV_CLUSTER)
else()
  target_sources(nokv-redis PRIVATE no_cluster_mode.cc)
endif()
# Sanitizers have their own allocator.
if(NOT NOKV_SANITIZE)
  find_package(PkgConfig REQUIRED)
  pkg_check_modules(JEMALLOC REQUIRED IMPORTED_TARGET jemalloc)
  target_link_libraries(nokv-redis PRIVATE PkgConfig::JEMALLOC)
endif()
if(NOKV_INSTALL)
  install(TARGETS nokv-redis)
endif()

nokv_test(nokv_redis_test SOURCES descriptors.cc descriptors_test.cc DEPS nokv::base)

if(NOKV_TESTS)
  find_package(Python3 REQUIRED COMPONENTS Interpreter)
  foreach(test redis_blocking_test redis_clients_test redis_differential redis_events_test
      redis_migrate_test redis_page_test redis_pubsub_test redis_script_test redis_stream_test
      redis_test)
    add_test(NAME ${test}
      COMMAND ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tests/integration/run ${test}
        $<TARGET_FILE:nokv-redis>)
    set_tests_properties(${test} PROPERTIES LABELS integration TIMEOUT 180 SKIP_RETURN_CODE 77)
  endforeach()
endif()
