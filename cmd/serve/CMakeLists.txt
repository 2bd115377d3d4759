# A store as a process, which `nokv serve` runs.
nokv_library(serve
  SOURCES address_file.cc addresses.cc client_traffic.cc cluster_client.cc command_watch.cc
          database.cc memory_plan.cc disk_faults.cc health_publisher.cc
          disk_watch.cc first_regions.cc metrics.cc new_store.cc old_locks.cc overview.cc
          process.cc store_security.cc readiness.cc round_executor.cc settings.cc
          saved_addresses.cc recovery.cc thread_priority.cc user_watch.cc
          local_network.cc store_threads.cc
  DEPS nokv::config nokv::daemon nokv::store nokv::store_rpc nokv::pd_client_grpc nokv::client_grpc
       nokv::txn_service nokv::pd_client nokv::engine nokv::hot nokv::vfs nlohmann_json::nlohmann_json
  PRIVATE_DEPS spdlog::spdlog)

nokv_test(serve_test
  SOURCES address_file_test.cc addresses_test.cc disk_watch_test.cc first_regions_test.cc
          new_store_test.cc old_locks_test.cc overview_test.cc pd_members_file_test.cc
          readiness_test.cc round_executor_test.cc settings_test.cc
          thread_priority_test.cc user_watch_test.cc client_traffic_test.cc saved_addresses_test.cc
          memory_plan_test.cc local_network_test.cc store_threads_test.cc
  DEPS nokv::serve spdlog::spdlog)
