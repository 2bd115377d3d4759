// Tests bursts of large writes on a slow cluster.
#include "percolator/client/cause.h"
#include "percolator/client/routing/admission_queue.h"
#include "percolator/client/testing/test_fixture.h"

namespace nokv::client::large_writes_test {
namespace {

constexpr absl::Duration kTimeout = absl::Seconds(2);

struct Burst : Wide {
  Burst() : Wide({.write_bytes_max = 400'000}) {
    All(Now());  // Loads the routes.
    world.bytes_per_second = 1'000'000;
  }

  // Begins 40 writes and 40 commits, which need 8 s together.
  void Begin(const std::string& prefix) {
    const std::string value(100'000, 'v');
    const auto done = [this](const auto& outcome) { ++(outcome.ok() ? successes : failures); };
    for (int i = 0; i < 40; ++i) {
      const std::string key = prefix + std::to_string(i);
      client.Write({.key = key, .value = value, .timeout = kTimeout}, done);
      CommitRequest request{.start = Now(), .timeout = kTimeout};
      request.mutations.push_back({.key = key + "c", .value = value});
      client.Commit(std::move(request), done);
    }
  }

  int successes = 0;
  int failures = 0;
};

TEST_CASE("large writes wait their turn beyond their timeout, and small ones pass", "[client]") {
  Burst f;
  f.Begin("a");
  CHECK(f.TimeOf([&] { f.Put("a", "small"); }) < absl::Milliseconds(10));
  f.world.time.RunFor(absl::Seconds(9));
  CHECK(f.successes == 80);
}

TEST_CASE("large writes to a dead cluster all fail at their timeout", "[client]") {
  Burst f;
  f.world.fate = [](const auto&, const auto&) { return TestWorld::Fate::kLost; };
  f.Begin("a");
  f.world.time.RunFor(kTimeout + absl::Milliseconds(100));
  CHECK(f.failures == 80);
}

TEST_CASE("large writes to a dead region neither stop others nor get time from them", "[client]") {
  Burst f;
  f.world.fate = [](const auto&, const kv::v1::Command& command) {
    const bool is_lost = command.prewrite().context().region_id() == 1;
    return is_lost ? TestWorld::Fate::kLost : TestWorld::Fate::kArrives;
  };
  f.Begin("a");
  f.Begin("z");
  f.world.time.RunFor(kTimeout + absl::Milliseconds(100));
  CHECK(f.failures == 80);
  f.world.time.RunFor(absl::Seconds(9));
  CHECK(f.successes == 80);
}

TEST_CASE("huge writes that are merely slow let no further ones in", "[client]") {
  Burst f;
  AdmissionQueue queue(f.world.time, kWriteBytesInFlight);
  const auto enter = [&queue](uint64_t region) {
    return queue.TryEnter({.region = region, .weight = kWriteBytesInFlight / 2});
  };
  REQUIRE((enter(1) && enter(2)));
  f.world.time.RunFor(absl::Milliseconds(1'500));
  CHECK_FALSE(enter(3));
  f.world.time.RunFor(absl::Milliseconds(600));
  CHECK(enter(3));
}

TEST_CASE("a read fails if its value exceeds the limit", "[client]") {
  Fixture f;
  f.Put("k", "value");
  CHECK(f.blocking.Get({.key = "k", .bytes_max = 6}).ok());
  CHECK(CauseOf(f.blocking.Get({.key = "k", .bytes_max = 5}).status()) == Cause::kTooLarge);
}

}  // namespace
}  // namespace nokv::client::large_writes_test
