# nokv-ycsb compares NoKV's engine with three engines from the distribution's packages.
find_package(RocksDB REQUIRED)
find_package(leveldb REQUIRED)
pkg_check_modules(LMDB REQUIRED IMPORTED_TARGET lmdb)
pkg_check_modules(JEMALLOC REQUIRED IMPORTED_TARGET jemalloc)

nokv_library(bench_core
  SOURCES histogram.cc operations.cc ticks.cc zipfian.cc
  DEPS nokv::base)

nokv_library(bench_engines
  SOURCES engines/array.cc engines/leveldb.cc engines/lmdb.cc engines/null.cc
  DEPS nokv::base
  PRIVATE_DEPS leveldb::leveldb PkgConfig::LMDB)
if(TARGET nokv::engine)
  target_sources(nokv_bench_engines PRIVATE engines/nokv.cc)
  target_compile_definitions(nokv_bench_engines PUBLIC NOKV_BENCH_ENGINE)
  target_link_libraries(nokv_bench_engines PRIVATE nokv::engine)
endif()

nokv_library(bench_rocksdb
  SOURCES engines/rocksdb.cc
  DEPS nokv::base
  PRIVATE_DEPS RocksDB::rocksdb-shared)

# All engines use jemalloc, because RocksDB recommends it to its users.
nokv_binary(nokv-ycsb
  SOURCES child.cc clients.cc engine.cc engine_run.cc main.cc memory_limit.cc progress.cc report.cc
    settings.cc usage.cc
  DEPS nokv::bench_core nokv::bench_engines nokv::bench_rocksdb CLI11::CLI11
       nlohmann_json::nlohmann_json PkgConfig::JEMALLOC)
target_compile_definitions(nokv-ycsb PRIVATE NOKV_VERSION="${PROJECT_VERSION}")

# nokv-ycsb-custom is the same program with another RocksDB than the distribution's.
set(NOKV_BENCH_ROCKSDB "" CACHE PATH "Folder with include/ and lib/ of a RocksDB for nokv-ycsb-custom")
if(NOKV_BENCH_ROCKSDB)
  set(libraries ${NOKV_BENCH_ROCKSDB}/lib/librocksdb.so)
  if(NOT EXISTS ${libraries})
    message(FATAL_ERROR "NOKV_BENCH_ROCKSDB: there is no ${libraries}")
  endif()
  # A RocksDB from a newer compiler brings its own C++ library. The whole program then uses that one.
  if(EXISTS ${NOKV_BENCH_ROCKSDB}/lib/libstdc++.so)
    list(APPEND libraries ${NOKV_BENCH_ROCKSDB}/lib/libstdc++.so)
  endif()
  nokv_binary(nokv-ycsb-custom
    SOURCES engines/rocksdb.cc $<TARGET_OBJECTS:nokv-ycsb>
    DEPS nokv::bench_core nokv::bench_engines PkgConfig::JEMALLOC ${libraries})
  target_include_directories(nokv-ycsb-custom SYSTEM PRIVATE ${NOKV_BENCH_ROCKSDB}/include)
  set_target_properties(nokv-ycsb-custom PROPERTIES EXCLUDE_FROM_ALL ON)
endif()

nokv_test(bench_core_test
  SOURCES histogram_test.cc operations_test.cc
  DEPS nokv::bench_core)

# Runs every engine with a few thousand records, and checks that reads return the requested records.
if(NOKV_TESTS)
  add_test(NAME nokv_ycsb_smoke
    COMMAND nokv-ycsb --records 3000 --operations 3000 --warmup 300 --runs 1 --threads 4
            --workloads load,A,B,C,D,E,F,M
            --dir ${CMAKE_CURRENT_BINARY_DIR}/smoke)
  add_test(NAME nokv_ycsb_smoke_durable
    COMMAND nokv-ycsb --records 500 --operations 500 --warmup 0 --runs 1 --durability L2
            --dir ${CMAKE_CURRENT_BINARY_DIR}/smoke)
  find_package(Python3 REQUIRED COMPONENTS Interpreter)
  add_test(NAME nokv_ycsb_command_line
    COMMAND ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tests/integration/run ycsb_test
      $<TARGET_FILE:nokv-ycsb>)
  set_tests_properties(nokv_ycsb_smoke nokv_ycsb_smoke_durable nokv_ycsb_command_line
    PROPERTIES LABELS bench-smoke TIMEOUT 300)
endif()
