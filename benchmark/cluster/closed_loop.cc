#include "benchmark/cluster/closed_loop.h"

#include "benchmark/cluster/shop.h"
#include "engine/base/mutex.h"
#include "engine/base/random.h"

#include <algorithm>
#include <atomic>
#include <thread>
#include <vector>

namespace nokv::bench {
namespace {

constexpr int kFillAttempts = 10;

constexpr uint64_t kTxnKeys = 3;

// Random bytes, which compress badly. Values are cut from them.
const std::string& Noise() {
  static const std::string* const noise = [] {
    auto* const bytes = new std::string(64 << 10, '\0');
    Random random(7);
    for (char& byte : *bytes) byte = static_cast<char>(random.Next());
    return bytes;
  }();
  return *noise;
}

// Counts the clients that are still running, and waits until there are none.
class WorkGroup {
 public:
  explicit WorkGroup(size_t count) : count_(count) {}

  void Leave() {
    MutexLock lock(mutex_);
    if (--count_ == 0) empty_.SignalAll();
  }

  void Await() {
    MutexLock lock(mutex_);
    while (count_ > 0) empty_.Wait(mutex_);
  }

 private:
  Mutex mutex_;
  CondVar empty_;
  size_t count_ ABSL_GUARDED_BY(mutex_);
};

class Filler {
 public:
  Filler(Target& target, const Records& records, const FillOptions& options)
      : target_(target), records_(records), group_(options.clients), options_(options) {}

  absl::Status Run() {
    for (size_t client = 0; client < options_.clients; ++client) Next(client);
    group_.Await();
    MutexLock lock(mutex_);
    return failure_;
  }

 private:
  void Next(size_t client) {
    const uint64_t record = next_.fetch_add(options_.batch_records);
    if (record >= records_.count || has_failed_) return group_.Leave();
    Put(client, record, 1);
  }

  void Put(size_t client, uint64_t first, int attempt) {
    Target::PutDone done = [this, client, first, attempt](const absl::Status& status) {
      if (status.ok()) return Next(client);
      if (attempt < kFillAttempts) return Put(client, first, attempt + 1);
      has_failed_ = true;
      {
        MutexLock lock(mutex_);
        failure_.Update(status);
      }
      group_.Leave();
    };
    const uint64_t end = std::min<uint64_t>(first + options_.batch_records, records_.count);
    Puts puts;
    for (uint64_t record = first; record < end; ++record) {
      puts.emplace_back(KeyOf(record), ValueOf(record, records_.value_bytes));
    }
    if (puts.size() == 1) {
      target_.Put(client, std::move(puts[0].first), std::move(puts[0].second), std::move(done));
    } else {
      target_.Transact(client, WriteOnly(std::move(puts)), std::move(done));
    }
  }

  Target& target_;
  const Records records_;
  WorkGroup group_;
  const FillOptions options_;
  std::atomic<uint64_t> next_{0};
  std::atomic<bool> has_failed_{false};
  Mutex mutex_;
  absl::Status failure_ ABSL_GUARDED_BY(mutex_);
};

class Runner {
 public:
  Runner(Target& target, Clock& clock, const Records& records, const Load& load)
      : target_(target), clock_(clock), records_(records), load_(load), group_(load.clients) {
    for (size_t i = 0; i < load.clients; ++i) randoms_.emplace_back(load.seed * 1'000'003 + i);
  }

  LoadResult Run(const std::function<void()>& mark) {
    for (size_t client = 0; client < load_.clients; ++client) Next(client);
    std::thread pacer;
    if (load_.rate > 0) pacer = std::thread([this] { Pace(); });
    clock_.SleepFor(load_.warmup);
    mark();
    const uint64_t begin = clock_.MonotonicNanos();
    is_measuring_ = true;
    SleepWhileMeasuring(begin);
    is_measuring_ = false;
    const uint64_t end = clock_.MonotonicNanos();
    mark();
    is_over_ = true;
    if (pacer.joinable()) pacer.join();
    group_.Await();
    MutexLock lock(mutex_);
    result_.conflicts = conflicts_;
    result_.seconds = static_cast<double>(end - begin) * 1e-9;
    return result_;
  }

  // Also those outside the measured time.
  uint64_t commits() const { return commits_; }

 private:
  void SleepWhileMeasuring(uint64_t begin) {
    constexpr absl::Duration kStep = absl::Milliseconds(10);
    while (load_.is_interrupted == nullptr || !*load_.is_interrupted) {
      const absl::Duration passed = absl::Nanoseconds(clock_.MonotonicNanos() - begin);
      if (passed >= load_.measured) return;
      clock_.SleepFor(std::min(kStep, load_.measured - passed));
    }
  }

  void Next(size_t client) {
    if (load_.rate > 0) {
      MutexLock lock(mutex_);
      free_clients_.push_back(client);
      is_client_free_.SignalOne();
    } else if (is_over_) {
      group_.Leave();
    } else {
      Begin(client, clock_.MonotonicNanos());
    }
  }

  size_t AwaitFreeClient() {
    MutexLock lock(mutex_);
    while (free_clients_.empty()) is_client_free_.Wait(mutex_);
    const size_t client = free_clients_.back();
    free_clients_.pop_back();
    return client;
  }

  // Begins operations at even intervals until the run is over. An operation's time counts from when
  // it was due, so that a slow target can't hide its delays by slowing the clients down.
  void Pace() {
    const uint64_t start = clock_.MonotonicNanos();
    for (double count = 0; !is_over_; ++count) {
      const uint64_t due = start + static_cast<uint64_t>(count * 1e9 / load_.rate);
      const uint64_t now = clock_.MonotonicNanos();
      if (due > now) clock_.SleepFor(absl::Nanoseconds(due - now));
      Begin(AwaitFreeClient(), due);
    }
    for (size_t i = 0; i < load_.clients; ++i) {
      AwaitFreeClient();
      group_.Leave();
    }
  }

  void Begin(size_t client, uint64_t begin) {
    const uint64_t record = randoms_[client].Uniform(records_.count);
    if (load_.operation == Operation::kTxnNear || load_.operation == Operation::kTxnFar) {
      Transact(client, Rewrite(record), begin);
    } else if (load_.operation == Operation::kOrders) {
      Transact(client, Shop(records_.count).NextSale(randoms_[client]), begin);
    } else if (load_.operation == Operation::kPut) {
      target_.Put(
          client, KeyOf(record), ValueOf(record, records_.value_bytes),
          [this, client, begin](const absl::Status& status) { End(client, begin, status); });
    } else {
      target_.Get(client, KeyOf(record),
                  [this, client, begin, record](const absl::StatusOr<std::string>& value) {
                    End(client, begin, Check(record, value));
                  });
    }
  }

  Transaction Rewrite(uint64_t record) const {
    const uint64_t step = load_.operation == Operation::kTxnNear ? 1 : records_.count / kTxnKeys;
    const auto nth = [this, record, step](uint64_t n) {
      return (record + n * step) % records_.count;
    };
    return {.reads = {KeyOf(nth(0)), KeyOf(nth(1))},
            .change = [this, nth](const std::vector<std::string>&) {
              Puts puts;
              for (uint64_t n = 0; n < kTxnKeys; ++n) {
                puts.emplace_back(KeyOf(nth(n)), ValueOf(nth(n), records_.value_bytes));
              }
              return puts;
            }};
  }

  void Transact(size_t client, const Transaction& work, uint64_t begin) {
    target_.Transact(client, work, [this, client, work, begin](const absl::Status& status) {
      if (status.ok()) ++commits_;
      if (!absl::IsAborted(status) || is_over_) return End(client, begin, status);
      if (is_measuring_) ++conflicts_;
      Transact(client, work, begin);
    });
  }

  absl::Status Check(uint64_t record, const absl::StatusOr<std::string>& value) const {
    RETURN_IF_ERROR(value.status());
    if (*value == ValueOf(record, records_.value_bytes)) return absl::OkStatus();
    return DataLossError("the value of {} is not the one that was written", KeyOf(record));
  }

  // Counts each operation that ends in the measured time, even if it began earlier. That is fair,
  // because about as many operations begin in the measured time and end after it.
  void End(size_t client, uint64_t begin, const absl::Status& status) {
    if (is_measuring_) {
      const uint64_t nanos = clock_.MonotonicNanos() - begin;
      MutexLock lock(mutex_);
      if (status.ok()) {
        ++result_.operations;
        result_.nanos.Add(nanos);
      } else if (++result_.failures == 1) {
        result_.first_failure = std::string(StdView(status.message()));
      }
    }
    Next(client);
  }

  Target& target_;
  Clock& clock_;
  const Records records_;
  const Load load_;
  WorkGroup group_;
  std::vector<Random> randoms_;  // One for each client.
  std::atomic<bool> is_measuring_{false};
  std::atomic<bool> is_over_{false};
  std::atomic<uint64_t> conflicts_{0};
  std::atomic<uint64_t> commits_{0};
  Mutex mutex_;
  LoadResult result_ ABSL_GUARDED_BY(mutex_);
  CondVar is_client_free_;
  std::vector<size_t> free_clients_ ABSL_GUARDED_BY(mutex_);  // Only with a rate.
};

}  // namespace

std::string KeyOf(uint64_t record) { return fmt::format("user{:020}", record); }

std::string ValueOf(uint64_t record, size_t bytes) {
  std::string value = KeyOf(record);
  const std::string& noise = Noise();
  size_t from = static_cast<size_t>(record * 8191 % noise.size());
  while (value.size() < bytes) {
    const size_t part = std::min(bytes - value.size(), noise.size() - from);
    value.append(noise, from, part);
    from = 0;
  }
  value.resize(bytes);
  return value;
}

absl::Status Fill(Target& target, const Records& records, const FillOptions& options) {
  return Filler(target, records, options).Run();
}

LoadResult Run(Target& target, Clock& clock, const Records& records, const Load& load,
               const std::function<void()>& mark) {
  Runner runner(target, clock, records, load);
  if (load.operation != Operation::kOrders) return runner.Run(mark);
  const Shop shop(records.count);
  const absl::StatusOr<uint64_t> before = shop.CountSales(target);
  LoadResult result = runner.Run(mark);
  const absl::StatusOr<uint64_t> after = shop.CountSales(target);
  absl::Status books = before.ok() ? after.status() : before.status();
  if (books.ok() && *after - *before != runner.commits()) {
    books = DataLossError("the books have {} of {} sales", *after - *before, runner.commits());
  }
  if (!books.ok() && ++result.failures == 1) result.first_failure = StdView(books.message());
  return result;
}

}  // namespace nokv::bench
