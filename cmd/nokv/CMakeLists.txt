# The program `nokv`: tools for database directories and clusters, and the servers of a cluster.
# Each command has its own file.
find_package(PkgConfig REQUIRED)

# Code that needs no database, and has its own tests.
nokv_library(cli_text
  SOURCES layout.cc transfer/progress_meter.cc
  DEPS nokv::base nokv::text nlohmann_json::nlohmann_json)
nokv_library(cli_access
  SOURCES credential_flags.cc expvar.cc
  DEPS nokv::base nlohmann_json::nlohmann_json
  PRIVATE_DEPS nokv::cli_text nokv::config nokv::daemon nokv::sign_in nokv::tls nokv::users
    nokv::vfs CLI11::CLI11)

nokv_test(nokv_cli_test
  SOURCES expvar_test.cc layout_test.cc transfer/progress_meter_test.cc
  DEPS nokv::cli_access nokv::cli_text)

nokv_test(nokv_user_edits_test
  SOURCES users/user_edits.cc users/user_edits_test.cc
  DEPS nokv::cli_text nokv::users)

if(NOT TARGET nokv::engine)
  return()
endif()

add_subdirectory(doctor)

nokv_binary(nokv
  SOURCES command.cc compact.cc del.cc get.cc hot.cc hot_text.cc main.cc manifest.cc redis_keys.cc
    scan.cc set.cc stats.cc verify.cc vlog.cc
    certs/certs.cc certs/pem_files.cc doctor/doctor.cc
    transfer/backup.cc transfer/backup_counted_files.cc transfer/backup_create.cc
    transfer/backup_directory.cc transfer/backup_restore.cc transfer/checkpoint.cc
    transfer/backup_embedded.cc transfer/backup_place.cc transfer/restore_source.cc
    transfer/copy_source.cc transfer/import.cc transfer/import_file.cc transfer/import_input.cc
    transfer/import_server.cc transfer/progress_line.cc
    users/auth.cc users/user.cc users/user_command.cc users/user_edits.cc users/user_import.cc
  DEPS nokv::backup_archive nokv::backup_embedded nokv::backup_follow nokv::backup_import
    nokv::backup_changes nokv::backup_partial nokv::gateway_acl nokv::gateway_command
    nokv::cli_access nokv::cli_text nokv::config nokv::daemon nokv::directory_owner nokv::engine
    nokv::gateway_backend nokv::online_copy nokv::sign_in nokv::stored_key nokv::tls nokv::vfs
    nokv::backup_s3 nokv::doctor CLI11::CLI11 PkgConfig::XXHASH absl::strings absl::synchronization)
if(TARGET nokv::serve AND TARGET nokv::placement AND TARGET nokv::client_grpc)
  target_sources(nokv PRIVATE balance_text.cc clone.cc cluster.cc cluster_flags.cc hot_cluster.cc init.cc kv.cc
    mvcc.cc pd.cc pd_call.cc pd_member.cc pd_member_text.cc region.cc region_balance.cc region_boundaries.cc
    region_compare.cc region_give_up.cc watch.cc
    region_recover.cc region_routes.cc region_text.cc regions.cc serve.cc
    status/security_text.cc status/status.cc status/status_text.cc status/watch.cc store.cc store_text.cc txn.cc
    transfer/backup_cluster.cc transfer/backup_follow.cc transfer/cluster_target.cc users/users_cluster.cc)
  target_link_libraries(nokv PRIVATE
    nokv::answers nokv::backup_cluster nokv::client_grpc nokv::placement nokv::serve nokv::store
    nokv::store_rpc spdlog::spdlog)
  nokv_test(nokv_status_test
    SOURCES balance_text.cc balance_text_test.cc hot_text.cc hot_text_test.cc region_text.cc
            region_text_test.cc store_text.cc store_text_test.cc
            pd_member_text.cc pd_member_text_test.cc
            status/security_text.cc status/status_text.cc
            status/status_text_test.cc status/watch.cc status/watch_test.cc
    DEPS nokv::answers nokv::cli_text nokv::config nokv::daemon nokv::gateway_backend
         nokv::proto nokv::stored_key absl::strings)
  nokv_test(nokv_pd_test
    SOURCES pd_test.cc ${PROJECT_SOURCE_DIR}/engine/vfs/scratch_directory.cc
    DEPS nokv::pd_rpc nokv::pd_client_grpc nokv::vfs LABELS integration)
  if(NOKV_TESTS)
    target_compile_definitions(nokv_pd_test PRIVATE
      NOKV_PROGRAM="$<TARGET_FILE:nokv>"
      NOKV_TOPOLOGY="${PROJECT_SOURCE_DIR}/deploy/raft_config.example.json")
    add_dependencies(nokv_pd_test nokv)
  endif()
else()
  target_sources(nokv PRIVATE
    no_cluster.cc transfer/backup_no_cluster.cc transfer/no_cluster_target.cc
    users/users_no_cluster.cc)
endif()
target_compile_definitions(nokv PRIVATE NOKV_VERSION="${PROJECT_VERSION}")
if(NOT NOKV_SANITIZE)  # Sanitizers have their own allocator.
  pkg_check_modules(JEMALLOC REQUIRED IMPORTED_TARGET jemalloc)
  target_link_libraries(nokv PRIVATE PkgConfig::JEMALLOC)
endif()
if(NOKV_INSTALL)
  install(TARGETS nokv)
endif()

if(NOKV_TESTS)
  find_package(Python3 REQUIRED COMPONENTS Interpreter)
  add_test(NAME nokv_cli_commands
    COMMAND ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tests/integration/run cli_test
      $<TARGET_FILE:nokv>)
  set_tests_properties(nokv_cli_commands PROPERTIES LABELS integration TIMEOUT 600)
  add_test(NAME nokv_manual
    COMMAND ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tests/integration/run manual_test
      ${PROJECT_SOURCE_DIR}/docs/reference/cli.md $<TARGET_FILE_DIR:nokv>)
  set_tests_properties(nokv_manual PROPERTIES
    LABELS integration TIMEOUT 120 SKIP_RETURN_CODE 77)
endif()
