#include "lib/net/grpc/name_cache.h"

#include <catch2/catch.hpp>

namespace nokv::net::name_cache_test {
namespace {

using Answer = absl::StatusOr<IpAddresses>;

// Each lookup hangs until the test answers it.
class Resolver {
 public:
  ~Resolver() {
    const std::weak_ptr<NameCache> weak = std::exchange(cache, nullptr);
    {
      MutexLock lock(mutex_);
      is_over_ = true;
      changed_.SignalAll();
    }
    while (!weak.expired()) SystemClock().SleepFor(absl::Milliseconds(1));
  }

  // The thread of a lookup owns the cache.
  int64_t running() const { return cache.use_count() - 1; }

  // Returns when a lookup that this call has begun hangs.
  Answer Find(const std::string& host) {
    Answer answer = cache->Find(host, absl::ZeroDuration());
    MutexLock lock(mutex_);
    while (begun_ < running() + std::ssize(answers_)) changed_.Wait(mutex_);
    return answer;
  }

  // Lookups are numbered from 1.
  void End(int lookup, Answer answer) {
    const int64_t before = running();
    {
      MutexLock lock(mutex_);
      answers_[lookup] = std::move(answer);
      changed_.SignalAll();
    }
    while (running() == before) SystemClock().SleepFor(absl::Milliseconds(1));
  }

  ManualClock clock;
  std::shared_ptr<NameCache> cache =
      std::make_shared<NameCache>([this](const std::string&) { return LookUp(); }, clock);

 private:
  Answer LookUp() {
    MutexLock lock(mutex_);
    const int number = ++begun_;
    changed_.SignalAll();
    while (!is_over_ && !answers_.contains(number)) changed_.Wait(mutex_);
    return answers_[number];
  }

  Mutex mutex_;
  CondVar changed_;
  int begun_ ABSL_GUARDED_BY(mutex_) = 0;
  bool is_over_ ABSL_GUARDED_BY(mutex_) = false;
  std::map<int, Answer> answers_ ABSL_GUARDED_BY(mutex_);
};

const IpAddresses kIps = {"127.0.0.2"};

TEST_CASE("names that hang in the resolver delay no other name", "[net][names]") {
  Resolver resolver;
  for (int i = 0; i < 70; ++i) CHECK(resolver.Find(fmt::format("dead-{}", i)).value().empty());
  CHECK(resolver.Find("alive").value().empty());
  resolver.End(71, kIps);
  CHECK(resolver.Find("alive").value() == kIps);
}

TEST_CASE("a name is found again while an older lookup of it hangs", "[net][names]") {
  Resolver resolver;
  CHECK(resolver.Find("pod").value().empty());
  resolver.clock.Advance(absl::Seconds(1));
  CHECK(resolver.Find("pod").value().empty());
  resolver.End(2, kIps);
  resolver.End(1, NotFoundError("outdated"));
  CHECK(resolver.Find("pod").value() == kIps);
}

TEST_CASE("the last addresses serve until a name server denies the name", "[net][names]") {
  Resolver resolver;
  CHECK(resolver.Find("pod").value().empty());
  resolver.End(1, kIps);
  resolver.clock.Advance(absl::Seconds(1));
  CHECK(resolver.Find("pod").value().empty());
  resolver.clock.Advance(absl::Seconds(1));
  CHECK(resolver.Find("pod").value() == kIps);
  resolver.End(2, UnavailableError("no answer"));
  CHECK(resolver.Find("pod").value() == kIps);
  resolver.End(3, NotFoundError("no such name"));
  CHECK(absl::IsNotFound(resolver.Find("pod").status()));
}

TEST_CASE("many attempts share few lookups, and IP addresses need none", "[net][names]") {
  Resolver resolver;
  CHECK(resolver.Find("127.0.0.2").value() == kIps);
  CHECK(resolver.running() == 0);
  for (int i = 0; i < 1'000; ++i) {
    resolver.Find("dead").IgnoreError();
    resolver.clock.Advance(absl::Milliseconds(10));
  }
  CHECK(resolver.running() >= 10);
  CHECK(resolver.running() <= 24);
}

}  // namespace
}  // namespace nokv::net::name_cache_test
