// For tests: the database and logs of a store on an in-memory disk. Supports power cuts, and a hook
// that is called for every file operation.
//
// Thread-safety: none.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "engine/base/random.h"
#include "engine/db.h"
#include "engine/vfs/fault_file_system.h"
#include "engine/vfs/mem_file_system.h"
#include "raftstore/log_store/log_store.h"
#include "tests/support/require_ok.h"

#include <catch2/catch.hpp>

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::log_store {

struct Bench {
  std::shared_ptr<vfs::MemFileSystem> disk;
  std::unique_ptr<vfs::FaultFileSystem> files;  // The current process's view of `disk`.
  ManualClock clock;
  ManualExecutor executor;
  Options options;
  std::unique_ptr<DB> db;
  std::unique_ptr<LogStore> store;

  Bench() : Bench(std::make_shared<vfs::MemFileSystem>(), {}) {}

  // Uses the options in `wanted`, except for those that the bench must set itself.
  Bench(std::shared_ptr<vfs::MemFileSystem> on, Options wanted)
      : disk(std::move(on)), options(std::move(wanted)) {
    options.directory = "/db";
    options.segment_bytes_max = 64 << 10;
    options.memory_bytes = 1 << 20;
    options.reserve_bytes = 0;
    options.background_work = false;
    options.groups = true;
    options.durability = Durability::kProcess;
    Open();
  }

  // Opens the database and the logs. `hook` is called for every file operation.
  void Open(vfs::FaultFileSystem::Hook hook = {}) {
    files = std::make_unique<vfs::FaultFileSystem>(*disk);
    files->SetHook(std::move(hook));
    options.environment = {files.get(), &clock, &executor};
    auto opened = DB::Open(options);
    REQUIRE_OK(opened.status());
    db = *std::move(opened);
    auto logs = LogStore::Open(db->groups(), nullptr);
    REQUIRE_OK(logs.status());
    store = *std::move(logs);
  }

  // Kills the process. Everything that it has written remains.
  void Kill() {
    std::shared_ptr<vfs::MemFileSystem> left(disk->Clone());
    store.reset();
    db.reset();
    executor.Clear();
    files.reset();
    disk = std::move(left);
    disk->KillProcess();
  }

  // Cuts the power and restarts. Everything that was not synced is lost.
  void PowerCut() {
    Kill();
    Random random(1);
    disk->PowerCut(random, vfs::PowerCutMode::kKeepNothing);
    Open();
  }

  void Sync(uint64_t position) {
    absl::Status told = InternalError("not told");
    store->SyncTo(position, [&](const absl::Status& status) { told = status; });
    executor.RunUntilIdle();
    REQUIRE_OK(told);
  }

  WrittenRound Write(const std::vector<std::pair<RegionId, raft::Ready>>& readies) {
    std::vector<RegionReady> round;
    for (const auto& [region, ready] : readies) round.push_back({region, &ready});
    const auto written = store->Write(round);
    REQUIRE_OK(written.status());
    return *written;
  }

  void SetMark(RegionId region, uint64_t index) {
    const GroupMark mark{region, index};
    REQUIRE_OK(db->Write({}, {.marks = std::span(&mark, 1)}));
  }
};

inline raft::Ready ReadyOf(raft::HardState hard_state, std::vector<raft::Entry> entries) {
  raft::Ready ready;
  ready.hard_state = hard_state;
  ready.entries = std::move(entries);
  ready.must_sync = true;
  return ready;
}

inline raft::Entry EntryOf(raft::Index index, raft::Term term, std::string_view data) {
  return {index, term, raft::EntryKind::kData, raft::Payload(data)};
}

inline std::vector<raft::Entry> ReadAll(const RegionLog& log, uint64_t bytes_max = UINT64_MAX) {
  std::vector<raft::Entry> entries;
  if (log.last_index() < log.first_index()) return entries;
  REQUIRE_OK(log.ReadEntries(log.first_index(), log.last_index() + 1, bytes_max, entries));
  return entries;
}

}  // namespace nokv::log_store
