if(TARGET nokv::pd_rpc)
  add_subdirectory(pd)
endif()
if(TARGET nokv::store AND TARGET nokv::pd_client_grpc)
  add_subdirectory(serve)
endif()

if(TARGET nokv::engine)
  nokv_library(directory_owner
    SOURCES directory_owner.cc
    DEPS nokv::base nokv::engine
    PRIVATE_DEPS nokv::pd_storage)
  nokv_test(directory_owner_test
    SOURCES directory_owner_test.cc
    DEPS nokv::directory_owner nokv::pd_storage nokv::vfs)
endif()
add_subdirectory(nokv)
add_subdirectory(nokv-config)
add_subdirectory(nokv-redis)
if(NOKV_TESTS AND TARGET nokv AND TARGET nokv-redis)
  add_test(NAME cli_redis_test
    COMMAND ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tests/integration/run cli_redis_test
      $<TARGET_FILE_DIR:nokv>)
  set_tests_properties(cli_redis_test PROPERTIES LABELS integration TIMEOUT 120)
endif()
