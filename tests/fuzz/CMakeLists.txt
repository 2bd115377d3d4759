# Fuzzers for the readers of files and dumps, which run.sh builds, and the test of what they have found.
if(NOT NOKV_DAEMONS)
  return()
endif()

if(NOKV_SANITIZE MATCHES "fuzzer")
  foreach(name IN ITEMS backup_file dump listpack rdb_file segment)
    add_executable(${name}_fuzzer ${name}_fuzzer.cc)
    target_link_libraries(${name}_fuzzer PRIVATE nokv::gateway_rdb nokv_build_flags)
    target_link_options(${name}_fuzzer PRIVATE -fsanitize=fuzzer)
  endforeach()
  # Two files of the engine take much less time to build than all of it.
  target_sources(backup_file_fuzzer PRIVATE
    ${PROJECT_SOURCE_DIR}/engine/db/files/backup_list.cc
    ${PROJECT_SOURCE_DIR}/engine/db/files/file_names.cc)
  target_link_libraries(backup_file_fuzzer PRIVATE nokv::backup_archive PkgConfig::ZSTD)
  target_link_libraries(segment_fuzzer PRIVATE nokv::backup_segments)
  add_executable(bucket_fuzzer bucket_fuzzer.cc)
  target_link_libraries(bucket_fuzzer PRIVATE nokv::backup_archive nokv::backup_s3 nokv_build_flags)
  target_link_options(bucket_fuzzer PRIVATE -fsanitize=fuzzer)
  return()
endif()

nokv_test(fuzz_found_test
  SOURCES backup_file_fuzzer.cc dump_fuzzer.cc found_test.cc listpack_fuzzer.cc rdb_file_fuzzer.cc
    bucket_fuzzer.cc segment_fuzzer.cc
  DEPS nokv::backup_segments nokv::backup_s3 nokv::engine nokv::gateway_rdb PkgConfig::ZSTD SANITIZE address)
target_compile_definitions(fuzz_found_test PRIVATE NOKV_FUZZ_FOUND="${CMAKE_CURRENT_SOURCE_DIR}/found")

# One program has all entry points, so each needs a name of its own.
function(nokv_name_fuzzer source name)
  set_source_files_properties(${source} PROPERTIES COMPILE_DEFINITIONS LLVMFuzzerTestOneInput=${name})
endfunction()
nokv_name_fuzzer(backup_file_fuzzer.cc FuzzBackupFileInput)
nokv_name_fuzzer(bucket_fuzzer.cc FuzzBucketInput)
nokv_name_fuzzer(dump_fuzzer.cc FuzzDumpInput)
nokv_name_fuzzer(listpack_fuzzer.cc FuzzListpackInput)
nokv_name_fuzzer(rdb_file_fuzzer.cc FuzzRdbFileInput)
nokv_name_fuzzer(segment_fuzzer.cc FuzzSegmentInput)
