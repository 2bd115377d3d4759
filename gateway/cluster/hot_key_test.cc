// Tests commands whose writes a store refuses, because their key gets too many.
#include "gateway/backend/key_encoding.h"
#include "gateway/cluster/stored_object.h"
#include "gateway/cluster/test_fixture.h"

#include <functional>

namespace nokv::cluster::hot_key_test {
namespace {

const std::string kRefusal =
    "-HOTKEY NoKV: not executed: key 'hot' gets more than 9 writes a second; write it less "
    "often\r\n";

void RefuseKeys(Fixture& f, const std::function<bool(const std::string&)>& is_hot) {
  f.world.refuse = [is_hot](uint64_t, const kv::v1::Command& request) {
    std::optional<errors::v1::RegionError> error;
    for (const kv::v1::Mutation& mutation : request.prewrite().mutations()) {
      if (!is_hot(mutation.key())) continue;
      error.emplace().mutable_key_too_hot()->set_key(mutation.key());
      error->mutable_key_too_hot()->set_writes_per_second_max(9);
    }
    return error;
  };
}

TEST_CASE("a hot key fails only its own commands, and is named", "[cluster]") {
  Fixture f;
  RefuseKeys(f, [](const std::string& key) { return key == StoredKey(0, "hot"); });
  CHECK(f({"SET", "hot", "v"}) == kRefusal);
  CHECK(f({"INCR", "hot"}) == kRefusal);
  CHECK(f({"MSET", "cold", "v", "hot", "v"}) == kRefusal);

  for (uint64_t id = 1; id <= 10; ++id) {
    f.Add(id, {"INCR", "cold"});
    if (id % 5 == 0) f.Add(id, {"APPEND", "hot", "v"});
    f.Add(id, {"APPEND", std::to_string(id), "v"});
  }
  f.Run();
  for (uint64_t id = 1; id <= 10; ++id) {
    const std::string replies = f.TakeReplies(id);
    CHECK_THAT(replies, Catch::StartsWith(":"));
    CHECK(replies.substr(replies.find('\n') + 1) == (id % 5 == 0 ? kRefusal : "") + ":1\r\n");
  }
  CHECK(f({"MGET", "cold", "hot"}) == "*2\r\n" + Bulk("10") + std::string(kNil));
}

TEST_CASE("for a hot record the key of its collection is named", "[cluster]") {
  Fixture f;
  Words fill = {"HSET", "hot"};
  for (int i = 0; i < 600; ++i) fill.insert(fill.end(), {"field" + std::to_string(i), "value"});
  REQUIRE(f(fill) == ":600\r\n");
  RefuseKeys(f, [](const std::string& key) { return backend::IsRecordKey(key); });
  CHECK(f({"HSET", "hot", "field1", "other"}) == kRefusal);
}

}  // namespace
}  // namespace nokv::cluster::hot_key_test
