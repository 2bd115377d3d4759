// Tests that the removal of expired keys keeps up, in batches of bounded size.
#include "gateway/backend/test_fixture.h"

#include <catch2/catch.hpp>

#include <string>

namespace nokv::backend {
namespace {

// One command that stores many keys with the same expiry, as a script can.
Body PutExpiring(const std::string& prefix, int keys, uint64_t expiry_ms) {
  return [=](Keyspace& keyspace) -> absl::Status {
    for (int i = 0; i < keys; ++i) {
      RETURN_IF_ERROR(Put(0, prefix + std::to_string(i), "v", expiry_ms)(keyspace));
    }
    return absl::OkStatus();
  };
}

TEST_CASE("an idle backend asks for batches until all expired keys are removed", "[backend]") {
  Fixture fixture;
  fixture.Run({PutExpiring("k", 4500, fixture.now() + 100)});
  CHECK_FALSE(fixture.backend->is_behind());
  fixture.clock.Advance(absl::Seconds(1));
  for (uint64_t removed = 1000; removed <= 4000; removed += 1000) {
    fixture.Run({});
    CHECK(fixture.backend->expired_keys() == removed);
    CHECK(fixture.backend->is_behind());
  }
  fixture.Run({});
  CHECK_FALSE(fixture.backend->is_behind());
  CHECK(fixture.backend->Counts(0) == KeyCounts{});
  CHECK(fixture.ExpiryRecords(0) == 0);
}

TEST_CASE("expiry keeps up with commands that store many keys", "[backend]") {
  Fixture fixture;
  for (int i = 0; i < 10; ++i) {
    fixture.Run({PutExpiring(std::to_string(i) + ":", 1000, fixture.now() + 1)});
    fixture.clock.Advance(absl::Milliseconds(2));
    CHECK(fixture.backend->Counts(0).keys <= 2000);
  }
}

TEST_CASE("a short command waits for few expired keys, and a slow one for more", "[backend]") {
  Fixture fixture;
  fixture.Run({PutExpiring("k", 3000, fixture.now() + 100)});
  fixture.clock.Advance(absl::Seconds(1));
  fixture.Get(0, "other");
  fixture.Get(0, "other");
  CHECK(fixture.backend->expired_keys() == 400);
  fixture.clock.Advance(absl::Milliseconds(20));
  fixture.Get(0, "other");
  CHECK(fixture.backend->expired_keys() == 1400);
}

TEST_CASE("a batch that fails skips no expired keys", "[backend]") {
  Fixture fixture;
  fixture.Run({PutExpiring("k", 3000, fixture.now() + 100)});
  fixture.clock.Advance(absl::Seconds(1));
  fixture.Run({});
  fixture.Run({[](Keyspace&) { return UnavailableError("a read has failed"); }});
  for (int i = 0; i < 3; ++i) fixture.Run({});
  CHECK(fixture.backend->Counts(0) == KeyCounts{});
  CHECK(fixture.ExpiryRecords(0) == 0);
}

}  // namespace
}  // namespace nokv::backend
