#include "gateway/backend/key_encoding.h"
#include "gateway/cluster/test_fixture.h"
#include "gateway/server/test_exported_values.h"

#include <catch2/catch.hpp>

namespace nokv::cluster::snapshot_test {
namespace {

struct Exporting : Fixture {
  Exporting() { backend.set_format_max(backend::kNewestFormat); }

  std::shared_ptr<backend::Snapshot> Open() { return backend.OpenSnapshot(is_cancelled).value(); }

  std::atomic<bool> is_cancelled = false;
};

TEST_CASE_METHOD(Exporting, "a snapshot outlasts writes, splits and elections", "[rdb]") {
  const server::ExportedValues values([&](const Words& words) { return (*this)(words); });
  std::shared_ptr<backend::Snapshot> snapshot = Open();
  (*this)({"FLUSHALL"});
  world.time.RunFor(absl::Minutes(5));
  CHECK(world.gc_holds.size() == 1);
  for (uint64_t i = 1; i < 8; ++i) world.Split(backend::PlaceStart(0, backend::kPlaces / 8 * i));
  TestWorld::Region& region = world.RegionOf(backend::EncodeObjectKey(0, "hash5000"));
  region.leader_store = 0;
  world.time.After(absl::Seconds(20), [&region] { region.leader_store = 2; });
  values.Check(server::ExportOf(*snapshot));
  snapshot.reset();
  world.time.RunFor(absl::Minutes(5));
  CHECK(world.gc_holds.empty());
}

TEST_CASE_METHOD(Exporting, "an export needs no round trip for each key", "[rdb]") {
  for (int i = 0; i < 320; ++i) {
    Add(1, {"SET", "string" + std::to_string(i), "value"});
    Add(1, {"HSET", "large" + std::to_string(i), "field", std::string(5000, 'v')});
    Add(1, {"XADD", "stream" + std::to_string(i), "1", "field", std::string(5000, 'v')});
  }
  Run();
  const std::shared_ptr<backend::Snapshot> snapshot = Open();
  CHECK(world.RoundTrips([&] { CHECK(server::ExportOf(*snapshot).bytes.size() > 3'200'000); }) <
        64);
}

TEST_CASE_METHOD(Exporting, "a snapshot stops waiting when it is cancelled", "[rdb]") {
  const std::shared_ptr<backend::Snapshot> snapshot = Open();
  for (TestWorld::Region& region : world.regions) region.leader_store = 0;
  world.time.After(absl::Seconds(1), [this] { is_cancelled = true; });
  CHECK(absl::IsCancelled(snapshot->Find(0, "key").status()));
}

}  // namespace
}  // namespace nokv::cluster::snapshot_test
