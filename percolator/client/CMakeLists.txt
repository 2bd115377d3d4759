# The client library: reads and writes the keys of a cluster in all regions. The connections to
# stores and PD are passed in.
nokv_library(client
  SOURCES
    backoff.cc cause.cc database.cc footprint.cc key_ranges.cc paged_iterator.cc read_set.cc
    transaction.cc transaction_state.cc write_buffer.cc
    calls/key_call.cc calls/leader_search.cc calls/lock_cleaner.cc calls/lock_resolver.cc
    calls/parted_call.cc calls/range_call.cc calls/region_call.cc calls/status_source.cc
    operations/client.cc operations/commit_call.cc operations/commit_decision.cc
    operations/get_status.cc operations/inspect.cc operations/lock_settler.cc
    operations/prewrite_reads.cc operations/write_if.cc
    operations/old_locks.cc operations/planned_commit.cc operations/ranges.cc
    operations/transaction_turn.cc
    operations/prepare_commit.cc operations/read_check.cc operations/reads.cc operations/scan.cc
    operations/key_turns.cc operations/turn_plan.cc operations/turns.cc
    operations/writes.cc
    routing/commands.cc routing/gc_hold.cc routing/kv_network.cc routing/reactions.cc
    routing/region_cache.cc routing/route_source.cc routing/tick_timer.cc
    routing/store_reach.cc routing/timestamp_source.cc
    routing/admission_queue.cc calls/large_writes.cc
    watch/watch.cc watch/feed/change_merger.cc watch/feed/changes_call.cc watch/feed/key_hints.cc
    watch/feed/mirror.cc watch/feed/store_feeds.cc watch/feed/watch_stream.cc
  DEPS nokv::base nokv::mvcc nokv::proto
  PRIVATE_DEPS PkgConfig::XXHASH)

nokv_test(client_test
  SOURCES
    backoff_test.cc client_faults_test.cc client_test.cc commit_faults_test.cc commit_test.cc
    database_test.cc deadlines_test.cc planned_commit_test.cc
    known_faults_test.cc locks_test.cc many_regions_test.cc refusals_test.cc region_changes_test.cc
    failover_test.cc large_writes_test.cc transaction_test.cc turns_test.cc users_test.cc
    routing/region_cache_test.cc routing/store_reach_test.cc routing/tick_timer_test.cc
    operations/commit_call_test.cc watch/feed/watch_test.cc
    one_phase_test.cc testing/test_data.cc testing/test_world.cc
  DEPS nokv::client nokv::command_access SANITIZE address)
nokv_test(client_threads_test SOURCES client_threads_test.cc DEPS nokv::client SANITIZE thread)
