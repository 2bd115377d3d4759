# The embedded database: what engine/*.h promises.
nokv_library(db
  SOURCES
    approximate_size.cc batch_write.cc bulk_load.cc close.cc db.cc environment.cc families.cc
    group_space.cc groups_impl.cc hot_keys.cc install.cc integrity_impl.cc multi_get.cc open.cc point_reads.cc
    read_path.cc recovery.cc shared_memory.cc space.cc stats.cc upkeep.cc write_batch.cc
    write_buffer.cc write_path.cc
    backup/backup.cc backup/backup_directory.cc backup/checkpoint.cc backup/frozen_state.cc
    files/backup_list.cc files/cache_bypass.cc files/disk_space.cc files/file_names.cc
    files/damage_list.cc files/file_check.cc files/live_files.cc files/new_database.cc files/throttle.cc
    jobs/background_work.cc jobs/collection_task.cc jobs/compaction_task.cc jobs/flush_task.cc
    jobs/load_files.cc jobs/own_value_files.cc jobs/records_ahead.cc jobs/sparse_files.cc
    jobs/repair_task.cc jobs/table_salvage.cc
    jobs/staging_files.cc jobs/staging_plan.cc jobs/value_sorter.cc jobs/value_staging.cc
    point/lookup_prefetch.cc point/point_files.cc point/point_table.cc
    scan/ordered_reads.cc scan/prefix_bounds.cc scan/repeated_scans.cc scan/user_iterator.cc
    scan/user_iterator_disk.cc
    state/claims.cc state/counters.cc state/current_manifest.cc state/current_state.cc
    state/gaps.cc state/key_ranges.cc state/read_state.cc state/write_throttle.cc
    transaction/conflict_check.cc transaction/merge.cc transaction/transaction_impl.cc
    transaction/transaction_iterator.cc
  DEPS nokv::base nokv::vfs nokv::log nokv::groups nokv::table nokv::lsm)

nokv_test(db_test
  SOURCES
    approximate_size_test.cc bulk_load_test.cc db_test.cc disk_damage_test.cc disk_reads_test.cc
    families_test.cc full_disk_test.cc groups_impl_test.cc groups_space_test.cc hot_keys_test.cc
    memory_reads_test.cc multi_get_test.cc never_wait_test.cc parts_test.cc polling_test.cc prefix_test.cc
    seek_merge_test.cc shared_memory_test.cc skipped_rows_test.cc write_batch_test.cc
    ${PROJECT_SOURCE_DIR}/engine/vfs/scratch_directory.cc
  DEPS nokv::db SLOW TIMEOUT 900 SANITIZE address thread)

# A second program, so that two processors share these tests. They take minutes under sanitizers.
nokv_test(db_parts_test
  SOURCES
    backup/backup_test.cc
    files/cache_bypass_test.cc files/disk_space_test.cc files/file_names_test.cc
    files/live_files_test.cc files/sorting_space_test.cc files/throttle_test.cc
    jobs/collection_pace_test.cc jobs/sorting_pace_test.cc jobs/sparse_files_test.cc
    jobs/value_sorter_test.cc jobs/value_staging_test.cc
    point/point_growth_test.cc point/point_table_test.cc
    state/counters_test.cc state/owed_delay_test.cc state/write_throttle_test.cc
    transaction/merge_test.cc transaction/transaction_test.cc transaction/turns_test.cc
    ${PROJECT_SOURCE_DIR}/engine/vfs/scratch_directory.cc
  DEPS nokv::db SLOW TIMEOUT 900 SANITIZE address thread)

nokv_test(db_growth_test SOURCES jobs/small_files_test.cc state/gaps_test.cc
  DEPS nokv::db TIMEOUT 600 SANITIZE address thread)

nokv_test(db_integrity_test
  SOURCES integrity_test.cc ${PROJECT_SOURCE_DIR}/engine/vfs/scratch_directory.cc
  DEPS nokv::db TIMEOUT 600 SANITIZE address thread)
