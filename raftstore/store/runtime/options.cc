#include "raftstore/store/runtime/options.h"

#include "lib/hot/write_limit.h"
#include "raftstore/command/command.h"

#include <string_view>
#include <utility>

namespace nokv::store {
namespace {

constexpr size_t kAddressBytesMax = 256;

// Space in an entry for everything except the keys and values of a transaction: record headers,
// timestamps, and escaped zeros in keys. If an entry is still too large, its command is refused
// after the evaluation.
constexpr uint64_t kEntryRoomBytes = 2 << 20;

absl::Status CheckSleepAndHotKeys(const StoreOptions& options) {
  if (options.sleep_after < absl::Milliseconds(1)) {
    return InvalidArgumentError("options.sleep_after is {} ms; it must be at least 1 ms",
                                absl::ToInt64Milliseconds(options.sleep_after));
  }
  if (options.key_writes_max > hot::WriteLimit::kWritesPerSecondMax) {
    return InvalidArgumentError("options.key_writes_max is {}; at most {} are allowed",
                                options.key_writes_max, hot::WriteLimit::kWritesPerSecondMax);
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status Validate(const StoreOptions& options) {
  RETURN_IF_ERROR(CheckSleepAndHotKeys(options));
  const std::pair<std::string_view, absl::Duration> times[] = {
      {"tick", options.tick},
      {"store_heartbeat_interval", options.store_heartbeat_interval},
      {"region_heartbeat_interval", options.region_heartbeat_interval},
      {"lineage_interval", options.lineage_interval},
      {"timeout_default", options.timeout_default},
      {"timeout_max", options.timeout_max},
      {"unknown_outcome_wait", options.unknown_outcome_wait},
      {"busy_wait", options.busy_wait},
      {"start_age_max", options.start_age_max},
      {"ownerless_rows_wait", options.ownerless_rows_wait},
      {"merge_timeout", options.merge_timeout},
      {"round_time", options.round_time},
      {"page_time", options.page_time},
  };
  for (const auto& [name, time] : times) {
    if (time < absl::Milliseconds(1) || time > absl::Hours(1)) {
      return InvalidArgumentError("options.{} is {} ms; it must be 1 ms to 1 hour", name,
                                  absl::ToInt64Milliseconds(time));
    }
  }
  if (options.compare_interval < absl::Milliseconds(1)) {
    return InvalidArgumentError("options.compare_interval is {} ms; it must be at least 1 ms",
                                absl::ToInt64Milliseconds(options.compare_interval));
  }
  const std::pair<std::string_view, uint64_t> sizes[] = {
      {"commands_max", options.commands_max},
      {"command_bytes_max", options.command_bytes_max},
      {"messages_max", options.messages_max},
      {"message_bytes_max", options.message_bytes_max},
      {"unsynced_bytes_max", options.unsynced_bytes_max},
      {"write_bytes_max", options.write_bytes_max},
      {"answer_bytes_max", options.answer_bytes_max},
      {"keys_max", options.keys_max},
      {"page_bytes_max", options.page_bytes_max},
      {"reads_max", options.reads_max},
      {"read_bytes_max", options.read_bytes_max},
      {"uncommitted_bytes_max", options.uncommitted_bytes_max},
      {"applying_bytes_max", options.applying_bytes_max},
      {"lock_bytes_max", options.lock_bytes_max},
      {"round_bytes", options.round_bytes},
      {"batch_bytes", options.batch_bytes},
      {"log_write_bytes", options.log_write_bytes},
      {"copy_load_bytes", options.copy_load_bytes},
      {"apply_bytes", options.apply_bytes},
      {"log_entries", options.log_entries},
      {"log_bytes", options.log_bytes},
  };
  for (const auto& [name, size] : sizes) {
    if (size == 0) return InvalidArgumentError("options.{} is 0; it must be at least 1", name);
  }
  if (options.write_bytes_max > command::kEntryBytesMax - kEntryRoomBytes) {
    return InvalidArgumentError("options.write_bytes_max is {}; at most {} are allowed",
                                options.write_bytes_max, command::kEntryBytesMax - kEntryRoomBytes);
  }
  if (options.disk_floor_bytes > options.disk_reserve_bytes) {
    return InvalidArgumentError("options.disk_floor_bytes is {}, above disk_reserve_bytes, {}",
                                options.disk_floor_bytes, options.disk_reserve_bytes);
  }
  if (options.address.size() > kAddressBytesMax) {
    return InvalidArgumentError("options.address has {} bytes; at most {} are allowed",
                                options.address.size(), kAddressBytesMax);
  }
  return raft::Validate(MakeRaftOptions(options, 1, 1));
}

raft::RaftOptions MakeRaftOptions(const StoreOptions& options, raft::PeerId peer, uint64_t seed) {
  raft::RaftOptions raft;
  raft.id = peer;
  raft.seed = seed;
  raft.election_ticks = options.election_ticks;
  raft.heartbeat_ticks = options.heartbeat_ticks;
  raft.lease_reads = options.lease_reads;
  raft.lease_ticks = LeaseTicks(options);
  raft.leader_applies_early = true;  // Entries and their changes are in the same log.
  raft.entry_bytes_max = command::kEntryBytesMax;
  return raft;
}

}  // namespace nokv::store
