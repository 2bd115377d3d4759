# The embedded database: what engine/*.h promises.
nokv_library(db
    SOURCES approximate_size.cc background_work.cc backup.cc backup_directory.cc backup_list.cc
    batch_write.cc bulk_load.cc cache_bypass.cc checkpoint.cc close.cc collection_task.cc
    compaction_task.cc conflict_check.cc counters.cc current_manifest.cc current_state.cc db.cc
    disk_space.cc environment.cc families.cc file_names.cc flush_task.cc frozen_state.cc group_space.cc
    groups_impl.cc hot_keys.cc install.cc live_files.cc load_files.cc lookup_prefetch.cc merge.cc
    multi_get.cc new_database.cc open.cc ordered_reads.cc own_value_files.cc point_files.cc point_reads.cc
    point_table.cc prefix_bounds.cc read_path.cc records_ahead.cc read_state.cc recovery.cc
    repeated_scans.cc shared_memory.cc space.cc staging_files.cc staging_plan.cc stats.cc throttle.cc
    transaction_impl.cc transaction_iterator.cc upkeep.cc user_iterator.cc user_iterator_disk.cc
    value_sorter.cc value_staging.cc write_batch.cc write_buffer.cc write_path.cc write_throttle.cc
  DEPS nokv::base nokv::vfs nokv::log nokv::groups nokv::table nokv::lsm)

nokv_test(db_test
    SOURCES approximate_size_test.cc backup_test.cc bulk_load_test.cc cache_bypass_test.cc
    collection_pace_test.cc counters_test.cc db_test.cc disk_damage_test.cc disk_reads_test.cc
    disk_space_test.cc file_names_test.cc groups_impl_test.cc groups_space_test.cc hot_keys_test.cc
    live_files_test.cc memory_reads_test.cc merge_test.cc multi_get_test.cc never_wait_test.cc
    owed_delay_test.cc parts_test.cc point_growth_test.cc point_table_test.cc polling_test.cc
    prefix_test.cc seek_merge_test.cc shared_memory_test.cc sorting_pace_test.cc sorting_space_test.cc
    throttle_test.cc transaction_test.cc value_sorter_test.cc value_staging_test.cc
    write_batch_test.cc write_throttle_test.cc
    ${PROJECT_SOURCE_DIR}/engine/vfs/scratch_directory.cc
  DEPS nokv::db SLOW TIMEOUT 900 SANITIZE address thread)
