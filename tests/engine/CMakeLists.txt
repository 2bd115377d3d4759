# Tests that try to break the engine as a whole. README.md says what each of them is for.
if(NOT TARGET nokv_db OR NOT NOKV_TESTS)
  return()
endif()

# Code that the tests share. It uses only the engine's headers. Each test links the normal engine or
# the one with injected faults.
nokv_library(engine_trials
  SOURCES crash_explorer.cc group_explorer.cc group_model.cc group_trial.cc history.cc model.cc
    scenarios.cc trial.cc
  DEPS nokv::base nokv::vfs)

nokv_test(history_test SOURCES history_test.cc DEPS nokv::engine_trials nokv::db)
nokv_test(crash_test SOURCES crash_test.cc
  DEPS nokv::engine_trials nokv::db LABELS crash SLOW TIMEOUT 900 SANITIZE address)

nokv_test(group_crash_test SOURCES group_crash_test.cc
  DEPS nokv::engine_trials nokv::db LABELS crash TIMEOUT 900)

set(metamorphic_sources cursor.cc metamorphic_run.cc metamorphic_script.cc metamorphic_transaction.cc)

# The engine once more, with the injected faults of engine/base/injected_fault.h. It is not built with a
# sanitizer, because the faults may well cause undefined behaviour.
if(NOT NOKV_SANITIZE)
  nokv_library_with_faults(engine MODULES table log groups lsm db
    DEPS nokv::base nokv::vfs PkgConfig::LZ4 PkgConfig::XXHASH)

  nokv_test(injected_faults_test
    SOURCES injected_faults_test.cc no_peer.cc ${metamorphic_sources}
    DEPS nokv::engine_trials nokv::engine_with_faults TIMEOUT 900)
endif()

# RocksDB runs the same operations, where it is installed.
pkg_check_modules(ROCKSDB IMPORTED_TARGET rocksdb)
set(peer_sources no_peer.cc)
set(peer_deps)
if(ROCKSDB_FOUND AND NOT NOKV_SANITIZE)
  set(peer_sources rocks_peer.cc)
  set(peer_deps PkgConfig::ROCKSDB)
endif()
nokv_test(metamorphic_test
  SOURCES metamorphic_test.cc ${metamorphic_sources} ${peer_sources}
  DEPS nokv::engine_trials nokv::db ${peer_deps} LABELS crash TIMEOUT 900)

set(scratch ${PROJECT_SOURCE_DIR}/engine/vfs/scratch_directory.cc)

add_executable(kill_writer kill_writer.cc kill_load.cc)
target_link_libraries(kill_writer PRIVATE nokv::engine_trials nokv::db nokv_build_flags)
nokv_test(kill_test SOURCES kill_test.cc kill_load.cc ${scratch}
  DEPS nokv::engine_trials nokv::db LABELS crash)
target_compile_definitions(kill_test PRIVATE NOKV_KILL_WRITER="$<TARGET_FILE:kill_writer>")
add_dependencies(kill_test kill_writer)

nokv_test(concurrency_test SOURCES concurrency_test.cc ${scratch}
  DEPS nokv::engine_trials nokv::db LABELS unit SANITIZE address thread)

nokv_test(c_api_test SOURCES c_api_test.cc ${scratch} DEPS nokv_c nokv::vfs SANITIZE address thread)
nokv_test(c_model_test SOURCES c_model_test.cc ${scratch} DEPS nokv_c nokv::vfs LABELS crash)

nokv_test(process_test SOURCES process_test.cc ${scratch} DEPS nokv::db LABELS unit SANITIZE thread)

nokv_test(damage_test SOURCES damage_test.cc DEPS nokv::engine_trials nokv::db LABELS crash
  SANITIZE address)
nokv_test(fault_test SOURCES fault_test.cc full_disk_test.cc iterator_fault_test.cc ${scratch}
  DEPS nokv::engine_trials nokv::db LABELS crash SANITIZE address)
nokv_test(space_test SOURCES space_test.cc ${scratch}
  DEPS nokv::engine_trials nokv::db LABELS crash TIMEOUT 900)
