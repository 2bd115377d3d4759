# A store: the regions of one process, served by one event loop.
set(sources
    commit_watch.cc garbage_collector.cc lease_file.cc
    heartbeats.cc loop.cc loop_admission.cc loop_comparisons.cc
    loop_disk.cc loop_reads.cc loop_write.cc lost_stores.cc periodic_tasks.cc recovery.cc store.cc
    changes/backlog.cc changes/backlogs.cc changes/change_server.cc changes/index_bounds.cc
    changes/page_reader.cc changes/recent_commits.cc changes/reference.cc changes/watcher.cc
    changes/watcher_table.cc
    compare/comparisons.cc compare/peer_comparison.cc compare/region_hashes.cc
    copy/copier.cc copy/copy_server.cc
    health/failure_reporter.cc health/health_watch.cc
    merge/merger.cc merge/seals.cc
    peer/applier.cc peer/freshness.cc peer/lock_waiters.cc
    peer/peer.cc peer/peer_core.cc peer/peer_gc.cc peer/peer_members.cc
    peer/peer_merges.cc peer/peer_sleep.cc peer/peer_splits.cc peer/peer_table.cc
    peer/proposals.cc peer/read_queue.cc peer/readiness.cc
    peer/region_load.cc peer/witnesses.cc peer/write_pipeline.cc peer/write_pipeline_txns.cc
    peer/commit_turns.cc peer/confirmed_time.cc peer/turns.cc
    probe/probe_server.cc probe/prober.cc
    peer/write_pipeline_conditions.cc requests/commit_index.cc requests/write_conditions.cc
    repair/damage_repair.cc repair/row_patch.cc
    replicas/catch_up_watch.cc replicas/redundancy_wait.cc
    replicas/incoming_copies.cc replicas/invitations.cc replicas/ownerless_rows.cc
    replicas/replicas.cc replicas/stale_replicas.cc
    requests/answers.cc requests/read_index_batcher.cc requests/empty_ranges.cc requests/forgotten.cc
    requests/key_traffic.cc requests/latches.cc requests/plain_reads.cc
    requests/read_job.cc requests/readers.cc requests/request.cc requests/restore_fence.cc
    requests/turn_commands.cc requests/turn_index.cc
    requests/txn_commands.cc requests/txn_reads.cc
    resolve/lock_floors.cc resolve/resolver.cc resolve/slow_transactions.cc
    runtime/alarms.cc runtime/mailbox.cc runtime/options.cc runtime/store_health.cc
    recovery_call.cc sleep/hibernation.cc
    split/dead_bytes.cc split/load_boundary.cc split/size_boundary.cc split/size_watch.cc
    split/splitter.cc
    storage/engine_snapshot.cc storage/joining.cc storage/lock_index.cc storage/records.cc
    storage/merge_steps.cc storage/recover_region.cc storage/region_meta.cc
    storage/home.cc storage/region_ranges.cc
    storage/region_removal.cc storage/row_ingest.cc storage/rows.cc storage/version_gap_cache.cc)
set(uses nokv::base nokv::db nokv::raft nokv::log_store nokv::transport nokv::mvcc nokv::proto nokv::vfs
    nokv::region_proto nokv::command nokv::hot absl::flat_hash_map absl::inlined_vector PkgConfig::XXHASH)
nokv_library(store SOURCES ${sources} DEPS ${uses})

nokv_test(store_test
  SOURCES
    known_faults_test.cc parts_test.cc store_admission_test.cc store_ageing_test.cc
    lease_file_test.cc store_budget_test.cc
    changes/change_server_test.cc changes/references_test.cc
    store_comparisons_test.cc store_copies_test.cc store_disk_test.cc
    store_expiry_test.cc store_fault_test.cc
    store_gc_test.cc store_hostile_test.cc store_left_behind_test.cc store_members_test.cc
    store_memory_test.cc store_mismatch_test.cc store_orders_test.cc store_readers_test.cc
    store_reads_test.cc store_reports_test.cc store_restore_test.cc
    store_test.cc store_txn_test.cc store_version_test.cc
    store_growth_test.cc store_missed_splits_test.cc store_splits_test.cc
    store_merges_test.cc store_missed_merges_test.cc storage/merge_steps_test.cc
    health/health_test.cc resolve/resolver_test.cc
    requests/commit_index_test.cc requests/write_conditions_test.cc
    lost_stores_test.cc requests/key_traffic_test.cc requests/request_test.cc sleep/hibernation_test.cc
    split/boundaries_test.cc split/splitter_test.cc storage/region_ranges_test.cc
    storage/recover_region_test.cc storage/region_meta_test.cc storage/row_ingest_test.cc
    storage/rows_test.cc repair/damage_repair_test.cc replicas/catch_up_watch_test.cc
    probe/prober_test.cc store_turns_test.cc
  DEPS nokv::store nokv::vfs SANITIZE address)

# The same library with the injected faults of runtime/injected_fault.h compiled in.
if(NOKV_TESTS AND NOT NOKV_SANITIZE)
  nokv_library_with_faults(store MODULES store DEPS ${uses})
  nokv_test(store_injected_faults_test SOURCES injected_faults_test.cc resolve/resolver_faults_test.cc
    DEPS nokv::store_with_faults nokv::vfs)
endif()
