// Tests the client with several threads: concurrent callbacks, callers on other threads, and
// destruction while calls are in flight.
#include "pd/client/pd_client.h"
#include "percolator/client/blocking_client.h"
#include "percolator/client/client.h"
#include "percolator/client/routing/kv_network.h"
#include "percolator/client/routing/timer.h"
#include "percolator/client/transaction.h"

#include <catch2/catch.hpp>

#include <atomic>
#include <map>
#include <thread>
#include <vector>

namespace nokv::client {
namespace {

// A cluster with one region. It executes concurrent adds correctly, and replies on a thread pool.
class ThreadedCluster final : public KvNetwork, public pd::PdClient, public Timer {
 public:
  explicit ThreadedCluster(int threads) : executor_(NewThreadPool(threads)) {}

  Executor& executor() { return *executor_; }

  // Replies to writes, but never to reads.
  void Call(const std::string&, kv::v1::Command command, absl::Duration, Done done) override {
    if (command.has_get()) {
      ++reads;
      return;
    }
    executor_->Submit(Priority::kHigh, [=, this] {
      kv::v1::CommandResult result;
      MutexLock lock(mutex_);
      // Refuses every seventh write as stale, so that calls wait and retry.
      if (++calls_ % 7 == 0) {
        result.mutable_prewrite()->mutable_region_error()->mutable_stale_command();
      } else {
        int64_t& sum = sums_[command.prewrite().mutations(0).key()];
        sum += command.prewrite().mutations(0).delta();
        result.mutable_prewrite()->mutable_done()->set_one_phase_commit_ts(1);
        result.mutable_prewrite()->mutable_done()->add_sums(sum);
      }
      executor_->Submit(Priority::kHigh, [=] { done(result); });
    });
  }

  void Tso(pd::v1::TsoRequest request, pd::Done<pd::v1::TsoResponse> done) override {
    executor_->Submit(Priority::kHigh, [=, this] {
      pd::v1::TsoResponse response;
      response.set_count(request.count());
      response.set_first_timestamp(next_timestamp_.fetch_add(request.count()));
      done(response);
    });
  }

  void GetRegionByKey(pd::v1::GetRegionByKeyRequest,
                      pd::Done<pd::v1::GetRegionByKeyResponse> done) override {
    executor_->Submit(Priority::kHigh, [=] {
      pd::v1::GetRegionByKeyResponse response;
      response.set_cluster_id(1);
      meta::v1::Region& region = *response.mutable_route()->mutable_region();
      region.set_id(1);
      region.mutable_epoch()->set_version(1);
      meta::v1::Peer& peer = *region.add_peers();
      peer.set_id(11);
      peer.set_store_id(1);
      peer.set_role(meta::v1::PEER_ROLE_VOTER);
      meta::v1::Store& store = *response.mutable_route()->add_stores();
      store.set_id(1);
      store.set_address("store");
      done(response);
    });
  }

  void StoreHeartbeat(pd::v1::StoreHeartbeatRequest,
                      pd::Done<pd::v1::StoreHeartbeatResponse>) override {}

  void RegionHeartbeat(pd::v1::RegionHeartbeatRequest,
                       pd::Done<pd::v1::RegionHeartbeatResponse>) override {}

  void ScanRegions(pd::v1::ScanRegionsRequest, pd::Done<pd::v1::ScanRegionsResponse>) override {}

  void AllocId(pd::v1::AllocIdRequest, pd::Done<pd::v1::AllocIdResponse>) override {}

  std::atomic<int> reads{0};

  // Runs tasks with a short delay immediately. Drops tasks with a longer delay, because the
  // periodic sweeps of PdQueue would never end.
  void After(absl::Duration delay, Task task) override {
    if (delay < absl::Milliseconds(50)) executor_->Submit(Priority::kLow, std::move(task));
  }

 private:
  Mutex mutex_;
  std::map<std::string, int64_t> sums_;
  int calls_ = 0;
  std::atomic<uint64_t> next_timestamp_{100};
  std::unique_ptr<Executor> executor_;  // Ends first, because its tasks use the other members.
};

Dependencies DependenciesOf(ThreadedCluster& cluster) {
  return {.network = cluster,
          .pd = cluster,
          .timer = cluster,
          .clock = SystemClock(),
          .executor = cluster.executor()};
}

TEST_CASE("many threads add, and every add counts once", "[client]") {
  ThreadedCluster cluster(3);
  Client client(DependenciesOf(cluster), {});
  constexpr int kThreads = 4;
  constexpr int kAdds = 300;
  std::atomic<int> failures{0};
  std::vector<std::thread> threads;
  for (int i = 0; i < kThreads; ++i) {
    threads.emplace_back([&] {
      BlockingClient blocking(client, cluster.executor());
      for (int j = 0; j < kAdds; ++j) {
        if (!blocking.Add({.key = "n", .delta = 1}).ok()) ++failures;
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  REQUIRE(failures.load() == 0);
  const auto sum = BlockingClient(client, cluster.executor()).Add({.key = "n", .delta = 0});
  REQUIRE(std::get<Sum>(*sum).value == kThreads * kAdds);
}

TEST_CASE("a call that gets no answer ends when another thread rolls back", "[client][txn]") {
  ThreadedCluster cluster(2);
  Client client(DependenciesOf(cluster), {});
  Transaction transaction(client, cluster.executor());
  absl::Status rolled_back;  // Catch2 allows assertions on one thread at a time.
  std::atomic<bool> has_ended{false};
  std::thread other([&] {
    while (cluster.reads.load() == 0 && !has_ended.load()) std::this_thread::yield();
    rolled_back = transaction.Rollback();
  });
  const absl::Status read = transaction.Get("k").status();
  has_ended.store(true);
  other.join();
  REQUIRE(absl::IsCancelled(read));
  REQUIRE(rolled_back.ok());
  REQUIRE(absl::IsFailedPrecondition(transaction.Get("k").status()));
}

TEST_CASE("a client may end while its callbacks come from everywhere", "[client]") {
  constexpr size_t kAdds = 20;
  std::vector<std::atomic<int>> answers(100 * kAdds);  // Of each add.
  std::atomic<size_t> total{0};
  {
    ThreadedCluster cluster(3);  // When it ends, no callback is running any more.
    for (size_t first = 0; first < answers.size(); first += kAdds) {
      // Each client ends after another number of answers: at least 0 to 9.
      const size_t enough = total.load() + first / kAdds % 10;
      Client client(DependenciesOf(cluster), {});
      for (size_t i = first; i < first + kAdds; ++i) {
        client.Add({.key = "n", .delta = 1}, [&total, &answer = answers[i]](const auto&) {
          ++answer;
          ++total;
        });
      }
      while (total.load() < enough) std::this_thread::yield();
    }
  }
  for (const std::atomic<int>& count : answers) REQUIRE(count.load() <= 1);
}

}  // namespace
}  // namespace nokv::client
