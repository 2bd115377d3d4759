#include "benchmark/cluster/closed_loop.h"

#include "benchmark/cluster/shop.h"
#include "engine/base/executor.h"
#include "engine/base/mutex.h"

#include <catch2/catch.hpp>

#include <map>

namespace nokv::bench {
namespace {

// Stores values in memory. Fails or returns wrong values if a test asks for it.
class FakeTarget final : public Target {
 public:
  void Put(size_t /*client*/, std::string key, std::string value, PutDone done) override {
    executor_->Submit(Priority::kHigh, [this, key = std::move(key), value = std::move(value),
                                        done = std::move(done)] {
      if (is_away) return done(absl::UnavailableError("away"));
      {
        MutexLock lock(mutex_);
        values_[key] = value;
      }
      done(absl::OkStatus());
    });
  }

  void Transact(size_t /*client*/, const Transaction& work, PutDone done) override {
    MutexLock lock(mutex_);
    std::vector<std::string> read(work.reads.size());
    for (size_t i = 0; i < read.size() && !is_lying; ++i) read[i] = values_[work.reads[i]];
    for (const auto& [key, value] : work.change(read)) values_[key] = value;
    executor_->Submit(Priority::kHigh, [this, done = std::move(done)] {
      done(is_away ? absl::UnavailableError("away") : absl::OkStatus());
    });
  }

  void Get(size_t /*client*/, std::string key, GetDone done) override {
    executor_->Submit(Priority::kHigh, [this, key = std::move(key), done = std::move(done)] {
      SystemClock().SleepFor(delay);
      std::string value;
      {
        MutexLock lock(mutex_);
        const auto found = values_.find(key);
        value = found == values_.end() ? "" : found->second;
      }
      if (is_lying && value.size() > 30) value[30] ^= 1;
      value.empty() ? done(absl::NotFoundError("no such key")) : done(value);
    });
  }

  size_t size() {
    MutexLock lock(mutex_);
    return values_.size();
  }

  bool is_away = false;
  bool is_lying = false;
  absl::Duration delay;  // Of each get.

 private:
  Mutex mutex_;
  std::map<std::string, std::string> values_ ABSL_GUARDED_BY(mutex_);
  const std::unique_ptr<Executor> executor_ = NewThreadPool(2);
};

constexpr Records kRecords = {.count = 50, .value_bytes = 100};

LoadResult RunShortly(FakeTarget& target, bool is_put) {
  int marks = 0;
  LoadResult result = Run(target, SystemClock(), kRecords,
                          {.operation = is_put ? Operation::kPut : Operation::kGet,
                           .clients = 3,
                           .warmup = absl::Milliseconds(1),
                           .measured = absl::Milliseconds(50)},
                          [&marks] { ++marks; });
  REQUIRE(marks == 2);
  REQUIRE(result.seconds > 0.04);
  return result;
}

TEST_CASE("a value is of its record, and of the size that was asked for", "[bench]") {
  REQUIRE(ValueOf(1, 1000).size() == 1000);
  REQUIRE(ValueOf(1, 200'000).size() == 200'000);
  REQUIRE(ValueOf(1, 1000) != ValueOf(2, 1000));
  REQUIRE(ValueOf(1, 3).size() == 3);
}

TEST_CASE("every record is filled in, and then read as it is", "[bench]") {
  FakeTarget target;
  REQUIRE(Fill(target, kRecords, {.clients = 7}).ok());
  REQUIRE(target.size() == 50);
  for (const bool is_put : {true, false}) {
    const LoadResult result = RunShortly(target, is_put);
    REQUIRE(result.operations > 0);
    REQUIRE(result.nanos.count() == result.operations);
    REQUIRE(result.failures == 0);
  }
}

TEST_CASE("with a rate, operations begin at even intervals, and their waiting counts", "[bench]") {
  FakeTarget target;
  REQUIRE(Fill(target, kRecords, {.clients = 7}).ok());
  Load load{.clients = 2, .warmup = {}, .measured = absl::Milliseconds(200), .rate = 100};
  const LoadResult result = Run(target, SystemClock(), kRecords, load, [] {});
  REQUIRE(result.operations >= 1);
  REQUIRE(result.operations <= 21);

  target.delay = absl::Milliseconds(40);  // Two clients manage 50 a second.
  const LoadResult late = Run(target, SystemClock(), kRecords, load, [] {});
  REQUIRE(late.nanos.max() > 60'000'000);
}

TEST_CASE("an interrupt ends the measured time early", "[bench]") {
  FakeTarget target;
  REQUIRE(Fill(target, kRecords, {.clients = 7}).ok());
  const std::atomic<bool> is_interrupted{true};
  const Load load{.warmup = {}, .measured = absl::Hours(1), .is_interrupted = &is_interrupted};
  REQUIRE(Run(target, SystemClock(), kRecords, load, [] {}).seconds < 60);
}

TEST_CASE("a fill in batches writes every record, and no other", "[bench]") {
  FakeTarget target;
  REQUIRE(Fill(target, kRecords, {.clients = 3, .batch_records = 8}).ok());
  REQUIRE(target.size() == 50);
  REQUIRE(RunShortly(target, false).failures == 0);
}

TEST_CASE("a target that is away, or lies, is found out", "[bench]") {
  FakeTarget target;
  REQUIRE(Fill(target, kRecords, {.clients = 7}).ok());
  target.is_lying = true;
  REQUIRE(RunShortly(target, false).operations == 0);
  REQUIRE_FALSE(RunShortly(target, false).first_failure.empty());
  target.is_away = true;
  REQUIRE(absl::IsUnavailable(Fill(target, kRecords, {.clients = 7})));
}

TEST_CASE("the books of the shop show lost updates", "[bench]") {
  FakeTarget target;
  target.is_lying = GENERATE(false, true);
  const Shop shop(100);
  Random random(1);
  for (int i = 0; i < 200; ++i) target.Transact(0, shop.NextSale(random), [](const auto&) {});
  CHECK((shop.CountSales(target).value_or(0) == 200) == !target.is_lying);
}

}  // namespace
}  // namespace nokv::bench
