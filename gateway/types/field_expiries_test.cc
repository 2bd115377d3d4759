// Hashes with expiring fields: over the real engine, and the work of their commands.
#include "gateway/command/test_client.h"
#include "gateway/server/field_sweep.h"
#include "gateway/server/test_embedded.h"
#include "gateway/types/hash.h"
#include "gateway/types/testing/test_random_fields.h"

namespace nokv::types::field_expiries_test {
namespace {

using Texts = std::vector<std::string>;

// Returns the number of removed fields.
uint64_t Sweep(backend::Fixture& storage) {
  command::Host host(storage.clock, *storage.backend);
  server::FieldSweep sweep(host, *storage.backend);
  do {
    sweep.Advance(host.now_ms());
    storage.executor.RunUntilIdle();
  } while (sweep.is_behind());
  return host.statistics.expired_fields.value();
}

uint64_t DueRecords(backend::Fixture& storage) {
  return storage.StoredRecords(backend::kDueHashSpace, 0);
}

// Flips a bit in each stored copy of the value, and restarts the server.
void Damage(server::EmbeddedServer& server, const std::string& value) {
  REQUIRE(server.storage.db->Flush().ok());
  server.storage.executor.RunUntilIdle();  // Closing would wait for jobs that Reopen() drops.
  vfs::MemFileSystem& disk = server.storage.memory;
  const Texts names = disk.List("/db").value();
  for (const std::string& name : names) {
    if (!name.ends_with(".log")) continue;
    const auto file = disk.OpenRead("/db/" + name).value();
    std::string bytes(file->size_bytes(), '\0');
    REQUIRE(file->Read(0, bytes.size(), bytes.data()).ok());
    for (size_t at = bytes.find(value); at != std::string::npos; at = bytes.find(value, at + 1)) {
      REQUIRE(disk.FlipBit("/db/" + name, at, 0).ok());
    }
  }
  server.Reopen();
}

TEST_CASE("expiring fields agree with a model, whether or not they are swept", "[fields]") {
  const uint64_t seed = GENERATE(1, 2, 4);
  server::EmbeddedServer server;
  const auto run = [&](const std::vector<Texts>& commands) {
    for (const Texts& words : commands) server.Add(1, words);
    server.Run();
    return server.TakeReplies(1);
  };
  RandomFields fields(run, seed);
  for (int period = 0; period < 100; ++period) {
    CAPTURE(seed, period);
    server.storage.clock.Advance(absl::Milliseconds(fields.NextPeriod()));
    if (period % 3 == 0) Sweep(server.storage);
    if (period % 17 == 0) server.Reopen();
    fields.CompareAll();
    for (int i = 0; i < period % 7; ++i) fields.Step();
    REQUIRE(DueRecords(server.storage) <= 1);
  }
  server.storage.clock.Advance(absl::Hours(1));
  Sweep(server.storage);
  CHECK(DueRecords(server.storage) == 0);
}

TEST_CASE("the sweep leaves no record of expired fields, also after a restart", "[fields]") {
  server::EmbeddedServer server;
  const auto format = [&] { return server.storage.db->Get(backend::FormatKey())->value()[0]; };
  server({"HSET", "h", "kept", "v"});
  CHECK(format() == 1);
  server({"HSETEX", "ends", "EX", "1", "FIELDS", "1", "f", "v"});
  CHECK(format() == backend::kFormatWithExpiringFields);
  for (int i = 0; i < 5000; ++i)
    server.Add(1, {"HSETEX", "h", "EX", "1", "FIELDS", "1", std::to_string(i), "v"});
  server({"SELECT", "1"});
  server({"HSETEX", "flushed", "EX", "1", "FIELDS", "1", "f", "v"});
  server({"FLUSHDB"});
  server.Reopen();
  CHECK(Sweep(server.storage) == 0);
  server.storage.clock.Advance(absl::Hours(1));
  CHECK(Sweep(server.storage) == 5001);
  CHECK(server.storage.StoredObjects(0) == 2);  // The hash and its field.
  CHECK(DueRecords(server.storage) == 0);
  CHECK(server({"DBSIZE"}) == ":1\r\n");
  CHECK(server.storage.backend->expired_keys() == 0);
}

TEST_CASE("a damaged hash can be removed, and holds up no other key", "[fields]") {
  server::EmbeddedServer server;
  const std::string value(1000, 'd');
  server({"HSETEX", "damaged", "EX", "10", "FIELDS", "1", "f", value});
  server({"HSETEX", "damaged", "EX", "1", "FIELDS", "1", "g", "v"});
  server({"HSETEX", "intact", "EX", "20", "FIELDS", "1", "f", "v"});
  server({"HSETEX", "intact", "EX", "2", "FIELDS", "1", "g", "v"});
  Damage(server, value);
  REQUIRE(server({"HGET", "damaged", "f"}).starts_with("-"));
  server.storage.clock.Advance(absl::Seconds(3));
  CHECK(Sweep(server.storage) == 1);
  CHECK(server({"SET", "damaged", "v", "GET"}).starts_with("-"));

  SECTION("deleted") { CHECK(server({"DEL", "damaged", "intact"}) == ":2\r\n"); }
  SECTION("deleted beside a read that fails") {
    server.Add(2, {"HGET", "damaged", "f"});
    CHECK(server({"DEL", "damaged", "intact"}) == ":2\r\n");
  }
  SECTION("overwritten") {
    if (GENERATE(false, true)) server.Add(2, {"HGET", "damaged", "f"});
    CHECK(server({"SET", "damaged", "v"}) == "+OK\r\n");
    CHECK(server({"GETDEL", "damaged"}) == "$1\r\nv\r\n");
    server({"DEL", "intact"});
  }
  SECTION("expired") { server.storage.clock.Advance(absl::Seconds(20)); }
  SECTION("evicted") {
    server({"CONFIG", "SET", "maxmemory", "1", "maxmemory-policy", "allkeys-lru"});
    for (int i = 0; i < 5; ++i) server.Run();
  }
  CHECK(server({"DBSIZE"}) == ":0\r\n");
  CHECK(server.storage.ExpiryRecords(0) == 0);
}

TEST_CASE("commands cost what they touch, although half of the fields have expired", "[fields]") {
  const int spread_ms = GENERATE(1, 1'000'000);
  command::Client client;
  for (int i = 0; i < 6000; ++i) {
    const int life_ms = (i % 2 == 0 ? 1 : 2'000'000) + i * 7919 % spread_ms;
    client({"HSETEX", "h", "PX", std::to_string(life_ms), "FIELDS", "1", std::to_string(i), "v"});
  }
  client.clock.Advance(absl::Milliseconds(1'000'001));
  const command::FakeKeyspace& work = client.keyspace;
  const uint64_t bytes_before = work.read_record_bytes() + work.written_bytes();
  CHECK(client({"HLEN", "h"}) == ":3000\r\n");
  CHECK(client({"HMGET", "h", "0", "1"}) == "*2\r\n$-1\r\n$1\r\nv\r\n");
  CHECK(client({"HINCRBY", "h", "0", "5"}) == ":5\r\n");
  CHECK(client({"HEXPIRE", "h", "9999", "FIELDS", "2", "1", "2"}) == "*2\r\n:1\r\n:-2\r\n");
  CHECK(client({"HDEL", "h", "0", "1", "2"}) == ":2\r\n");
  CHECK(work.visited_records() == 0);
  CHECK(work.read_record_bytes() + work.written_bytes() - bytes_before < 4000);
  CHECK(std::stoi(Strings(client({"HRANDFIELD", "h"})).at(0)) % 2 == 1);
  CHECK(Strings(client({"HSCAN", "h", "0", "NOVALUES"})).size() <= 11);
  Hash hash(client.keyspace, 0, "h", *client.keyspace.Find(0, "h"));
  CHECK(*hash.RemoveExpired(100) == 100);
  CHECK(work.visited_records() < 1500);
  CHECK(Strings(client({"HKEYS", "h"})).size() == 2999);
}

TEST_CASE("a key keeps its own expiry beside those of its fields", "[fields]") {
  command::Client client;
  client({"HSETEX", "h", "EX", "10", "FIELDS", "1", "f", "1"});
  CHECK(client({"PERSIST", "h"}) == ":0\r\n");
  CHECK(client({"EXPIRE", "h", "50", "NX"}) == ":1\r\n");
  CHECK(client({"HINCRBY", "h", "f", "1"}) == ":2\r\n");
  CHECK(client({"HTTL", "h", "FIELDS", "1", "f"}) == "*1\r\n:10\r\n");
  client({"COPY", "h", "kept"});
  client({"HGETEX", "kept", "PERSIST", "FIELDS", "1", "f"});
  client({"COPY", "h", "string"});
  client({"SET", "string", "v", "KEEPTTL"});
  client.clock.Advance(absl::Seconds(10));
  CHECK(client({"TTL", "h"}) == ":40\r\n");
  client.clock.Advance(absl::Milliseconds(1));
  CHECK(client({"TYPE", "h"}) == "+none\r\n");
  CHECK(client({"TTL", "kept"}) == ":40\r\n");
  CHECK(client({"TTL", "string"}) == ":40\r\n");
}

TEST_CASE("fields get no expiry while an older gateway runs", "[fields]") {
  command::Client client;
  client.keyspace.set_format_max(backend::kFormatWithChunks);
  CHECK(client({"HSETEX", "h", "FIELDS", "1", "f", "v"}) == ":1\r\n");
  CHECK_THAT(client({"HEXPIRE", "h", "1", "FIELDS", "1", "f"}), Catch::StartsWith("-ERR NoKV"));
  CHECK_THAT(client({"HGETEX", "h", "EX", "1", "FIELDS", "1", "f"}),
             Catch::StartsWith("-ERR NoKV"));
  CHECK_THAT(client({"HSETEX", "h", "EX", "1", "FIELDS", "1", "f", "w"}),
             Catch::Contains("upgrade all"));
  CHECK(client({"HGETDEL", "h", "FIELDS", "2", "f", "f"}) == "*2\r\n$1\r\nv\r\n$-1\r\n");
}

}  // namespace
}  // namespace nokv::types::field_expiries_test
