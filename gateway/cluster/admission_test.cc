// Tests bursts of large commands on a slow cluster.
#include "gateway/backend/format_record.h"
#include "gateway/cluster/test_fixture.h"

namespace nokv::cluster::admission_test {
namespace {

constexpr uint64_t kClients = 100;

// The cluster needs more than two timeouts for a value of each client.
struct Slow : Fixture {
  Slow() : Fixture({.read_bytes_max = 64 << 20}) {
    backend.set_format_max(backend::kNewestFormat);
    REQUIRE((*this)({"SET", "small", "1"}) == kOk);
    world.bytes_per_second = 10'000'000;
  }

  // Returns the number of clients whose replies begin with `start`.
  uint64_t RunAndCount(std::string_view start) {
    Run();
    uint64_t count = 0;
    for (uint64_t id = 1; id <= kClients; ++id) count += TakeReplies(id).starts_with(start) ? 1 : 0;
    return count;
  }
};

TEST_CASE("a burst of large values is written and read in turn", "[cluster]") {
  const std::string value(GENERATE(500'000u, 700'000u), 'v');  // Whole, and in pieces.
  const uint64_t keys = GENERATE(as<uint64_t>(), 1u, 100u);
  CAPTURE(value.size(), keys);
  Slow f;
  for (uint64_t id = 1; id <= kClients; ++id) f.Add(id, {"SET", std::to_string(id % keys), value});
  CHECK(f.RunAndCount(kOk) == kClients);
  for (uint64_t id = 1; id <= kClients; ++id) f.Add(id, {"GET", std::to_string(id % keys)});
  size_t held_bytes = 0;
  f.world.fate = [&](const auto&, const auto&) {
    held_bytes = std::max(held_bytes, f.backend.held_bytes());
    return Fate::kArrives;
  };
  CHECK(f.RunAndCount(Bulk(value)) == kClients);
  CHECK(held_bytes < size_t{16} << 20);
}

TEST_CASE("pipelines and blocks for large collections take turns", "[cluster]") {
  const std::string element(100'000, 'e');
  Slow f;
  for (uint64_t id = 1; id <= kClients; ++id) {
    f.Add(id, {"MULTI"});
    for (int i = 0; i < 5; ++i) f.Add(id, {"RPUSH", std::to_string(id), element});
  }
  CHECK(f.RunAndCount(kOk) == kClients);
  for (uint64_t id = 1; id <= kClients; ++id) f.Add(id, {"EXEC"});
  CHECK(f.RunAndCount("*5\r\n") == kClients);
  std::string expected;
  for (int i = 0; i < 5; ++i) {
    expected += Bulk(element);
    for (uint64_t id = 1; id <= kClients; ++id) f.Add(id, {"LPOP", std::to_string(id)});
  }
  CHECK(f.RunAndCount(expected) == kClients);
}

TEST_CASE("clients that have gone don't prolong an overload", "[cluster]") {
  Slow f;
  const std::string value(500'000, 'v');
  for (uint64_t id = 1; id <= kClients; ++id) {
    f.Add(id, {"SET", std::to_string(id), value});
    f.sessions[id].has_closed = true;
  }
  const uint64_t before_nanos = f.world.time.MonotonicNanos();
  CHECK(f.RunAndCount(kOk) > 0);
  CHECK(f.world.time.MonotonicNanos() - before_nanos < 3'000'000'000);
}

TEST_CASE("a burst at a dead cluster fails within one timeout", "[cluster]") {
  Slow f;
  f.world.fate = [](const auto&, const auto&) { return Fate::kLost; };
  const std::string value(500'000, 'v');
  for (uint64_t id = 1; id <= kClients; ++id) f.Add(id, {"SET", std::to_string(id), value});
  const uint64_t before_nanos = f.world.time.MonotonicNanos();
  CHECK(f.RunAndCount("-") == kClients);
  CHECK(f.world.time.MonotonicNanos() - before_nanos < 2'500'000'000);
}

}  // namespace
}  // namespace nokv::cluster::admission_test
