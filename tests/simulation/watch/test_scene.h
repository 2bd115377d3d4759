// A simulated cluster that a test drives step by step. Regions 1, 2 and 3 have the keys "a", "k004"
// and "z", and begin with leaders on the stores 1, 2 and 3. Client 1 writes, and client 2 watches.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "tests/simulation/cluster/cluster_run.h"
#include "tests/simulation/cluster/cluster_simulation.h"
#include "tests/simulation/watch/history.h"

#include <catch2/catch.hpp>

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace nokv::simulation {

class Scene {
 public:
  using Timestamp = mvcc::Timestamp;
  using Mutations = std::vector<client::Mutation>;

  explicit Scene(const ClusterOptions& options = {}) : run_(Complete(options), {}) {
    history_.SearchOutcomes(cluster());
    run_.AwaitTransactions();
    for (uint64_t region = 1; region <= 3; ++region) Lead(region, region);
  }

  Cluster& cluster() { return run_.cluster(); }

  World& world() { return run_.world(); }

  void Pass(double seconds) { world().queue.RunFor(absl::Seconds(seconds)); }

  void Await(std::string_view what, const std::function<bool()>& holds) {
    const uint64_t deadline = world().queue.now_nanos() + 60'000'000'000;
    while (!holds()) {
      if (world().queue.now_nanos() > deadline) FAIL("waited in vain for " << what);
      Pass(0.001);
    }
  }

  Timestamp Now() {
    Timestamp now;
    clients_[0]->GetTimestamp(absl::Minutes(1), [&now](const auto& given) { now = *given; });
    Await("a timestamp", [&now] { return now.is_issued(); });
    return now;
  }

  static Mutations Puts(const std::vector<std::string>& keys, size_t value_bytes = 300) {
    Mutations writes;
    for (const auto& key : keys)
      writes.push_back({.key = key, .value = std::string(value_bytes, 'v')});
    return writes;
  }

  // The result becomes the commit timestamp.
  const Timestamp& BeginCommit(client::CommitRequest request) {
    Timestamp& commit = commits_.emplace_back();
    request.start = Now();
    history_.Commit(*clients_[0], std::move(request), [&commit](Timestamp at) { commit = at; });
    return commit;
  }

  Timestamp Commit(Mutations mutations) {
    const Timestamp& commit = BeginCommit({.mutations = std::move(mutations)});
    Await("a commit", [&commit] { return commit.is_issued(); });
    return commit;
  }

  // Watches all keys, unless the request has ranges.
  const Stream& Watch(client::WatchRequest request = {}) {
    if (request.ranges.empty()) request.ranges.emplace_back();
    request.with_previous = true;
    Stream& stream = history_.NewStream(request);
    Read(*watches_.emplace_back(clients_[1]->Watch(request)), stream);
    Await("a first batch", [&] { return !stream.batches.empty() || !stream.failure.ok(); });
    return stream;
  }

  void set_consumers_pause(bool pause) { consumers_pause_ = pause; }

  // Waits until the stream has reached the present or has failed. Then checks all streams.
  void CatchUp(const Stream& stream) {
    Await("progress",
          [&, now = Now()] { return stream.resolved() >= now || !stream.failure.ok(); });
    const std::string violation = world().oracle.violation() + history_.FindViolation();
    INFO(violation);
    REQUIRE(violation.empty());
  }

  // Repeats a call until PD accepts it.
  template <typename Request, typename Response>
  void AskPd(void (pd::PdClient::*call)(Request, pd::Done<Response>), Request request) {
    request.set_cluster_id(cluster().pd().cluster_id());
    Await(request.ShortDebugString(), [&] {
      std::optional<bool> is_ok;
      (clients_[0]->pd().*call)(request, [&is_ok](const auto& reply) { is_ok = reply.ok(); });
      Await("a reply of PD", [&is_ok] { return is_ok.has_value(); });
      return *is_ok;
    });
  }

  void Lead(RegionId region, StoreId store) {
    pd::v1::ChangeRegionRequest request;
    request.set_cluster_id(cluster().pd().cluster_id());
    request.set_region_id(region);
    request.set_transfer_leader_to_store_id(store);
    Await("a transfer", [&] {
      clients_[0]->pd().ChangeRegion(request, [](const auto&) {});
      Pass(0.5);
      return world().oracle.StoreOfLeader(region) == store;
    });
  }

  // Returns the new region. Store 1 must have a replica.
  RegionId Split(const std::string& key) {
    pd::v1::SetBorderRequest request;
    request.set_key(key);
    AskPd(&pd::PdClient::SetBorder, request);
    Await("a split", [this] { return Total(&store::Statistics::splits) == 3; });
    return ReportOf(1).peers.back().region.id;
  }

  // Loses everything between two hosts until the network is healed.
  void Separate(HostId a, HostId b) {
    world().network.Cut(a, b);
    world().network.Cut(b, a);
  }

  store::Report ReportOf(uint64_t store) {
    std::optional<store::Report> found;
    cluster().store(store).Inspect([&found](const store::Report& report) { found = report; });
    Pass(0.02);
    Await("a report", [&found] { return found.has_value(); });
    return *found;
  }

  uint64_t Total(uint64_t store::Statistics::*counter) {
    uint64_t total = 0;
    for (uint64_t i = 1; i <= cluster().stores(); ++i) total += ReportOf(i).statistics.*counter;
    return total;
  }

 private:
  ClusterOptions Complete(ClusterOptions options) {
    options.regions = 3;
    options.registers = 7;
    options.engine = DrawCluster(1).engine;
    options.engine.group_log_bytes_max = 256 << 10;
    options.engine.segment_bytes_max = 64 << 10;
    options.store.region_heartbeat_interval = absl::Seconds(1);
    options.workload.workers = 1;
    options.new_user = [this](const UserContext& context) {
      clients_.push_back(&context.client);
      return nullptr;  // The clients' hosts are never started.
    };
    return options;
  }

  void Read(client::WatchStream& watch, Stream& stream) {
    if (consumers_pause_) {
      return world().queue.After(kWorld, absl::Milliseconds(10), [&] { Read(watch, stream); });
    }
    watch.Next([this, &watch, &stream](absl::StatusOr<client::WatchBatch> batch) {
      stream.failure = batch.status();
      if (!batch.ok()) return;
      if (!stream.batches.emplace_back(*std::move(batch)).is_last) Read(watch, stream);
    });
  }

  WatchHistory history_;
  std::vector<client::Client*> clients_;
  ClusterRun run_;
  std::deque<Timestamp> commits_;
  std::vector<std::unique_ptr<client::WatchStream>> watches_;
  bool consumers_pause_ = false;
};

}  // namespace nokv::simulation
