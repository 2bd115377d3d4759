// For tests: three stores with disks in memory, on one thread. The test can drop messages, make
// disks slow, and decide about calls for copies of regions (test_copy_calls.h).
//
// Thread-safety: none.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "engine/base/random.h"
#include "engine/db.h"
#include "engine/vfs/fault_file_system.h"
#include "engine/vfs/mem_file_system.h"
#include "lib/raft/raft.h"
#include "raftstore/store/store.h"
#include "raftstore/store/test_copy_calls.h"
#include "raftstore/store/test_pd.h"
#include "raftstore/store/test_reply.h"

#include <catch2/catch.hpp>

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::store {

inline constexpr uint64_t kCluster = 77;

class TestCluster {
 public:
  struct Node {
    std::shared_ptr<vfs::MemFileSystem> disk = std::make_shared<vfs::MemFileSystem>();
    ManualExecutor executor;  // The engine's executor.
    ManualExecutor loop;
    ManualExecutor background;
    ManualExecutor readers;
    bool has_readers = false;        // Must be set before the store is opened.
    bool holds_reads = false;        // Settle() doesn't run `readers`.
    KnownDirectory known_directory;  // The state that PD knows.
    std::unique_ptr<FakePd> pd;
    std::unique_ptr<DB> db;
    std::unique_ptr<Store> store;
    decltype(Dependencies::settle_lock) settle_lock = [](const auto&, const auto&) {};
    absl::Status failure;
    std::vector<std::string> alarms;
    std::optional<bool> lease_reads;   // Overrides the option when the store is opened.
    bool is_driver_away = false;       // PD can't be reached while the store is opened.
    uint64_t log_bytes_max = 1 << 30;  // Limit for the log, set before the store is opened.
    // Speed of the disk for background tasks, set before the store is opened. 0 for no limit.
    uint64_t disk_bytes_per_second = 0;
    std::unique_ptr<vfs::FaultFileSystem> slow_disk;
    bool has_read = false;     // A background task has used the disk in this Settle().
    bool is_reading = false;   // A background task is running.
    absl::Duration send_time;  // The next sending takes this long, and its round too.
    DiskSpace space = {.capacity_bytes = uint64_t{1} << 40, .available_bytes = uint64_t{1} << 39};
  };

  static nokv::Region Region(RegionId id, std::string start, std::string end) {
    return {.id = id,
            .start_key = std::move(start),
            .end_key = std::move(end),
            .peers = {{id * 10 + 1, 1, PeerRole::kVoter},
                      {id * 10 + 2, 2, PeerRole::kVoter},
                      {id * 10 + 3, 3, PeerRole::kVoter}}};
  }

  explicit TestCluster(std::vector<nokv::Region> regions = {Region(1, "", "")},
                       StoreOptions options = {}, uint32_t cluster_version = kClusterVersionMax)
      : regions_(std::move(regions)),
        options_(std::move(options)),
        cluster_version_(cluster_version) {
    for (StoreId id = 1; id <= 3; ++id) {
      nodes_[id] = std::make_unique<Node>();
      Open(id);
    }
  }

  ~TestCluster() {
    for (auto& [id, node] : nodes_) Stop(id);
  }

  Node& node(StoreId id) { return *nodes_.at(id); }

  FakePd& pd(StoreId id) { return *node(id).pd; }

  void Open(StoreId id) { Open(id, regions_); }

  void OpenWithout(StoreId id) { Open(id, {}); }

  // Opens a store that is not part of the topology.
  void OpenEmpty(StoreId id) {
    if (!nodes_.contains(id)) nodes_[id] = std::make_unique<Node>();
    Open(id, {});
  }

  void Open(StoreId id, const std::vector<nokv::Region>& regions) {
    Node& node = *nodes_.at(id);
    nokv::Options engine{.directory = "/store"};
    engine.groups = engine.repair_damage = true;
    engine.durability = Durability::kProcess;
    engine.background_work = false;
    engine.reserve_bytes = 0;
    engine.segment_bytes_max = 1 << 20;
    engine.memory_bytes = 4 << 20;
    engine.group_log_bytes_max = node.log_bytes_max;
    engine.environment = {FilesOf(node), &clock_, &node.executor};
    auto db = DB::Open(engine);
    INFO(db.status().ToString());
    REQUIRE(db.ok());
    node.db = *std::move(db);
    node.pd = std::make_unique<FakePd>(node.loop, next_timestamp_, &node.known_directory);
    node.pd->is_away = node.is_driver_away;
    node.pd->store_reply.set_cluster_version(cluster_version_);
    auto store = TryOpen(id, options_);
    INFO(store.status().ToString());
    REQUIRE(store.ok());
    node.store = *std::move(store);
    for (const nokv::Region& region : regions) REQUIRE(node.store->Bootstrap(region).ok());
    node.store->Start();
    node.loop.RunUntilIdle();  // PD admits a new store.
  }

  absl::StatusOr<std::unique_ptr<Store>> TryOpen(StoreId id, StoreOptions options) {
    Node& node = *nodes_.at(id);
    options.cluster_id = options.cluster_id == 0 ? kCluster : options.cluster_id;
    if (options.store_id == 0) options.store_id = id;
    options.lease_reads = node.lease_reads.value_or(options.lease_reads);
    return Store::Open(
        options, {.db = *node.db,
                  .loop = node.loop,
                  .clock = clock_,
                  .random = random_,
                  .pd = *node.pd,
                  .background = &node.background,
                  .readers = node.has_readers ? &node.readers : nullptr,
                  .send =
                      [this, id, &node](StoreId to, auto envelopes) {
                        clock_.Advance(std::exchange(node.send_time, {}));
                        wire_.push_back({id, to, std::move(envelopes)});
                      },
                  .ask_for_copy =
                      [this, id](StoreId to, raft::v1::CopyRequest request, CopyReply done) {
                        copies_.Begin(id, to, std::move(request), std::move(done));
                      },
                  .settle_lock = std::ref(node.settle_lock),
                  .disk = [&node] { return node.space; },
                  .on_alarm = [&node](const std::string& text) { node.alarms.push_back(text); },
                  .on_failure = [&node](const absl::Status& why) { node.failure = why; }});
  }

  // Ends the process. Everything that it wrote is kept.
  void Stop(StoreId id) {
    Node& node = *nodes_.at(id);
    node.store.reset();
    node.loop.Clear();
    node.background.Clear();
    node.readers.Clear();
    node.db.reset();
    node.executor.Clear();
    node.pd.reset();
    std::erase_if(wire_, [id](const Batch& batch) { return batch.from == id || batch.to == id; });
    copies_.DropCallsOf(id);
  }

  // Kills the process. A power cut also loses everything that was not synced.
  void Kill(StoreId id, bool is_power_cut) {
    Node& node = *nodes_.at(id);
    std::shared_ptr<vfs::MemFileSystem> left(node.disk->Clone());
    Stop(id);
    node.disk = std::move(left);
    if (is_power_cut) {
      node.disk->PowerCut(random_, vfs::PowerCutMode::kKeepNothing);
    } else {
      node.disk->KillProcess();
    }
  }

  // Sends store 1 an append in the name of a leader on store 2. `entry` is the region's first
  // entry, and is already committed.
  void CommitFirst(const nokv::Region& region, const std::string& entry) {
    constexpr raft::Term kTerm = 50;
    constexpr raft::Index kIndex = raft::kBootstrapIndex + 1;
    raft::Message message{.type = raft::MessageType::kAppend,
                          .from = region.peers[1].id,
                          .to = region.peers[0].id,
                          .term = kTerm,
                          .log_index = raft::kBootstrapIndex,
                          .log_term = raft::kBootstrapTerm,
                          .commit = kIndex};
    message.entries.push_back({kIndex, kTerm, raft::EntryKind::kData, raft::Payload(entry)});
    node(1).store->OnMessages(2, {{.region = region.id,
                                   .epoch = region.epoch,
                                   .region_hash = HashOf(region),
                                   .message = std::move(message)}});
    Settle();
  }

  // Drops all messages from and to the store.
  void Isolate(StoreId id) { isolated_.insert(id); }

  void Rejoin(StoreId id) { isolated_.erase(id); }

  // From now on, no disk operation of the store completes, until Thaw().
  void Freeze(StoreId id) { frozen_.insert(id); }

  void Thaw(StoreId id) { frozen_.erase(id); }

  using Loss = std::function<bool(StoreId from, StoreId to, const raft::Message& message)>;

  void Lose(Loss loss) { loss_ = std::move(loss); }

  // Like Lose(), but `filter` sees signals too, and may change what it lets pass.
  void Filter(std::function<bool(StoreId, StoreId, transport::Envelope&)> filter) {
    filter_ = std::move(filter);
  }

  using CopyFate = store::CopyFate;

  // Calls between stores for copies of regions. Calls from or to isolated stores have to wait.
  TestCopyCalls& copies() { return copies_; }

  void SetCopyRule(TestCopyCalls::Rule rule) { copies_.SetRule(std::move(rule)); }

  // Runs everything that can happen without advancing the clock.
  void Settle() {
    for (auto& [id, node] : nodes_) node->has_read = false;
    for (bool is_busy = true; is_busy;) {
      is_busy = false;
      for (auto& [id, node] : nodes_) {
        while (node->loop.RunOne() || (!frozen_.contains(id) && node->executor.RunOne()) ||
               RunInBackground(*node) || (!node->holds_reads && node->readers.RunOne())) {
          is_busy = true;
        }
      }
      while (!wire_.empty()) {
        Batch batch = std::move(wire_.front());
        wire_.pop_front();
        is_busy = true;
        Deliver(std::move(batch));
      }
      if (copies_.Deliver()) is_busy = true;
    }
  }

  void Pass(absl::Duration duration) {
    for (absl::Duration passed, step = absl::Milliseconds(20); passed < duration; passed += step) {
      clock_.Advance(step);
      for (auto& [id, node] : nodes_) {
        if (node->store != nullptr) node->store->Tick();
      }
      Settle();
    }
  }

  std::optional<PeerStatus> StatusOf(StoreId id, RegionId region) {
    if (node(id).store == nullptr) return std::nullopt;
    std::optional<PeerStatus> found;
    node(id).store->Inspect([&](const Report& report) {
      for (const PeerStatus& peer : report.peers) {
        if (peer.region.id == region) found = peer;
      }
    });
    node(id).loop.RunUntilIdle();
    return found;
  }

  Report ReportOf(StoreId id) {
    Report found;
    node(id).store->Inspect([&](const Report& report) { found = report; });
    node(id).loop.RunUntilIdle();
    return found;
  }

  Statistics StatisticsOf(StoreId id) { return ReportOf(id).statistics; }

  // Returns the store that leads the region and may evaluate commands. Waits for an election if
  // necessary. Ignores isolated stores.
  StoreId Leader(RegionId region = 1) {
    for (int i = 0; i < 500; ++i) {
      for (auto& [id, node] : nodes_) {
        if (isolated_.contains(id)) continue;
        const std::optional<PeerStatus> status = StatusOf(id, region);
        if (status.has_value() && status->may_evaluate) return id;
      }
      Pass(absl::Milliseconds(20));
    }
    FAIL("nobody leads region " << region);
    return 0;
  }

  // --- Commands.

  // Returns the context for commands to a store. After a change of peers, call SetEpoch() first.
  kv::v1::Context ContextFor(StoreId id, RegionId region = 1) const {
    kv::v1::Context context;
    context.set_cluster_id(kCluster);
    context.set_region_id(region);
    context.mutable_epoch()->set_version(1);
    context.mutable_epoch()->set_conf_version(conf_version_);
    const auto other = other_peers_.find(id);
    context.mutable_peer()->set_id(other == other_peers_.end() ? region * 10 + id : other->second);
    context.mutable_peer()->set_store_id(id);
    return context;
  }

  // Sets the conf version for the contexts of later commands, and the peer on store `id`.
  void SetEpoch(uint64_t conf_version, StoreId id, uint64_t peer) {
    conf_version_ = conf_version;
    other_peers_[id] = peer;
  }

  ReplyPtr Submit(StoreId id, kv::v1::Command command) {
    auto reply = std::make_shared<Reply>();
    command.set_id(++last_command_);
    node(id).store->Submit(std::move(command),
                           [reply](absl::StatusOr<kv::v1::CommandResult> answer) {
                             REQUIRE_FALSE(reply->is_there());
                             reply->answer = std::move(answer);
                           });
    return reply;
  }

  kv::v1::Command PutCommand(StoreId id, std::string_view key, std::string_view value,
                             uint64_t start, RegionId region = 1) const {
    kv::v1::Command command;
    kv::v1::PrewriteRequest& prewrite = *command.mutable_prewrite();
    *prewrite.mutable_context() = ContextFor(id, region);
    kv::v1::Mutation& mutation = *prewrite.add_mutations();
    mutation.set_kind(kv::v1::MUTATION_KIND_PUT);
    mutation.set_key(key.data(), key.size());
    mutation.set_value(value.data(), value.size());
    prewrite.set_start_ts(start);
    prewrite.set_is_one_phase(true);
    return command;
  }

  kv::v1::Command GetCommand(StoreId id, std::string_view key, uint64_t at,
                             RegionId region = 1) const {
    kv::v1::Command command;
    *command.mutable_get()->mutable_context() = ContextFor(id, region);
    command.mutable_get()->set_key(key.data(), key.size());
    command.mutable_get()->set_read_ts(at);
    return command;
  }

  uint64_t GetTimestamp() { return next_timestamp_++; }

  kv::v1::Command AddCommand(StoreId id, std::string_view key, int64_t delta,
                             uint64_t start) const {
    kv::v1::Command command = PutCommand(id, key, "", start);
    kv::v1::Mutation& mutation = *command.mutable_prewrite()->mutable_mutations(0);
    mutation.set_kind(kv::v1::MUTATION_KIND_ADD);
    mutation.set_delta(delta);
    mutation.set_add_header("h");
    command.mutable_prewrite()->set_is_blind(true);
    return command;
  }

  ReplyPtr Put(StoreId id, std::string_view key, std::string_view value) {
    return Submit(id, PutCommand(id, key, value, GetTimestamp()));
  }

  ReplyPtr Get(StoreId id, std::string_view key, uint64_t at = UINT64_MAX) {
    return Submit(id, GetCommand(id, key, at));
  }

  // Puts a value and requires success. Returns the commit timestamp.
  uint64_t MustPut(std::string_view key, std::string_view value) {
    const StoreId leader = Leader();
    const ReplyPtr reply = Put(leader, key, value);
    Settle();
    INFO(reply->result().ShortDebugString());
    REQUIRE(reply->prewrite().has_done());
    return reply->prewrite().done().one_phase_commit_ts();
  }

  // Returns the newest value, or nullopt if the key doesn't exist.
  std::optional<std::string> MustGet(std::string_view key) {
    const StoreId leader = Leader();
    const ReplyPtr reply = Get(leader, key);
    Settle();
    INFO(reply->result().ShortDebugString());
    if (reply->get().has_not_found()) return std::nullopt;
    REQUIRE(reply->get().has_found());
    return reply->get().found().value();
  }

  uint64_t& next_timestamp() { return next_timestamp_; }

  ManualClock& clock() { return clock_; }

  Random& random() { return random_; }

  // Returns all rows in the data families of a store, as text.
  std::string DataOf(StoreId id) {
    std::string text;
    for (const char* family : {"default", "lock", "write"}) {
      IteratorOptions options;
      options.column_family = *node(id).db->FindColumnFamily(family);
      const std::unique_ptr<Iterator> rows = node(id).db->NewIterator(options);
      for (rows->SeekToFirst(); rows->Valid(); rows->Next()) {
        text += fmt::format("{} {}={}\n", family, rows->key(), rows->value());
      }
      REQUIRE(rows->status().ok());
    }
    return text;
  }

 private:
  struct Batch {
    StoreId from = 0;
    StoreId to = 0;
    std::vector<transport::Envelope> envelopes;
  };

  vfs::FileSystem* FilesOf(Node& node) {
    if (node.disk_bytes_per_second == 0) return node.disk.get();
    node.slow_disk = std::make_unique<vfs::FaultFileSystem>(*node.disk);
    node.slow_disk->SetHook([this, &node](const vfs::Operation& operation) {
      if (node.is_reading && operation.kind == vfs::OperationKind::kRead) {
        clock_.Advance(absl::Seconds(1) * operation.size_bytes / node.disk_bytes_per_second);
      }
      return vfs::FaultAction::Pass();
    });
    return node.slow_disk.get();
  }

  // A slow disk completes only one task in each Settle(), so that the clocks of all stores can
  // advance together.
  bool RunInBackground(Node& node) {
    if (node.disk_bytes_per_second != 0 && std::exchange(node.has_read, true)) return false;
    node.is_reading = true;
    const bool has_run = node.background.RunOne();
    node.is_reading = false;
    return has_run;
  }

  void Deliver(Batch batch) {
    if (isolated_.contains(batch.from) || isolated_.contains(batch.to)) return;
    if (nodes_.at(batch.to)->store == nullptr) return;
    std::erase_if(batch.envelopes, [&](transport::Envelope& envelope) {
      if (filter_ != nullptr && filter_(batch.from, batch.to, envelope)) return true;
      return loss_ != nullptr && loss_(batch.from, batch.to, envelope.message);
    });
    if (batch.envelopes.empty()) return;
    nodes_.at(batch.to)->store->OnMessages(batch.from, std::move(batch.envelopes));
  }

  const std::vector<nokv::Region> regions_;
  const StoreOptions options_;
  const uint32_t cluster_version_;
  ManualClock clock_;
  Random random_{1};
  std::map<StoreId, std::unique_ptr<Node>> nodes_;
  std::deque<Batch> wire_;
  std::set<StoreId> isolated_;
  std::set<StoreId> frozen_;
  Loss loss_;
  std::function<bool(StoreId, StoreId, transport::Envelope&)> filter_;
  TestCopyCalls copies_{
      clock_,
      {.are_connected =
           [this](StoreId from, StoreId to) {
             return !isolated_.contains(from) && !isolated_.contains(to);
           },
       .find = [this](StoreId id) { return node(id).store.get(); },
       .run = [this](StoreId id,
                     auto task) { node(id).loop.Submit(Priority::kHigh, std::move(task)); }}};
  uint64_t next_timestamp_ = uint64_t{1'700'000'000'000} << 18;
  uint64_t last_command_ = 0;
  uint64_t conf_version_ = 1;
  std::map<StoreId, uint64_t> other_peers_;
};

// Makes one store lead regions 1 and 2, and returns it.
inline StoreId LeaderOfBoth(TestCluster& cluster) {
  const StoreId first = cluster.Leader(1);
  const StoreId second = cluster.Leader(2);
  if (first == second) return first;
  pd::v1::Order& order = *cluster.pd(second).store_reply.add_orders();
  order.set_region_id(2);
  order.mutable_epoch()->set_version(1);
  order.mutable_epoch()->set_conf_version(1);
  order.mutable_transfer_leader()->mutable_to()->set_id(20 + first);
  cluster.Pass(absl::Seconds(2));
  cluster.pd(second).store_reply.clear_orders();
  REQUIRE(cluster.Leader(2) == first);
  return first;
}

}  // namespace nokv::store
