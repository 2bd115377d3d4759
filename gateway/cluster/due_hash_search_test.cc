#include "gateway/cluster/due_hash_search.h"

#include "gateway/cluster/test_fixture.h"
#include "gateway/server/field_sweep.h"
#include "gateway/types/testing/test_random_fields.h"

namespace nokv::cluster::due_hash_search_test {
namespace {

struct Sweeping : Fixture {
  Sweeping() : Fixture({}, {"\xff", "\xffr", "\xffs"}) {
    backend.set_format_max(backend::kNewestFormat);
  }

  // Returns the number of fields that have expired so far.
  uint64_t Sweep() {
    server::FieldSweep sweep(host, backend);
    for (DueHashPage page{.has_more = true}; page.has_more;) {
      page = search.Next().value();
      for (const auto& hash : page.hashes)
        sweep.inbox().Add({{hash.key.database, hash.key.key, hash.ended_fields}});
    }
    do {
      sweep.Advance(host.now_ms());
      backend.Finish();
    } while (sweep.is_behind());
    return host.statistics.expired_fields.value();
  }

  size_t Stored(char space) {
    client::BlockingClient reader(client, world.time);
    return reader
        .Scan({.start = backend::SpaceStart(space, 0),
               .end = backend::SpaceEnd(space, 0),
               .at = reader.GetTimestamp().value()})
        ->rows.size();
  }

  DueHashSearch search{client, world.time};
};

TEST_CASE("expiring fields on a cluster agree with a model", "[fields]") {
  const uint64_t seed = GENERATE(1, 2);
  Sweeping f;
  const auto run = [&](const std::vector<Words>& commands) {
    for (const Words& words : commands) f.Add(1, words);
    f.Run();
    return f.TakeReplies(1);
  };
  types::RandomFields fields(run, seed);
  for (int period = 0; period < 50; ++period) {
    CAPTURE(seed, period);
    f.world.time.RunFor(absl::Milliseconds(fields.NextPeriod()));
    if (period % 3 == 0) f.Sweep();
    fields.CompareAll();
    for (int i = 0; i < period % 7; ++i) fields.Step();
  }
  f.world.time.RunFor(absl::Minutes(5));
  f.Sweep();
  CHECK(f.Stored(backend::kDueHashSpace) == 0);
}

TEST_CASE("a cluster removes expired fields and stale records, and counts each field once",
          "[fields]") {
  Sweeping f;
  Words words = {"HSETEX", "large", "EX", "10", "FIELDS", "2500"};
  for (int i = 0; i < 2500; ++i) words.insert(words.end(), {std::to_string(i), "v"});
  f(words);
  f({"HSET", "large", "kept", "v"});
  for (const char* const key : {"ends", "replaced", "deleted"})
    f({"HSETEX", key, "EX", "10", "FIELDS", "1", "f", "v"});
  f({"SET", "replaced", "v"});
  f({"DEL", "deleted"});
  CHECK(f.Sweep() == 0);
  CHECK(f.Stored(backend::kDueHashSpace) == 3);
  f.world.time.RunFor(absl::Seconds(11));
  CHECK(f({"HLEN", "large"}) == ":1\r\n");
  CHECK(f({"DBSIZE"}) == ":2\r\n");
  CHECK(f.Sweep() == 2501);
  CHECK(f.Sweep() == 2501);
  CHECK(f.Stored(backend::kDueHashSpace) == 0);
  CHECK(f.Stored(backend::kObjectSpace) == 3);
}

}  // namespace
}  // namespace nokv::cluster::due_hash_search_test
