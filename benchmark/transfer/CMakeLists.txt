# How fast data gets in and out: backups, restores and imports.
if(TARGET nokv-cluster-bench)
  nokv_binary(nokv-plain-scan SOURCES plain_scan.cc DEPS nokv::client nokv::client_grpc)
  if(NOKV_TESTS AND TARGET nokv AND TARGET nokv-redis)
    find_package(Python3 REQUIRED COMPONENTS Interpreter)
    add_test(NAME backup_benchmark_smoke
      COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/backup.py
        --bin $<TARGET_FILE_DIR:nokv> --dir ${CMAKE_CURRENT_BINARY_DIR}
        --mib 1 --runs 1 --settle 0 --seconds 0.5 --rate 50)
    add_test(NAME sizes_benchmark_smoke
      COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/sizes.py
        --bin $<TARGET_FILE_DIR:nokv> --dir ${CMAKE_CURRENT_BINARY_DIR} --megabytes 2)
    add_test(NAME bucket_benchmark_smoke
      COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/bucket.py
        --bin $<TARGET_FILE_DIR:nokv> --dir ${CMAKE_CURRENT_BINARY_DIR} --megabytes 2 --runs 1 --only-bucket)
    set_tests_properties(backup_benchmark_smoke bucket_benchmark_smoke sizes_benchmark_smoke PROPERTIES
      LABELS bench-smoke TIMEOUT 300 SKIP_RETURN_CODE 77 RESOURCE_LOCK waiting_cluster)
  endif()
endif()

if(NOKV_TESTS AND TARGET nokv)
  find_package(Python3 REQUIRED COMPONENTS Interpreter)
  add_test(NAME import_benchmark_smoke
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/import.py
      --bin $<TARGET_FILE_DIR:nokv> --dir ${CMAKE_CURRENT_BINARY_DIR} --megabytes 2 --rounds 1)
  set_tests_properties(import_benchmark_smoke PROPERTIES LABELS bench-smoke TIMEOUT 300)
endif()
