# Tests of clusters of real processes. The tests of single programs are added where these are built.
if(NOT TARGET nokv OR NOT TARGET nokv-config)
  return()
endif()
find_package(Python3 REQUIRED COMPONENTS Interpreter)

# nokv_cluster_test(NAME [WAITS] ARGUMENT...): WAITS marks a test that mostly waits, for elections or timeouts.
#
# Two such tests run beside one of the others. More clusters would slow each other down until their timeouts
# end. These tests start first, so that the other tests run beside them.
set(lane 0)
set(timeout 600)
if(NOKV_SANITIZE)
  set(timeout 2400)
endif()
function(nokv_cluster_test name)
  cmake_parse_arguments(arg "WAITS" "" "" ${ARGN})
  set(lock cluster)
  if(arg_WAITS)
    math(EXPR lane "1 - ${lane}")
    set(lane ${lane} PARENT_SCOPE)
    set(lock waiting_cluster_${lane})
  endif()
  add_test(NAME ${name}
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/run ${name}
      $<TARGET_FILE_DIR:nokv> ${arg_UNPARSED_ARGUMENTS})
  set_tests_properties(${name} PROPERTIES
    LABELS integration TIMEOUT ${timeout} SKIP_RETURN_CODE 77 RESOURCE_LOCK ${lock} COST 50)
endfunction()

nokv_cluster_test(cluster_test WAITS)
nokv_cluster_test(cluster_kv_test WAITS)
nokv_cluster_test(command_line_test WAITS)
nokv_cluster_test(start_manual_test WAITS)
nokv_cluster_test(cluster_txn_test WAITS)
nokv_cluster_test(cluster_grpc_test WAITS)
nokv_cluster_test(cluster_refusals_test WAITS)
nokv_cluster_test(addresses_test WAITS)
nokv_cluster_test(backup_command_test WAITS)
nokv_cluster_test(backup_manual_test WAITS ${PROJECT_SOURCE_DIR}/docs/operate/backup.md)
nokv_cluster_test(security_manual_test WAITS ${PROJECT_SOURCE_DIR}/docs/operate/security.md)
nokv_cluster_test(access_rules_test WAITS)
nokv_cluster_test(page_browser_test WAITS)
nokv_cluster_test(cluster_repair_test)
nokv_cluster_test(cluster_recovery_test WAITS)
nokv_cluster_test(cluster_copies_test WAITS)
nokv_cluster_test(cluster_restarts_test)
nokv_cluster_test(cluster_growth_test)
nokv_cluster_test(cluster_backup_test WAITS)
nokv_cluster_test(cluster_regions_test WAITS)
nokv_cluster_test(cluster_bad_input_test WAITS)
nokv_cluster_test(pd_group_test WAITS)
nokv_cluster_test(pd_accidents_test WAITS)
nokv_cluster_test(stepping_aside_test WAITS)
nokv_cluster_test(pd_users_test WAITS)
nokv_cluster_test(cluster_api_test WAITS)
nokv_cluster_test(tls_refusals_test)
nokv_cluster_test(tls_issuers_test)
nokv_cluster_test(backup_modes_test)
nokv_cluster_test(users_test WAITS)
nokv_cluster_test(gateway_api_test WAITS)
nokv_cluster_test(caches_test)
nokv_cluster_test(job_queues_test)
nokv_cluster_test(job_queues_bulk_test)
nokv_cluster_test(redis_acl_test)
nokv_cluster_test(redis_cluster_clients_test WAITS)
nokv_cluster_test(redis_cluster_test WAITS)
nokv_cluster_test(redis_cluster_differential_test)
nokv_cluster_test(redis_cluster_messages_test WAITS)
nokv_cluster_test(redis_cluster_sizes_test)
nokv_cluster_test(redis_failover_test)
nokv_cluster_test(redis_follow_test WAITS)
nokv_cluster_test(redis_import_test)
nokv_cluster_test(redis_tls_test)
nokv_cluster_test(redis_memory_limit_test)
nokv_cluster_test(store_memory_test)
nokv_cluster_test(redis_neighbours_test)
nokv_cluster_test(redis_restore_test)
nokv_cluster_test(redis_save_test)
nokv_cluster_test(daemon_surroundings_test WAITS)
nokv_cluster_test(btrfs_test WAITS)
nokv_cluster_test(tls_ports_test WAITS)
nokv_cluster_test(connection_recovery_test WAITS)
nokv_cluster_test(certs_test WAITS)
nokv_cluster_test(replaced_disk_test WAITS)
nokv_cluster_test(rolling_restart_test WAITS)
nokv_cluster_test(cluster_script_test WAITS ${PROJECT_SOURCE_DIR}/deploy)
nokv_cluster_test(cluster_monitoring_test WAITS ${PROJECT_SOURCE_DIR}/deploy)
nokv_cluster_test(grafana_test WAITS ${PROJECT_SOURCE_DIR}/deploy)
nokv_cluster_test(status_watch_test WAITS)
nokv_cluster_test(status_findings_test WAITS)
nokv_cluster_test(scrub_test WAITS)
nokv_cluster_test(delete_range_test WAITS)

# The client example of examples/README.md, which consumer_test has built.
if(TARGET nokv_client_grpc AND NOKV_INSTALL AND NOT NOKV_SANITIZE)
  nokv_cluster_test(client_example_test ${PROJECT_BINARY_DIR}/tests/consumer/client/client_consumer)
  set_tests_properties(client_example_test PROPERTIES FIXTURES_REQUIRED consumer)
endif()

# C++ programs for tests with more or faster clients than Python allows.
if(TARGET nokv_client_grpc)
  add_executable(transaction_clients programs/transaction_clients.cc)
  target_link_libraries(transaction_clients PRIVATE nokv::client_grpc nokv_build_flags)
  nokv_cluster_test(transaction_clients_test $<TARGET_FILE:transaction_clients>)
  nokv_cluster_test(contention_test $<TARGET_FILE:transaction_clients>)

  add_executable(transaction_reads programs/transaction_reads.cc)
  target_link_libraries(transaction_reads PRIVATE nokv::client_grpc nokv_build_flags)
  nokv_cluster_test(transaction_reads_test $<TARGET_FILE:transaction_reads>)

  add_executable(user_client programs/user_client.cc)
  target_link_libraries(user_client PRIVATE nokv::client_grpc nokv_build_flags)
  nokv_cluster_test(permissions_test WAITS $<TARGET_FILE:user_client>)

  add_executable(snapshot_clients programs/snapshot_clients.cc)
  target_link_libraries(snapshot_clients PRIVATE nokv::client_grpc nokv_build_flags)
  nokv_cluster_test(cluster_gc_test $<TARGET_FILE:snapshot_clients>)

  add_executable(steady_writer programs/steady_writer.cc)
  target_link_libraries(steady_writer PRIVATE nokv::client_grpc nokv_build_flags)
  nokv_cluster_test(tls_switch_test WAITS $<TARGET_FILE:steady_writer>)
endif()

# Changes a value in the directory of a stopped store.
add_executable(change_value programs/change_value.cc)
target_link_libraries(change_value PRIVATE nokv::engine nokv_build_flags)
nokv_cluster_test(replica_comparison_test WAITS $<TARGET_FILE:change_value>)
nokv_cluster_test(flipped_bits_test WAITS)

# Tests load this library into a store with LD_PRELOAD, so it links to nothing of NoKV.
add_library(nokv_stalled_disk MODULE programs/stalled_disk.cc)
target_link_libraries(nokv_stalled_disk PRIVATE nokv_build_flags)
nokv_cluster_test(cluster_history_test $<TARGET_FILE:nokv_stalled_disk>)
nokv_cluster_test(cluster_txn_history_test $<TARGET_FILE:nokv_stalled_disk>)
nokv_cluster_test(store_threads_test)
nokv_cluster_test(cluster_failover_test $<TARGET_FILE:nokv_stalled_disk>)
nokv_cluster_test(health_table_test WAITS $<TARGET_FILE:nokv_stalled_disk>)
if(NOT NOKV_SANITIZE)  # Sanitizers need more address space than its limits leave.
  add_library(nokv_kernel_clock MODULE programs/kernel_clock.cc)
  target_link_libraries(nokv_kernel_clock PRIVATE nokv_build_flags)
  nokv_cluster_test(doctor_test WAITS
    $<TARGET_FILE:nokv_stalled_disk> $<TARGET_FILE:nokv_kernel_clock>)
endif()

# The kinds asan-daemons and tsan-daemons run these.
set_property(TEST backup_command_test cluster_api_test cluster_grpc_test cluster_regions_test cluster_test
  cluster_txn_test gateway_api_test pd_group_test redis_cluster_messages_test redis_cluster_test users_test
  store_threads_test
  APPEND PROPERTY LABELS daemons)

# The same tests with longer runs.
function(nokv_cluster_test_long name)
  add_test(NAME ${name}_long
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/run ${name}
      $<TARGET_FILE_DIR:nokv> ${ARGN})
  set_tests_properties(${name}_long PROPERTIES
    LABELS long TIMEOUT 3600 SKIP_RETURN_CODE 77 RESOURCE_LOCK cluster
    ENVIRONMENT NOKV_TEST_SCALE=long)
endfunction()

nokv_cluster_test_long(cluster_test)
nokv_cluster_test_long(backup_modes_test)
nokv_cluster_test_long(pd_group_test)
nokv_cluster_test_long(cluster_api_test)
nokv_cluster_test_long(tls_ports_test)
nokv_cluster_test_long(tls_refusals_test)
nokv_cluster_test_long(job_queues_test)
nokv_cluster_test_long(job_queues_bulk_test)
nokv_cluster_test_long(redis_failover_test)
nokv_cluster_test_long(redis_import_test)
nokv_cluster_test_long(redis_follow_test)
nokv_cluster_test(overload_test)
nokv_cluster_test_long(overload_test)
# It takes all CPUs, and other tests would fail beside it.
set_tests_properties(overload_test overload_test_long PROPERTIES RUN_SERIAL ON)
nokv_cluster_test_long(redis_cluster_sizes_test)
nokv_cluster_test_long(redis_cluster_large_values_test)
set_tests_properties(job_queues_bulk_test_long redis_cluster_large_values_test_long
  PROPERTIES TIMEOUT 10800)
nokv_cluster_test_long(cluster_repair_test)
nokv_cluster_test_long(flipped_bits_test)
nokv_cluster_test_long(disaster_recipes_test $<TARGET_FILE:change_value>)
nokv_cluster_test_long(cluster_restarts_test)
nokv_cluster_test_long(cluster_growth_test)
set_tests_properties(cluster_growth_test_long PROPERTIES TIMEOUT 7200)
nokv_cluster_test_long(cluster_regions_test)
nokv_cluster_test_long(cluster_backup_test)
if(TARGET nokv-cluster-bench)
  nokv_cluster_test_long(cluster_large_data_test)
endif()
if(TARGET snapshot_clients)
  nokv_cluster_test_long(cluster_gc_test $<TARGET_FILE:snapshot_clients>)
endif()
nokv_cluster_test_long(cluster_history_test $<TARGET_FILE:nokv_stalled_disk>)
nokv_cluster_test_long(cluster_txn_history_test $<TARGET_FILE:nokv_stalled_disk>)
nokv_cluster_test_long(cluster_failover_test $<TARGET_FILE:nokv_stalled_disk>)
nokv_cluster_test_long(health_table_test $<TARGET_FILE:nokv_stalled_disk>)

# Only the build may excuse programs that can't serve a cluster.
if(NOT TARGET nokv_client_grpc)
  get_directory_property(tests TESTS)
  set_property(TEST ${tests} APPEND PROPERTY ENVIRONMENT NOKV_TEST_WITHOUT_CLUSTER=1)
endif()
