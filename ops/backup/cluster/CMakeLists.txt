# Reads a running cluster at one timestamp, and fills an empty one.
nokv_library(backup_cluster
  SOURCES batch_writer.cc cluster_calls.cc cluster_restore.cc cluster_snapshot.cc cluster_users.cc
    page_scan.cc region_plan.cc restore_fence.cc restore_regions.cc restore_state.cc row_copy.cc
    cluster_feed.cc follower_hold.cc snapshot_hold.cc
  DEPS nokv::backup_rows nokv::backup_segments nokv::client nokv::users
  PRIVATE_DEPS nokv::gateway_keys)

nokv_test(backup_cluster_test
  SOURCES cluster_restore_test.cc cluster_snapshot_test.cc cluster_users_test.cc
    region_plan_test.cc restore_state_test.cc
    ${PROJECT_SOURCE_DIR}/percolator/client/testing/test_data.cc
    ${PROJECT_SOURCE_DIR}/percolator/client/testing/test_world.cc
  DEPS nokv::backup_cluster nokv::gateway_keys)
