// A simulated cluster for tests of the client library and its users. It has PD, stores and a
// network, and runs on one thread in virtual time. Tests choose the faults.
//
// The stores share one TestData, as if replication were perfect. But each store checks for itself
// whether it has the region, leads it and knows the epoch.
//
// Thread-safety: none.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "pd/client/pd_client.h"
#include "percolator/client/routing/kv_network.h"
#include "percolator/client/routing/timer.h"
#include "percolator/client/testing/test_data.h"

#include <absl/time/time.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::client {

// Virtual time, and the queue of events.
class TestTime final : public Clock, public Timer, public Executor {
 public:
  uint64_t WallMillis() override { return kWallMillis + now_nanos_ / 1'000'000; }

  uint64_t MonotonicNanos() override { return now_nanos_; }

  void SleepFor(absl::Duration duration) override { RunFor(duration); }

  void After(absl::Duration delay, Timer::Task task) override {
    const auto nanos = static_cast<uint64_t>(absl::ToInt64Nanoseconds(delay));
    events_.emplace(now_nanos_ + nanos, std::move(task));
  }

  void Submit(Priority, Executor::Task task) override {
    events_.emplace(now_nanos_, std::move(task));
  }

  // Advances the time to the next event and runs it.
  bool HelpOnce() override {
    if (events_.empty()) return false;
    auto event = events_.extract(events_.begin());
    now_nanos_ = std::max(now_nanos_, event.key());
    event.mapped()();
    return true;
  }

  void RunFor(absl::Duration duration) {
    const uint64_t end = now_nanos_ + static_cast<uint64_t>(absl::ToInt64Nanoseconds(duration));
    while (!events_.empty() && events_.begin()->first <= end) HelpOnce();
    now_nanos_ = std::max(now_nanos_, end);
  }

  // Advances the time without running anything, like a long computation.
  void Pass(absl::Duration duration) {
    now_nanos_ += static_cast<uint64_t>(absl::ToInt64Nanoseconds(duration));
  }

  size_t waiting() const { return events_.size(); }

 private:
  static constexpr uint64_t kWallMillis = 1'700'000'000'000;

  uint64_t now_nanos_ = 1'000'000'000;
  std::multimap<uint64_t, std::function<void()>> events_;
};

class TestWorld final : public KvNetwork, public pd::PdClient {
 public:
  static constexpr uint64_t kClusterId = 77;

  // The fate of a command. With kLate, the command arrives after the client has timed out.
  enum class Fate { kArrives, kLost, kReplyLost, kUnknown, kLate };

  struct Region {
    meta::v1::Region meta;
    uint64_t leader_store = 0;  // 0: there is no leader.
  };

  // Makes regions 1, 2, ... between the borders. Each has peers on stores 1 to 3, with ID 100 *
  // region + store. Store (region - 1) % 3 + 1 leads.
  explicit TestWorld(const std::vector<std::string>& borders = {});

  void Call(const std::string& address, kv::v1::Command command, absl::Duration timeout,
            Done done) override;

  void Tso(pd::v1::TsoRequest request, pd::Done<pd::v1::TsoResponse> done) override;
  void GetRegionByKey(pd::v1::GetRegionByKeyRequest request,
                      pd::Done<pd::v1::GetRegionByKeyResponse> done) override;

  void StoreHeartbeat(pd::v1::StoreHeartbeatRequest,
                      pd::Done<pd::v1::StoreHeartbeatResponse>) override {}

  void RegionHeartbeat(pd::v1::RegionHeartbeatRequest,
                       pd::Done<pd::v1::RegionHeartbeatResponse>) override {}

  void ScanRegions(pd::v1::ScanRegionsRequest request,
                   pd::Done<pd::v1::ScanRegionsResponse> done) override;

  // Lists only the regions without a leader.
  void GetStatus(pd::v1::StatusRequest request, pd::Done<pd::v1::StatusResponse> done) override;

  void HoldGc(pd::v1::HoldGcRequest request, pd::Done<pd::v1::HoldGcResponse> done) override;

  void AllocId(pd::v1::AllocIdRequest, pd::Done<pd::v1::AllocIdResponse>) override {}

  // Splits the region at `key`, unless it is a border. The right part is a new region, led by the
  // same store.
  void Split(const std::string& key);

  // The region of `key` takes over the keys of its right neighbour, if it has one.
  void Merge(const std::string& key);

  // Replaces the leader of the region of `key` by a new peer on the store, unless the store has a
  // peer of the region. The store may be new.
  void Move(const std::string& key, uint64_t store_id);

  Region& RegionOf(std::string_view key);

  // Returns how many round trips to a store fit into the virtual time that `work` takes.
  uint64_t RoundTrips(const std::function<void()>& work) {
    const uint64_t before = time.MonotonicNanos();
    work();
    return (time.MonotonicNanos() - before) /
           static_cast<uint64_t>(absl::ToInt64Nanoseconds(2 * kLatency));
  }

  // A new timestamp, as PD gives it out.
  uint64_t NextTimestamp();

  static std::string AddressOf(uint64_t store_id) { return "store-" + std::to_string(store_id); }

  TestTime time;
  TestData data;
  std::vector<Region> regions;  // Ordered by key.

  // Called for each command that is sent.
  std::function<Fate(const std::string& address, const kv::v1::Command& command)> fate;
  // Called for each command that arrives at a store. If it returns an error, the store replies with
  // that error.
  std::function<std::optional<errors::v1::RegionError>(uint64_t store_id,
                                                       const kv::v1::Command& command)>
      refuse;
  std::map<uint64_t, bool> is_down;           // By store ID.
  std::map<std::string, uint64_t> listeners;  // Store IDs by address.
  bool is_pd_down = false;
  bool is_pd_silent = false;         // PD receives requests but does not reply.
  bool tells_epoch = true;           // EpochNotMatch contains the current regions.
  uint64_t cluster_id = kClusterId;  // The ID that PD reports.
  int64_t driver_ahead_ms = 0;       // How far PD's clock is ahead of all other clocks.
  std::optional<std::vector<Region>> stale_routes;  // If set, PD returns these routes.
  uint32_t rows_per_page = 1000;
  // If set, commands and replies of more than 4 KiB pass one after the other at this rate.
  uint64_t bytes_per_second = 0;

  std::map<std::string, uint64_t> gc_holds;  // Start timestamps, by name of the hold.
  uint64_t history_ts = 0;                   // See TsoResponse.
  uint64_t commit_marks_ts = 0;              // The same.
  uint64_t gc_limit_at_pd = 0;               // Older holds have no effect.

  int commands = 0;  // Number of commands sent.
  int tso_calls = 0;
  int route_calls = 0;  // GetRegionByKey and ScanRegions.
  int routes_sent = 0;
  uint64_t last_timestamp = 0;

 private:
  static constexpr absl::Duration kLatency = absl::Microseconds(500);
  static constexpr absl::Duration kLateness = absl::Milliseconds(200);

  absl::Duration TimeToCarry(size_t bytes);
  kv::v1::CommandResult Serve(uint64_t store_id, const kv::v1::Command& command);
  std::optional<errors::v1::RegionError> Check(uint64_t store_id, const kv::v1::Context& context,
                                               const kv::v1::Command& command);
  Region* FindRegion(uint64_t id);  // Null if it does not exist.
  // Returns the routes that PD knows, from the first region that ends after `start`.
  std::span<const Region> RoutesFrom(std::string_view start) const;
  void FillRoute(const Region& region, pd::v1::Route& route);
  uint64_t DriverMillis();

  uint64_t carried_nanos_ = 0;       // When the last large message arrives.
  std::vector<std::string> starts_;  // The first key of each region that was made, by ID - 1.
};

}  // namespace nokv::client
