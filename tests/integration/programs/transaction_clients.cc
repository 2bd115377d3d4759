// Clients of a real cluster for transaction_clients_test.py and contention_test.py. They print
// their results as JSON.
//
//   transaction_clients PD increment KEY CLIENTS SECONDS  all add to one key, each in turn
//   transaction_clients PD die PREFIX KEYS                commits many keys and dies at the answer
//   transaction_clients PD count PREFIX                   how many keys one snapshot has
//   transaction_clients PD pairs CLIENTS SECONDS          each adds to two keys of its own; a byte
//                                                         on standard input: a store is dead
//   transaction_clients PD contend CLIENTS KEYS PICKS MS  each adds to PICKS of KEYS keys, which
//                                                         takes MS, until standard input ends
//   transaction_clients PD hold KEY                       keeps a turn until standard input ends
#include "engine/base/mutex.h"
#include "percolator/client/grpc/connection.h"
#include "tests/integration/programs/stop.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <set>
#include <string>
#include <string_view>
#include <thread>
#include <unistd.h>
#include <vector>

namespace nokv::client {
namespace {

void Increment(Connection& connection, const std::string& key, size_t clients, int seconds) {
  std::vector<uint64_t> commits(clients);
  std::atomic<uint64_t> runs{0};
  std::atomic<bool> is_over{false};
  std::vector<std::thread> threads;
  for (size_t i = 0; i < clients; ++i) {
    threads.emplace_back([&, i] {
      while (!is_over.load()) {
        const auto commit = connection.Run({}, [&](Transaction& transaction) {
          ++runs;
          const auto old = transaction.GetForUpdate(key);
          if (!old.ok()) return old.status();
          return transaction.Put(key, std::to_string(std::stoll(old->value_or("0")) + 1));
        });
        if (!commit.ok()) Stop("increment", commit.status());
        ++commits[i];
      }
    });
  }
  connection.client().clock().SleepFor(absl::Seconds(seconds));
  is_over.store(true);
  for (std::thread& thread : threads) thread.join();
  const auto value = connection.Begin().Get(key);
  if (!value.ok()) Stop("get", value.status());
  std::puts(fmt::format(R"({{"value": {}, "runs": {}, "commits": [{}]}})", value->value_or("0"),
                        runs.load(), fmt::join(commits, ", "))
                .c_str());
}

absl::Status AddToAll(Transaction& transaction, const std::vector<std::string>& keys) {
  ASSIGN_OR_RETURN(const auto values, transaction.BatchGet(keys));
  for (size_t i = 0; i < keys.size(); ++i) {
    RETURN_IF_ERROR(
        transaction.Put(keys[i], std::to_string(std::stoll(values[i].value_or("0")) + 1)));
  }
  return absl::OkStatus();
}

// Prints a line when each client has committed once, and the result at the end.
void Contend(Connection& connection, size_t clients, size_t choices, size_t picks,
             absl::Duration work) {
  std::vector<int> attempts_max(clients);
  std::atomic<uint64_t> added{0};
  std::atomic<size_t> served{0};
  std::atomic<bool> is_over{false};
  const auto contend = [&](size_t client) {
    while (!is_over.load()) {
      std::set<std::string> keys;
      while (keys.size() < picks)
        keys.insert(fmt::format("k{:02}", connection.client().RandomNumber() % choices));
      int attempts = 0;
      const auto commit =
          connection.Run({.timeout = absl::Minutes(2)}, [&](Transaction& transaction) {
            ++attempts;
            absl::Status status = AddToAll(transaction, {keys.begin(), keys.end()});
            connection.client().clock().SleepFor(work);
            return status;
          });
      if (!commit.ok()) Stop("contend", commit.status());
      added += picks;
      if (attempts_max[client] == 0 && ++served == clients) {
        std::puts("{}");
        std::fflush(stdout);
      }
      attempts_max[client] = std::max(attempts_max[client], attempts);
    }
  };
  std::vector<std::thread> threads;
  for (size_t i = 0; i < clients; ++i) threads.emplace_back(contend, i);
  std::getchar();
  is_over.store(true);
  for (std::thread& thread : threads) thread.join();
  std::puts(fmt::format(R"({{"added": {}, "attempts": [{}]}})", added.load(),
                        fmt::join(attempts_max, ", "))
                .c_str());
}

// Prints a line when it has the turn.
void Hold(Connection& connection, const std::string& key) {
  int losses = 0;
  const auto commit = connection.Run({}, [&](Transaction& transaction) {
    RETURN_IF_ERROR(AddToAll(transaction, {key}));
    if (losses++ < kLossesBeforeTurn) {
      return connection.Run({}, [&](Transaction& rival) { return rival.Put(key, "0"); }).status();
    }
    std::puts("{}");
    std::fflush(stdout);
    std::getchar();
    return absl::OkStatus();
  });
  if (!commit.ok()) Stop("hold", commit.status());
}

void Die(Connection& connection, const std::string& prefix, int keys) {
  CommitRequest request{.timeout = absl::Seconds(60)};
  for (int i = 0; i < keys; ++i) {
    // Over all regions: the keys begin with a to z.
    const char first = static_cast<char>('a' + i % 26);
    request.mutations.push_back({.key = fmt::format("{}{}{}", first, prefix, i), .value = "v"});
  }
  connection.client().GetTimestamp(absl::Seconds(10), [&](const auto& start) {
    if (!start.ok()) Stop("timestamp", start.status());
    request.start = *start;
    connection.client().Commit(std::move(request), [](const auto& outcome) {
      if (!outcome.ok()) Stop("commit", outcome.status());
      std::puts(
          fmt::format(R"({{"is_committed": {}}})", std::holds_alternative<Committed>(*outcome))
              .c_str());
      std::fflush(stdout);
      _exit(0);
    });
  });
  connection.client().clock().SleepFor(absl::Seconds(60));
}

void Count(Connection& connection, const std::string& prefix) {
  Clock& clock = connection.client().clock();
  const uint64_t begin_nanos = clock.MonotonicNanos();
  Transaction transaction = connection.Begin();
  RangeRequest request;
  int keys = 0;
  while (true) {
    const auto page = transaction.Scan(request);
    if (!page.ok()) Stop("scan", page.status());
    for (const RangePage::Row& row : page->rows) {
      keys += std::string_view(row.key).substr(1).starts_with(prefix);
    }
    if (!page->resume) break;
    request.start = *page->resume;
  }
  std::puts(fmt::format(R"({{"keys": {}, "ms": {}}})", keys,
                        (clock.MonotonicNanos() - begin_nanos) / 1'000'000)
                .c_str());
}

struct Death {
  uint64_t timestamp = 0;  // Later than all commit timestamps of the dead store.
  uint64_t nanos = 0;
};

// Half of the clients write to one region, whose leader sets the commit timestamp. If that
// timestamp is from before the leader's death and the answer comes long after, the leader had
// committed the transaction and its reply was lost.
class Pairs {
 public:
  explicit Pairs(Connection& connection) : connection_(connection) {}

  void Run(size_t clients, int seconds) {
    std::vector<std::thread> threads;
    for (size_t i = 0; i < clients; ++i) threads.emplace_back([this, i] { Add(i); });
    std::thread listener([this] {
      while (std::getchar() != EOF) NoteDeath();
    });
    connection_.client().clock().SleepFor(absl::Seconds(seconds));
    is_over_.store(true);
    for (std::thread& thread : threads) thread.join();
    listener.join();
    std::puts(fmt::format(R"({{"commits": {}, "lost_replies": {}, "unknown": {}, "wrong": {}}})",
                          commits_.load(), lost_replies_.load(), unknown_.load(), wrong_.load())
                  .c_str());
  }

 private:
  static constexpr uint64_t kLongAfter = 200'000'000;

  void NoteDeath() {
    connection_.client().GetTimestamp(absl::Seconds(10), [this](const auto& now) {
      if (!now.ok()) Stop("timestamp", now.status());
      MutexLock lock(mutex_);
      death_ = {now->bits(), connection_.client().clock().MonotonicNanos()};
    });
  }

  void Add(size_t client) {
    const bool is_near = client % 2 == 0;
    const std::string keys[] = {fmt::format("a pair {}", client),
                                fmt::format("{} pair {}", is_near ? 'b' : 'z', client)};
    Transaction reset = connection_.Begin();  // An earlier run may have used the keys.
    for (const std::string& key : keys) wrong_ += !reset.Put(key, "0").ok();
    if (const auto commit = reset.Commit(); !commit.ok()) Stop("reset", commit.status());
    uint64_t done = 0;
    while (!is_over_.load()) {
      Transaction transaction = connection_.Begin();
      const auto values = transaction.BatchGet({keys[0], keys[1]});
      if (!values.ok()) continue;
      for (size_t i = 0; i < 2; ++i) {
        wrong_ += (*values)[i].value_or("0") != std::to_string(done);  // Lost, or applied twice.
        if (!transaction.Put(keys[i], std::to_string(done + 1)).ok()) ++wrong_;
      }
      const absl::StatusOr<mvcc::Timestamp> commit = transaction.Commit();
      unknown_ += absl::IsUnknown(commit.status());
      if (!commit.ok()) continue;
      ++done;
      ++commits_;
      const uint64_t now_nanos = connection_.client().clock().MonotonicNanos();
      MutexLock lock(mutex_);
      lost_replies_ +=
          is_near && commit->bits() < death_.timestamp && now_nanos > death_.nanos + kLongAfter;
    }
  }

  Connection& connection_;
  std::atomic<bool> is_over_{false};
  std::atomic<uint64_t> commits_{0};
  std::atomic<uint64_t> lost_replies_{0};
  std::atomic<uint64_t> unknown_{0};
  std::atomic<uint64_t> wrong_{0};
  Mutex mutex_;
  Death death_ ABSL_GUARDED_BY(mutex_);
};

int Main(const std::vector<std::string>& words) {
  if (words.size() < 4) return 2;
  const auto connection = Connection::Open({.pd_address = words[1]});
  if (!connection.ok()) Stop("open", connection.status());
  if (words[2] == "increment" && words.size() == 6) {
    Increment(**connection, words[3], std::stoul(words[4]), std::stoi(words[5]));
  } else if (words[2] == "contend" && words.size() == 7) {
    Contend(**connection, std::stoul(words[3]), std::stoul(words[4]), std::stoul(words[5]),
            absl::Milliseconds(std::stoi(words[6])));
  } else if (words[2] == "hold" && words.size() == 4) {
    Hold(**connection, words[3]);
  } else if (words[2] == "die" && words.size() == 5) {
    Die(**connection, words[3], std::stoi(words[4]));
  } else if (words[2] == "count" && words.size() == 4) {
    Count(**connection, words[3]);
  } else if (words[2] == "pairs" && words.size() == 5) {
    Pairs(**connection).Run(std::stoul(words[3]), std::stoi(words[4]));
  } else {
    return 2;
  }
  return 0;
}

}  // namespace
}  // namespace nokv::client

int main(int argc, char** argv) { return nokv::client::Main({argv, argv + argc}); }
