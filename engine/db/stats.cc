// Statistics: sums of the counters, and sizes from the current version.
#include "engine/db/db_impl.h"

namespace nokv {
namespace {

void AddTables(const lsm::Version& version, Stats* stats) {
  stats->level_tables.resize(lsm::kLevels);
  stats->level_bytes.resize(lsm::kLevels);
  for (const auto& [id, family] : version.families()) {
    for (uint32_t level = 0; level < lsm::kLevels; ++level) {
      for (const lsm::TableRef& table : family.levels[level]) {
        ++stats->level_tables[level];
        stats->level_bytes[level] += table->summary.size_bytes;
        ++stats->tables;
        stats->table_bytes += table->summary.size_bytes;
      }
    }
  }
  for (const auto& [number, space] : version.segments()) {
    if (space.value_file == 0) stats->segment_bytes += space.size_bytes;
  }
  for (const auto& [number, file] : version.value_files()) stats->segment_bytes += file.size_bytes;
  stats->value_bytes_live = version.live_value_bytes();
  const uint64_t on_disk = version.segment_bytes();
  stats->value_bytes_dead =
      on_disk > stats->value_bytes_live ? on_disk - stats->value_bytes_live : 0;
}

}  // namespace

Stats DBImpl::GetStats() {
  Stats stats;
  stats.writes = counters_.Sum(Counter::kWrites);
  stats.write_bytes = counters_.Sum(Counter::kWriteBytes);
  stats.reads = counters_.Sum(Counter::kReads);
  stats.reads_found = counters_.Sum(Counter::kReadsFound);
  stats.point_reads = counters_.Sum(Counter::kPointReads);
  stats.iterators = counters_.Sum(Counter::kIterators);
  stats.skipped_rows = counters_.Sum(Counter::kSkippedRows);
  stats.log_bytes_written = counters_.Sum(Counter::kLogBytes);
  stats.table_bytes_written = counters_.Sum(Counter::kTableBytes);
  stats.collected_bytes_written = counters_.Sum(Counter::kCollectedBytes);
  stats.sorted_bytes_written = counters_.Sum(Counter::kSortedBytes);
  stats.staged_bytes_written = counters_.Sum(Counter::kStagedBytes);
  stats.flushes = counters_.Sum(Counter::kFlushes);
  stats.compactions = counters_.Sum(Counter::kCompactions);
  stats.collections = counters_.Sum(Counter::kCollections);
  stats.loads = counters_.Sum(Counter::kLoads);
  stats.load_bytes_written = counters_.Sum(Counter::kLoadBytes);
  stats.throttled_writes = counters_.Sum(Counter::kThrottledWrites);
  stats.throttle_nanos = counters_.Sum(Counter::kThrottleNanos);
  stats.syncs = log_ == nullptr ? 0 : log_->syncs();
  const table::BlockCache& cache = live_files_->cache();
  stats.block_cache_hits = cache.hits();
  stats.block_cache_misses = cache.misses();
  stats.block_cache_bytes = cache.used_bytes();
  stats.block_cache_capacity_bytes = cache.capacity_bytes();
  stats.last_sequence = state_.visible();
  stats.disk_full = space_.is_full();
  stats.read_only_cause = std::string(failures_.fatal().message());
  stats.read_only = options_.read_only || failures_.has_fatal();
  stats.snapshots = state_.snapshot_count();
  stats.immutable_memtables = state_.unflushed_sets();
  stats.memtable_bytes = state_.memtable_bytes().memory;
  AddTables(*state_.version(), &stats);
  for (const SegmentInfo& segment : ListSegments()) {
    ++stats.segments;
    if (!segment.flushed) stats.unflushed_log_bytes += segment.size_bytes;
  }
  stats.segment_bytes += stats.unflushed_log_bytes;
  if (const auto names = files_.List(options_.directory); names.ok()) {
    for (const std::string& name : *names) {
      const auto size = files_.FileSize(vfs::JoinPath(options_.directory, name));
      if (size.ok()) stats.disk_bytes += *size;
    }
  }
  return stats;
}

std::vector<TableInfo> DBImpl::ListTables() {
  std::vector<TableInfo> tables;
  const std::shared_ptr<const lsm::Version> version = state_.version();
  for (const auto& [id, family] : version->families()) {
    for (uint32_t level = 0; level < lsm::kLevels; ++level) {
      for (const lsm::TableRef& table : family.levels[level]) {
        tables.push_back({.number = table->number,
                          .column_family = id,
                          .level = level,
                          .size_bytes = table->summary.size_bytes,
                          .entries = table->summary.entries,
                          .value_bytes = table->value_bytes(),
                          .smallest_key = table->summary.smallest_key,
                          .largest_key = table->summary.largest_key});
      }
    }
  }
  return tables;
}

std::vector<SegmentInfo> DBImpl::ListSegments() {
  std::vector<SegmentInfo> segments;
  MutexLock lock(buffer_.mutex());  // Writers may be adding segments to the newest memtable set.
  const CurrentState::View view = state_.view();
  for (const auto& [number, space] : view.version->segments()) {
    const uint64_t dead =
        space.size_bytes > space.live_bytes ? space.size_bytes - space.live_bytes : 0;
    segments.push_back({.number = number,
                        .file = space.reader->file_name(),
                        .size_bytes = space.size_bytes,
                        .values = space.live_values,
                        .live_bytes = space.live_bytes,
                        // Unknown for a segment whose live values are in a value file.
                        .dead_bytes = space.value_file == 0 ? dead : 0,
                        .sealed = true,
                        .flushed = true});
  }
  for (auto memtables = view.memtable_sets.rbegin(); memtables != view.memtable_sets.rend();
       ++memtables) {
    for (const auto& segment : (*memtables)->segments()) {
      if (segment->number() < view.version->log_boundary()) continue;
      segments.push_back({.number = segment->number(),
                          .file = segment->file_name(),
                          .size_bytes = segment->size_bytes(),
                          .values = segment->ordinal_count(),
                          .live_bytes = segment->size_bytes(),
                          .dead_bytes = 0,
                          .sealed = segment->sealed(),
                          .flushed = false});
    }
  }
  return segments;
}

}  // namespace nokv
