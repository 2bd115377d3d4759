#include "percolator/service/watch_hub.h"

#include "engine/base/random.h"
#include "percolator/mvcc/watch_fault.h"
#include "proto/txn.pb.h"

#include <catch2/catch.hpp>

#include <list>
#include <optional>

namespace nokv::txn {
namespace {

// Change number n has the key n. Three changes make a transaction, and two transactions share a
// commit timestamp.
constexpr uint64_t kChangesPerTimestamp = 6;

mvcc::Timestamp ResolvedBefore(uint64_t change) {
  return mvcc::Timestamp::FromParts(100 * (1 + change / kChangesPerTimestamp), 0);
}

// Checks that it gets each change once and in order.
struct CheckingSink final : WatchSink {
  absl::Status CheckCaller() override { return permission; }

  void Send(const std::vector<SharedPage>& pages) override {
    REQUIRE_FALSE(std::exchange(is_sending, true));
    std::string bytes;
    for (const SharedPage& page : pages)
      bytes.append(reinterpret_cast<const char*>(page->bytes.begin()), page->bytes.size());
    v1::WatchResponse response;
    REQUIRE(response.ParseFromString(bytes));
    bool has_more = false;
    for (const v1::CommittedChanges& part : response.transactions()) {
      REQUIRE_FALSE(std::exchange(has_more, part.has_more()));
      for (const v1::Change& change : part.changes()) REQUIRE(std::stoull(change.key()) == next++);
      REQUIRE(has_more == (next % 3 != 0));
    }
    REQUIRE(std::exchange(resolved_ts, response.resolved_ts()) <= response.resolved_ts());
    REQUIRE(resolved_ts <= ResolvedBefore(next).bits());
  }

  void End(const absl::Status& status) override { end = status; }

  void Cancel() override { end = absl::CancelledError(); }

  uint64_t next = 0;
  uint64_t resolved_ts = 0;
  bool reads = true;
  bool is_sending = false;
  absl::Status permission;
  std::optional<absl::Status> end;
};

struct HubWorld final : Clock {
  // Cuts its batches at random places.
  struct Stream final : client::WatchStream {
    Stream(HubWorld& owner, const client::WatchRequest& request)
        : world(owner), next((request.after.millis() / 100 - 1) * kChangesPerTimestamp) {
      world.streams.push_back(this);
      ++world.opened;
    }

    ~Stream() override { world.streams.remove(this); }

    void Next(client::Done<client::WatchBatch> done) override {
      REQUIRE(waiting == nullptr);
      waiting = std::move(done);
    }

    void Answer() {
      if (next < world.collected)
        return std::exchange(waiting, nullptr)(DataLossError("collected"));
      client::WatchBatch batch{.history_id = "h", .obstacle = world.obstacle};
      for (uint64_t left = world.random.Uniform(9); left > 0 && next < world.changes; --left) {
        if (batch.transactions.empty() || next % 3 == 0) {
          batch.transactions.push_back({.commit = ResolvedBefore(next + kChangesPerTimestamp),
                                        .start = mvcc::Timestamp(1 + next / 3)});
        }
        batch.transactions.back().changes.push_back(
            {.key = fmt::format("{:09}", next), .value = std::string(world.value_bytes, 'v')});
        batch.transactions.back().has_more = ++next % 3 != 0;
      }
      batch.resolved = ResolvedBefore(next);
      std::exchange(waiting, nullptr)(std::move(batch));
    }

    HubWorld& world;
    uint64_t next;
    client::Done<client::WatchBatch> waiting;
  };

  explicit HubWorld(uint64_t bytes_max = 1 << 30) : memory{.bytes_max = bytes_max} {}

  uint64_t WallMillis() override { return seconds * 1'000; }

  uint64_t MonotonicNanos() override { return seconds * 1'000'000'000; }

  void SleepFor(absl::Duration) override {}

  CheckingSink& Add(client::WatchRequest request = {}, uint64_t first_change = 0) {
    CheckingSink& sink = sinks.emplace_back();
    sink.next = first_change - first_change % kChangesPerTimestamp;
    request.after = ResolvedBefore(first_change);
    hub.Add(sink, std::move(request));
    return sink;
  }

  void RunSeconds(int count) {
    for (int step = 1; step <= count * 10; ++step) {
      for (Stream* const stream : streams) {
        if (stream->waiting != nullptr) stream->Answer();
      }
      for (CheckingSink& sink : sinks) {
        if (sink.reads && std::exchange(sink.is_sending, false)) hub.NoteSent(sink);
      }
      for (; !tasks.empty(); tasks.pop_front()) tasks.front()();
      if (step % 10 != 0) continue;
      ++seconds;
      hub.Tick();
    }
  }

  uint64_t changes = 0;
  uint64_t collected = 0;
  size_t value_bytes = 1;
  std::string obstacle;
  uint64_t seconds = 0;
  int opened = 0;
  Random random{7};
  std::list<Stream*> streams;
  std::deque<CheckingSink> sinks;
  std::deque<std::function<void()>> tasks;
  WatchMemory memory;
  WatchHub hub{{.open =
                    [this](const client::WatchRequest& request) {
                      return std::make_unique<Stream>(*this, request);
                    },
                .post = [this](std::function<void()> task) { tasks.push_back(std::move(task)); },
                .after = [this](absl::Duration,
                                std::function<void()> task) { tasks.push_back(std::move(task)); },
                .clock = *this,
                .memory = memory}};
};

TEST_CASE("consumers that come, pause and catch up get each change once, and end in one feed",
          "[watch]") {
  HubWorld world;
  world.value_bytes = GENERATE(size_t{1}, size_t{100'000});
  const int seconds = world.value_bytes == 1 ? 300 : 30;
  for (int second = 0; second < seconds; ++second) {
    world.changes += kChangesPerTimestamp * world.random.Uniform(6);
    if (second % 5 == 0) world.Add({}, world.random.Uniform(world.changes + 1));
    for (CheckingSink& sink : world.sinks) sink.reads ^= world.random.Uniform(6) == 0;
    world.RunSeconds(1);
  }
  for (CheckingSink& sink : world.sinks) sink.reads = true;
  world.RunSeconds(2 * seconds);
  CHECK(world.streams.size() == 1);
  for (CheckingSink& sink : world.sinks) {
    CHECK(sink.next == world.changes);
    world.hub.Remove(sink);
  }
  CHECK(world.streams.empty());
  CHECK(world.memory.bytes == 0);
}

TEST_CASE("different requests share no feed, and a hold keeps its own", "[watch]") {
  HubWorld world;
  world.Add({.hold = "index"}).reads = false;
  world.Add();
  world.Add({.is_keys_only = true});
  world.Add({.with_previous = true});
  world.Add({.until = mvcc::Timestamp::Max()});
  world.Add({.ranges = {{.start = "a", .end = "bc"}}});
  world.Add({.ranges = {{.start = "ab", .end = "c"}}});
  world.RunSeconds(10);
  CHECK(world.streams.size() == 7);
  CHECK(world.opened == 7);
}

TEST_CASE("a paused consumer whose history is collected gets an error, and others go on",
          "[watch]") {
  HubWorld world;
  CheckingSink& slow = world.Add();
  const CheckingSink& fast = world.Add();
  world.RunSeconds(1);
  slow.reads = false;
  world.changes = 60;
  world.RunSeconds(10);
  world.collected = 60;
  slow.reads = true;
  world.RunSeconds(1);
  CHECK(slow.end == DataLossError("collected"));
  CHECK(fast.next == 60);
  CHECK_FALSE(fast.end);
}

TEST_CASE("consumers that don't read are cancelled when memory is scarce", "[watch]") {
  HubWorld world(3 << 20);
  world.value_bytes = 50'000;
  world.changes = 60;
  for (int i = 0; i < 20; ++i) world.Add({.ranges = {{.start = std::to_string(i)}}}).reads = false;
  const CheckingSink& reader = world.Add();
  world.RunSeconds(20);
  CHECK_FALSE(world.memory.is_scarce());
  CHECK(reader.next == 60);
  CHECK_FALSE(reader.end);
}

TEST_CASE("large values in many feeds end some watches instead of filling the memory", "[watch]") {
  HubWorld world(1 << 20);
  world.value_bytes = 100'000;
  world.changes = 60;
  for (int i = 0; i < 50; ++i) world.Add({.ranges = {{.start = std::to_string(i)}}}).reads = false;
  world.RunSeconds(1);
  CHECK(world.memory.bytes < 3 << 20);
}

TEST_CASE("no change follows a revoked permission, unless that fault is injected", "[watch]") {
  const bool has_fault = GENERATE(true, false);
  mvcc::injected_watch_fault =
      has_fault ? mvcc::WatchFault::kPermissionCheckedOnce : mvcc::WatchFault::kNone;
  HubWorld world;
  CheckingSink& revoked = world.Add();
  const CheckingSink& other = world.Add();
  world.RunSeconds(1);
  revoked.permission = absl::PermissionDeniedError("revoked");
  world.changes = 6;
  world.RunSeconds(3);
  CHECK((revoked.next == 0 && revoked.end == revoked.permission) == !has_fault);
  CHECK(other.next == 6);
}

TEST_CASE("the statistics name the obstacle of a stuck watch", "[watch]") {
  HubWorld world;
  world.obstacle = "a lock";
  world.Add();
  world.RunSeconds(7);
  WatchStats stats;
  world.hub.AddStats(stats);
  CHECK(stats.watches == 1);
  CHECK(stats.lag_ms == 6'900);
  CHECK(stats.stuck_ms == 7'000);
  CHECK(stats.obstacle == "a lock");
}

}  // namespace
}  // namespace nokv::txn
