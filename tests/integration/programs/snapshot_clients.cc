// Clients for tests/integration/cluster/cluster_gc_test.py. They read what garbage collection must
// keep, and write what it should delete. They print their results as JSON.
//
//   snapshot_clients PD history SECONDS LAG_MS    writes, and reads at timestamps of the past
//   snapshot_clients PD overwrite KEYS TIMES      writes the same keys, of 1,000 bytes, again
#include "engine/base/mutex.h"
#include "engine/base/random.h"
#include "percolator/client/blocking_client.h"
#include "percolator/client/cause.h"
#include "percolator/client/grpc/connection.h"
#include "tests/integration/programs/stop.h"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

namespace nokv::client {
namespace {

constexpr size_t kReaders = 4;
constexpr uint64_t kLagsBack = 8;  // Regions learn a limit a little later than it is due.
const std::vector<std::string> kKeys = {"a", "h", "k", "q", "z"};  // In several regions.

// One writer sets all keys to the same number, again and again. So readers know the right value at
// every timestamp.
class History {
 public:
  History(Connection& connection, uint64_t lag_ms) : connection_(connection), lag_ms_(lag_ms) {}

  void Run(int seconds) {
    Write();
    std::vector<std::thread> threads;
    threads.emplace_back([this] {
      while (!is_over_.load()) Write();
    });
    for (size_t i = 0; i < kReaders; ++i) {
      threads.emplace_back([this, i] {
        Random random(i);
        while (!is_over_.load()) Read(random);
      });
    }
    connection_.client().clock().SleepFor(absl::Seconds(seconds));
    is_over_.store(true);
    for (std::thread& thread : threads) thread.join();
    std::puts(fmt::format(R"({{"writes": {}, "right": {}, "wrong": {}, "too_old": {}, )"
                          R"("refused_above_limit": {}, "oldest_served_ms": {}}})",
                          next_, right_.load(), wrong_.load(), too_old_.load(),
                          refused_above_limit_.load(), oldest_served_ms_.load())
                  .c_str());
  }

 private:
  void Write() {
    const std::string number = std::to_string(next_);
    const auto commit = connection_.Run({}, [&](Transaction& transaction) {
      for (const std::string& key : kKeys) {
        const absl::Status status = transaction.Put(key, number);
        if (!status.ok()) return status;
      }
      return absl::OkStatus();
    });
    if (!commit.ok()) Stop("write", commit.status());
    ++next_;
    MutexLock lock(mutex_);
    commits_[commit->bits()] = number;
  }

  // Picks a timestamp after the first known commit. Returns it with the value of all keys then.
  std::pair<mvcc::Timestamp, std::string> PickPast(Random& random) {
    MutexLock lock(mutex_);
    const uint64_t last = commits_.rbegin()->first;
    const uint64_t back = mvcc::Timestamp::FromParts(kLagsBack * lag_ms_, 0).bits();
    const uint64_t first = std::max(commits_.begin()->first, last - std::min(last, back));
    const uint64_t at = first + random.Uniform(last - first + 1);
    return {mvcc::Timestamp(at), std::prev(commits_.upper_bound(at))->second};
  }

  void Read(Random& random) {
    const auto [at, expected] = PickPast(random);
    // Reads without a Transaction, which would hold back garbage collection.
    BlockingClient client(connection_.client(), connection_.executor());
    const auto values = client.BatchGet({.keys = kKeys, .at = at, .timeout = absl::Seconds(60)});
    const uint64_t now_ms = connection_.client().DriverMillis(absl::Seconds(60)).value_or(0);
    const uint64_t age_ms = now_ms - std::min(now_ms, at.millis());
    if (values.ok()) {
      const auto is_expected = [&wanted = expected](const auto& value) {
        return value.has_value() && value->bytes == wanted;
      };
      const bool is_right = std::all_of(values->begin(), values->end(), is_expected);
      ++(is_right ? right_ : wrong_);
      oldest_served_ms_ = std::max(oldest_served_ms_.load(), age_ms);
    } else if (CauseOf(values.status()) == Cause::kSnapshotTooOld) {
      ++too_old_;
      // The client's estimate of PD's time may be a little behind.
      if (age_ms + 500 < lag_ms_) ++refused_above_limit_;
    } else {
      Stop("read", values.status());
    }
  }

  Connection& connection_;
  const uint64_t lag_ms_;
  uint64_t next_ = 0;  // The writer's next number.
  std::atomic<bool> is_over_{false};
  std::atomic<uint64_t> right_{0}, wrong_{0}, too_old_{0}, refused_above_limit_{0};
  std::atomic<uint64_t> oldest_served_ms_{0};

  Mutex mutex_;
  std::map<uint64_t, std::string> commits_ ABSL_GUARDED_BY(mutex_);
};

// Many writes at a time, each of one key.
class Overwrite {
 public:
  Overwrite(Client& client, uint64_t keys, uint64_t times) : client_(client), keys_(keys) {
    left_ = keys * times;
  }

  void Run() {
    constexpr int kAtOnce = 512;
    for (int i = 0; i < kAtOnce; ++i) WriteNext();
    MutexLock lock(mutex_);
    while (done_ < kAtOnce) is_done_.Wait(mutex_);
    std::puts(fmt::format(R"({{"live_bytes": {}}})", keys_ * kValueBytes).c_str());
  }

 private:
  static constexpr size_t kValueBytes = 1'000;

  void WriteNext() {
    uint64_t number = 0;
    {
      MutexLock lock(mutex_);
      if (left_ == 0) {
        ++done_;
        is_done_.SignalAll();
        return;
      }
      number = --left_;
    }
    // Random bytes do not compress.
    Random random(number);
    std::string value(kValueBytes, '\0');
    for (char& byte : value) byte = static_cast<char>(random.Uniform(256));
    const uint64_t key = number % keys_;
    client_.Write({.key = fmt::format("{}{}", static_cast<char>('a' + key % 26), key),
                   .value = std::move(value),
                   .timeout = absl::Seconds(60)},
                  [this](const absl::StatusOr<WriteOutcome>& outcome) {
                    if (!outcome.ok()) Stop("overwrite", outcome.status());
                    WriteNext();
                  });
  }

  Client& client_;
  const uint64_t keys_;

  Mutex mutex_;
  CondVar is_done_;
  uint64_t left_ ABSL_GUARDED_BY(mutex_) = 0;
  int done_ ABSL_GUARDED_BY(mutex_) = 0;
};

int Main(const std::vector<std::string>& words) {
  if (words.size() != 5) return 2;
  const auto connection = Connection::Open({.pd_address = words[1]});
  if (!connection.ok()) Stop("open", connection.status());
  if (words[2] == "history") {
    History(**connection, std::stoul(words[4])).Run(std::stoi(words[3]));
  } else if (words[2] == "overwrite") {
    Overwrite((*connection)->client(), std::stoul(words[3]), std::stoul(words[4])).Run();
  } else {
    return 2;
  }
  return 0;
}

}  // namespace
}  // namespace nokv::client

int main(int argc, char** argv) { return nokv::client::Main({argv, argv + argc}); }
