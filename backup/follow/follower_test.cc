#include "backup/follow/test_source.h"

#include <utility>

namespace nokv::backup::follow_test {
namespace {

using Catch::Contains;

void WriteTransfers(ScriptedRedis& redis, int count) {
  for (int i = 0; i < count; ++i) {
    redis.Write({"MULTI", "SELECT 0", "INCR a", "SELECT 3", "INCR b", "EXEC", "PING", "INCR c"});
  }
}

void RequireTransfers(const Import& import, int count) {
  REQUIRE(import.Get("base") == "1");
  REQUIRE(import.Get("a") == std::to_string(count));
  REQUIRE(import.Get("b", 3) == std::to_string(count));
  REQUIRE(import.Get("c", 3) == std::to_string(count));
}

std::string ManyMembers(std::string_view key) {
  std::string line = fmt::format("SADD {}", key);
  for (int i = 0; i < 1100; ++i) line += fmt::format(" member{}", i);
  return line;
}

void FinishNow(FollowOptions& options) { options.finishes_now = true; }

void Skip(FollowOptions& options) { options.skips_unsupported = true; }

TEST_CASE("a connection may break at any byte of a full copy", "[follow]") {
  const bool is_diskless = GENERATE(false, true);
  for (size_t bytes = 0; bytes < (is_diskless ? 180U : 100U); ++bytes) {
    Import import;
    import.redis.is_diskless = is_diskless;
    import.redis.packet_bytes = 1 + bytes % 50;
    import.redis.life_bytes = [life = bytes]() mutable { return std::exchange(life, SIZE_MAX);
  };
  WriteTransfers(import.redis, 2);
  // Only a source that has never answered ends the import.
  if (!import.Run().ok()) {
    REQUIRE(bytes < 57);
    REQUIRE_OK(import.Run().status());
  }
  RequireTransfers(import, 2);
}
}  // namespace

TEST_CASE("a connection may break after each byte of the commands", "[follow]") {
  Import import;
  import.redis.life_bytes = [&, is_first = true ]() mutable->size_t {
    if (import.said.find(fmt::format("offset {} ", import.redis.commands.size())) !=
        std::string::npos) {
      return SIZE_MAX;
}

return std::exchange(is_first, false) ? 172 : 12;
};  // namespace nokv::backup::follow_test

WriteTransfers(import.redis, 3);
REQUIRE_OK(import.Run().status());
RequireTransfers(import, 3);
REQUIRE(import.redis.full_copies == 1);
REQUIRE_THAT(import.said, Contains("offset 100 ") && Contains("offset 101 "));
}

TEST_CASE("a source that always drops us is given up with advice", "[follow]") {
  Import import;
  import.redis.has_backlog = false;
  import.redis.life_bytes = [] { return 200;
};

WriteTransfers(import.redis, 3);
REQUIRE_THAT(ErrorOf(import.Run()), Contains("3 full copies") && Contains("repl-backlog-size"));
REQUIRE_FALSE(import.is_open());
}

TEST_CASE("after crashes the copy has whole blocks, and continues", "[follow][crash]") {
  const bool is_cluster = GENERATE(false, true);
  const uint64_t seed = GENERATE(range<uint64_t>(0, 8));
  CAPTURE(is_cluster, seed);
  Import import;
  import.random = Random(seed);
  if (is_cluster) import.cluster.emplace();
  import.redis.Write({"SELECT 5", ManyMembers("flushed"), ManyMembers("deleted")});
  WriteTransfers(import.redis, 50);
  import.redis.Write({"SELECT 5", "DEL deleted", "FLUSHDB", ManyMembers("old"), "RENAME old new"});
  WriteTransfers(import.redis, 50);
  for (int crashes = 0; crashes < 5; ++crashes) {
    std::unique_ptr<vfs::MemFileSystem> files;
    std::optional<MemoryCluster> cluster;
    import.caught_up = [] { return false;
  };
  import.tick = [&, left = import.random.Uniform(is_cluster ? 1500 : 120) ]() mutable {
    if (left-- != 0) return;
  files = import.files->Clone();
  cluster = import.cluster;
  import.is_cancelled = true;
};

import.Run().IgnoreError();
import.tick = []{};
if (seed % 2 == 0) files->PowerCut(import.random, vfs::PowerCutMode::kKeepNothing);
import.files = files->Clone();
import.cluster = cluster;
REQUIRE_FALSE(import.is_open());
if (import.Run(FinishNow).ok()) REQUIRE(import.Get("a") == import.Get("b", 3));
import.files = std::move(files);
import.cluster = cluster;
import.redis.has_backlog = crashes != 2;
}
import.caught_up = [] { return true;
}
;
REQUIRE_OK(import.Run().status());
RequireTransfers(import, 100);
if (!is_cluster) return;
// Four strings, and one set with its owner row.
const auto& rows = import.cluster->rows;
REQUIRE(rows.size() == 4 + 1 + 1100 + 1);
REQUIRE(rows.lower_bound("\xffo")->second == backend::EncodeObjectKey(5, "new"));
REQUIRE_FALSE(import.files->Exists("/data/incomplete"));
}

TEST_CASE("a full disk fails the import, and a second run finishes it", "[follow]") {
  for (uint64_t capacity = 0; capacity < (2 << 20); capacity += 100'000) {
    Import import;
    for (int i = 0; i < 20; ++i) {
      import.redis.Write({fmt::format("SET large{} {}", i, std::string(40'000, 'x'))});
      WriteTransfers(import.redis, 1);
    }
    import.redis.packet_bytes = 50'000;
    import.files->SetCapacityBytes(capacity);
    const absl::StatusOr<FollowResult> result = import.Run();
    import.files->SetCapacityBytes(1 << 30);
    if (!result.ok()) {
      REQUIRE_THAT(ErrorOf(result), Contains("space"));
      REQUIRE_FALSE(import.is_open());
      REQUIRE_OK(import.Run().status());
    }
    RequireTransfers(import, 20);
  }
}

TEST_CASE("only the source lets keys expire", "[follow]") {
  Import import;
  import.redis.Write({"SET session a PXAT 1000", "SET other b PXAT 1000", "PEXPIREAT base 2000"});
  import.caught_up = [&, is_late = false ]() mutable {
    if (!is_late) import.redis.Write({"APPEND session b", "PERSIST session", "PERSIST base"});
  return std::exchange(is_late, true);
};

REQUIRE_OK(import.Run().status());
REQUIRE(import.Get("session") == "ab");
REQUIRE(import.Get("base") == "1");
REQUIRE(import.Get("other") == "absent");
}

TEST_CASE("writes after the signal are reported, but expiries are not", "[follow]") {
  const auto [line, is_write] = GENERATE(table<std::string, bool>(
      {{"INCR a", true}, {"DEL base", true}, {"DEL old", false}, {"PING", false}}));
  Import import;
  import.redis.Write({"SET old 1 PXAT 1000"});
  import.tick = [&, words = line, at = uint64_t{0} ]() mutable {
    if (!import.is_cancelled) at = import.clock.MonotonicNanos() + 700'000'000;
  if (import.clock.MonotonicNanos() < at) return;
  import.redis.Write({words});
  at = UINT64_MAX;
};

const absl::StatusOr<FollowResult> result = import.Run();
REQUIRE_OK(result.status());
REQUIRE(result->source_was_written == is_write);
REQUIRE(result->offset == import.redis.commands.size());
}

TEST_CASE("a copy is finished without its source only on request", "[follow]") {
  Import import;
  REQUIRE_THAT(ErrorOf(import.Run(FinishNow)), Contains("no complete copy"));
  WriteTransfers(import.redis, 2);
  import.caught_up = [&] { import.redis.is_reachable = false;
  return true;
};

REQUIRE_THAT(ErrorOf(import.Run()), Contains("can't be reached") && Contains("--finish"));
REQUIRE_THAT(ErrorOf(import.Run()), Contains("refused") && Contains("--finish"));
import.redis = {.id = std::string(40, 'b'), .commands = {}, .info = {}};
REQUIRE_THAT(ErrorOf(import.Run()), Contains("restarted without its data"));
REQUIRE_FALSE(import.is_open());
REQUIRE_OK(import.Run(FinishNow).status());
RequireTransfers(import, 2);
}

TEST_CASE("a signal before the first catch-up finishes nothing", "[follow]") {
  Import import;
  WriteTransfers(import.redis, 100);
  import.tick = [&, left = 10 ]() mutable { import.is_cancelled |= --left == 0;
};

REQUIRE_THAT(ErrorOf(import.Run()), Contains("stopped before") || Contains("signal"));
REQUIRE_FALSE(import.is_open());
}

TEST_CASE("commands of newer servers are translated", "[follow]") {
  Import import;
  import.redis.Write({"SET a 1 IFEQ x", "MSETEX 2 b 2 c 3 NX KEEPTTL", "DELEX c IFEQ 3", "SET x 3",
                      "SET y 5", "SET z 6", "BITOP ONE one x y z", "BITOP ANDOR andor x y z",
                      "HSETEX h FNX FIELDS 1 f 1", "HGETDEL h FIELDS 1 f", "SETNX h free",
                      "XADD s KEEPREF IDMP p i MAXLEN = 5 LIMIT 9 1-1 f 1", "PUBLISH a b",
                      "XADD duplicate IDMP p i * f 1", "REPLCONF GETACK *", "SWAPDB 0 2"});
  REQUIRE_OK(import.Run().status());
  REQUIRE(import.Get("a", 2) + import.Get("b", 2) + import.Get("c", 2) == "12absent");
  REQUIRE(import.Get("one", 2) == std::string(1, '\0'));
  REQUIRE(import.Get("andor", 2) == "3");
  REQUIRE(import.Get("h", 2) == "free");
  REQUIRE(import.Get("duplicate", 2) == "absent");
}

TEST_CASE("unsupported content fails the import, or its keys stay out", "[follow]") {
  Import import;
  import.redis.Write({"HSET h f 1",         "HPEXPIREAT h 5 FIELDS 1 f",
                      "HSET h g 2",         "RENAME h moved",
                      "SET h plain",        "JSON.SET replaced $ 1",
                      "SET replaced 2",     "JSON.SET gone $ 1",
                      "DEL gone base",      "APPEND gone 3",
                      "SET text x",         "INCR text",
                      "SET far 1",          "MOVE far 20",
                      "SELECT 17",          "SET high 1",
                      "SET removed 1",      "DEL removed",
                      "COPY high low DB 0", "SELECT 18",
                      "SET flushed 1",      "FLUSHDB"});
  REQUIRE_THAT(ErrorOf(import.Run()), Contains("hash fields with their own expiry"));
  REQUIRE(import.unsupported.kinds().begin()->second.first_keys.at(0).name == "h");
  REQUIRE_FALSE(import.is_open());

  REQUIRE_OK(import.Run(Skip).status());
  REQUIRE(import.redis.full_copies == 1);
  std::string names;
  for (const auto& [what, kind] : import.unsupported.kinds()) {
    for (const auto& key : kind.first_keys) names += fmt::format("{}:{} ", key.database, key.name);
  }
  REQUIRE(names == "0:moved 0:low 17:high 20:far 0:text ");
  REQUIRE(import.Get("h") + import.Get("replaced") + import.Get("gone") == "plain23");
  for (const char* key : {"moved", "base", "text", "far", "low"})
    REQUIRE(import.Get(key) == "absent");
}

TEST_CASE("bytes that are no commands, and a node of a cluster, are refused", "[follow]") {
  Import import;
  import.redis.commands = "*1\r\n+x\r\n";
  REQUIRE_THAT(ErrorOf(import.Run()), Contains("no valid command at offset 0"));
  import.redis.info = "cluster_enabled:1\r\n";
  REQUIRE_THAT(ErrorOf(import.Run()), Contains("Redis Cluster"));
}

TEST_CASE("addresses are parsed, and errors don't show the password", "[follow]") {
  const SourceAddress full = *ParseSourceAddress("redis://me:p%40s:s@[::1]:7000/");
  REQUIRE(full.user + " " + *full.password + " " + full.Name() == "me p@s:s [::1]:7000");
  REQUIRE(ParseSourceAddress("redis://secret@host")->password == "secret");
  REQUIRE(ParseSourceAddress("redis://host")->Name() == "host:6379");
  for (const char* url :
       {"rediss://:secret@h", ":secret@h", "redis://:secret@", "redis://:secret",
        "redis://:secret@h:70000", "redis://:secret%4@h", "redis://:secret@h/2"}) {
    REQUIRE(absl::IsInvalidArgument(ParseSourceAddress(url).status()));
    REQUIRE_THAT(ErrorOf(ParseSourceAddress(url)), !Contains("secret"));
  }
}

}  // namespace
}  // namespace nokv::backup::follow_test
