# nokv-cluster-bench: compares a cluster of NoKV with one of etcd.
set(generated ${PROJECT_BINARY_DIR}/generated)
file(MAKE_DIRECTORY ${generated}/benchmark/cluster)
set(etcd_sources)
foreach(kind IN ITEMS pb grpc.pb)
  list(APPEND etcd_sources ${generated}/benchmark/cluster/etcd.${kind}.cc)
endforeach()
add_custom_command(
  OUTPUT ${etcd_sources}
  COMMAND protobuf::protoc --proto_path=${PROJECT_SOURCE_DIR} --cpp_out=${generated}
    --grpc_out=${generated} --plugin=protoc-gen-grpc=${GRPC_CPP_PLUGIN}
    benchmark/cluster/etcd.proto
  WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
  DEPENDS etcd.proto
  VERBATIM)
add_custom_target(generated_etcd_sources DEPENDS ${etcd_sources})
add_dependencies(generated_sources generated_etcd_sources)
# Generated code has its own style, so it is compiled without our warnings.
add_library(nokv_bench_etcd STATIC ${etcd_sources})
target_include_directories(nokv_bench_etcd SYSTEM PUBLIC ${generated})
target_link_libraries(nokv_bench_etcd PUBLIC protobuf::libprotobuf nokv::grpc)

# NoKV's servers use jemalloc too.
pkg_check_modules(JEMALLOC REQUIRED IMPORTED_TARGET jemalloc)
nokv_binary(nokv-cluster-bench
  SOURCES closed_loop.cc etcd_target.cc main.cc nokv_target.cc process_usage.cc service_link.cc
          service_target.cc shop.cc watched_target.cc
  DEPS nokv_bench_etcd nokv::bench_core nokv::cli_access nokv::client nokv::client_grpc nokv::net
       nokv::pd_client_grpc nokv::rpc CLI11::CLI11 nlohmann_json::nlohmann_json PkgConfig::JEMALLOC)

add_subdirectory(floor)

nokv_test(cluster_bench_test
  SOURCES closed_loop.cc closed_loop_test.cc shop.cc
  DEPS nokv::bench_core LABELS bench-smoke)

if(NOKV_TESTS AND TARGET nokv)
  find_package(Python3 REQUIRED COMPONENTS Interpreter)
  add_test(NAME idle_regions_smoke
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/idle_regions.py
      --bin $<TARGET_FILE_DIR:nokv> --dir ${CMAKE_CURRENT_BINARY_DIR}
      --regions 30 --seconds 1 --settle 1)
  set_tests_properties(idle_regions_smoke PROPERTIES
    LABELS bench-smoke TIMEOUT 300 RESOURCE_LOCK cluster)
  add_test(NAME failover_smoke
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/failover.py
      --bin $<TARGET_FILE_DIR:nokv> --dir ${CMAKE_CURRENT_BINARY_DIR}
      --victims store pd --kills 1 --settle 0)
  set_tests_properties(failover_smoke PROPERTIES
    LABELS bench-smoke TIMEOUT 300 RESOURCE_LOCK cluster)
  add_test(NAME cluster_run_smoke
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/run.py
      --bin $<TARGET_FILE_DIR:nokv> --dir ${CMAKE_CURRENT_BINARY_DIR}
      --bin tls=$<TARGET_FILE_DIR:nokv> --secured tls --targets nokv,stream,unary,basic
      --regions 3 --rounds 1 --details --round-trip-ms 1
      -- --records 300 --clients 2 --operations put txn-far orders --seconds 0.1 --warmup 0)
  add_test(NAME budget_smoke
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/budget.py
      --bin $<TARGET_FILE_DIR:nokv> --dir ${CMAKE_CURRENT_BINARY_DIR}
      --regions 1 --records 300 --clients 2 --operations get --seconds 0.3 --warmup 0)
  add_test(NAME watch_benchmark_smoke
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/watch.py
      --bin $<TARGET_FILE_DIR:nokv> --dir ${CMAKE_CURRENT_BINARY_DIR}
      --regions 3 --rounds 1 --watchers 20 --seconds 0.2)
  set_tests_properties(cluster_run_smoke budget_smoke watch_benchmark_smoke PROPERTIES
    LABELS bench-smoke TIMEOUT 300 RESOURCE_LOCK cluster)
  find_program(REDIS_BENCHMARK redis-benchmark)
  if(REDIS_BENCHMARK)
    add_test(NAME gateway_benchmark_smoke
      COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/gateway.py
        --bin $<TARGET_FILE_DIR:nokv> --dir ${CMAKE_CURRENT_BINARY_DIR}
        --rounds 1 --keys 100 --clients 2 --commands GET --pipelines 1 --seconds 0.25)
    set_tests_properties(gateway_benchmark_smoke PROPERTIES
      LABELS bench-smoke TIMEOUT 300 RESOURCE_LOCK cluster)
  endif()
  add_test(NAME growth_benchmark
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/growth.py
      --bin $<TARGET_FILE_DIR:nokv> --dir ${CMAKE_CURRENT_BINARY_DIR}
      --mib 128 --region-size 8MiB --rate 100 --splits 4 --seconds 2)
  set_tests_properties(growth_benchmark PROPERTIES LABELS long TIMEOUT 900 RESOURCE_LOCK cluster)
endif()
