#include "engine/vfs/fault_file_system.h"
#include "ops/import/follow/command_queue.h"
#include "ops/import/follow/test_source.h"

#include <utility>

namespace nokv::backup::follow_test {
namespace {

using Catch::Contains;

void WriteTransfers(ScriptedRedis& redis, int count) {
  for (int i = 0; i < count; ++i) {
    redis.Write({"MULTI", "SELECT 0", "INCR a", "SELECT 3", "INCR b", "EXEC", "PING", "INCR c"});
  }
}

void RequireTransfers(const Import& copy, int count) {
  REQUIRE(copy.Get("base") == "1");
  REQUIRE(copy.Get("a") == std::to_string(count));
  REQUIRE(copy.Get("b", 3) == std::to_string(count));
  REQUIRE(copy.Get("c", 3) == std::to_string(count));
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
    Import copy;
    copy.redis.is_diskless = is_diskless;
    copy.redis.packet_bytes = 1 + bytes % 50;
    copy.redis.life_bytes = [life = bytes]() mutable { return std::exchange(life, SIZE_MAX); };
    WriteTransfers(copy.redis, 2);
    // Only a source that has never answered ends the import.
    if (!copy.Run().ok()) {
      REQUIRE(bytes < 57);
      REQUIRE_OK(copy.Run().status());
    }
    RequireTransfers(copy, 2);
  }
}

TEST_CASE("a connection may break after each byte of the commands", "[follow]") {
  Import copy;
  copy.redis.life_bytes = [&, is_first = true]() mutable -> size_t {
    if (copy.said.find(fmt::format("offset {} ", copy.redis.commands.size())) !=
        std::string::npos) {
      return SIZE_MAX;
    }
    return std::exchange(is_first, false) ? 172 : 12;
  };
  WriteTransfers(copy.redis, 3);
  REQUIRE_OK(copy.Run().status());
  RequireTransfers(copy, 3);
  REQUIRE(copy.redis.full_copies == 1);
  REQUIRE_THAT(copy.said, Contains("offset 100 ") && Contains("offset 101 "));
}

TEST_CASE("a source that always drops us is given up with advice", "[follow]") {
  Import copy;
  copy.redis.has_backlog = false;
  copy.redis.life_bytes = [] { return 200; };
  WriteTransfers(copy.redis, 3);
  REQUIRE_THAT(ErrorOf(copy.Run()), Contains("3 full copies") && Contains("repl-backlog-size"));
  REQUIRE_FALSE(copy.is_open());
}

TEST_CASE("after crashes the copy has whole blocks, and continues", "[follow][crash]") {
  const bool is_cluster = GENERATE(false, true);
  const uint64_t seed = GENERATE(range<uint64_t>(0, 8));
  CAPTURE(is_cluster, seed);
  Import copy;
  copy.random = Random(seed);
  if (is_cluster) copy.cluster.emplace();
  copy.redis.Write({"SELECT 5", ManyMembers("flushed"), ManyMembers("deleted")});
  WriteTransfers(copy.redis, 50);
  copy.redis.Write({"SELECT 5", "DEL deleted", "FLUSHDB", ManyMembers("old"), "RENAME old new"});
  WriteTransfers(copy.redis, 50);
  for (int crashes = 0; crashes < 5; ++crashes) {
    std::unique_ptr<vfs::MemFileSystem> files;
    std::optional<MemoryCluster> cluster;
    copy.caught_up = [] { return false; };
    copy.tick = [&, left = copy.random.Uniform(is_cluster ? 1500 : 120)]() mutable {
      if (left-- != 0) return;
      files = copy.files->Clone();
      cluster = copy.cluster;
      copy.is_cancelled = true;
    };
    copy.Run().IgnoreError();
    copy.tick = [] {};
    if (seed % 2 == 0) files->PowerCut(copy.random, vfs::PowerCutMode::kKeepNothing);
    copy.files = files->Clone();
    copy.cluster = cluster;
    REQUIRE_FALSE(copy.is_open());
    if (copy.Run(FinishNow).ok()) REQUIRE(copy.Get("a") == copy.Get("b", 3));
    copy.files = std::move(files);
    copy.cluster = cluster;
    copy.redis.has_backlog = crashes != 2;
  }
  copy.caught_up = [] { return true; };
  REQUIRE_OK(copy.Run().status());
  RequireTransfers(copy, 100);
  if (!is_cluster) return;
  // Four strings, and one set with its owner row.
  const auto& rows = copy.cluster->rows;
  REQUIRE(rows.size() == 4 + 1 + 1100 + 1);
  REQUIRE(rows.lower_bound("\xffo")->second == backend::EncodeObjectKey(5, "new"));
  REQUIRE_FALSE(copy.files->Exists("/data/incomplete"));
}

TEST_CASE("the cluster learns only a name of the import that is durable", "[follow][crash]") {
  for (uint64_t sync = 1;; ++sync) {
    CAPTURE(sync);
    Import copy;
    copy.cluster.emplace();
    vfs::FaultFileSystem dying(*copy.files);
    dying.SetHook([&](const vfs::Operation& operation) {
      if (operation.kind != vfs::OperationKind::kSync || operation.nth_of_kind < sync) {
        return vfs::FaultAction::Pass();
      }
      dying.Kill();
      return vfs::FaultAction::Fail(InternalError("killed"));
    });
    copy.wrapper = &dying;
    REQUIRE_FALSE(copy.Run().ok());
    copy.wrapper = nullptr;
    if (!copy.cluster->source.empty()) break;

    std::unique_ptr<vfs::MemFileSystem> files;
    std::string name;
    const auto cut_at_begin = [&](FollowOptions& run) {
      run.cluster->begin = [&](const RestoreOptions& restore, Progress&) {
        name = restore.source;
        files = copy.files->Clone();
        return InternalError("no power");
      };
    };
    REQUIRE_THAT(ErrorOf(copy.Run(cut_at_begin)), Contains("no power"));
    files->PowerCut(copy.random, vfs::PowerCutMode::kKeepNothing);
    copy.files = std::move(files);
    copy.cluster->source = name;
    REQUIRE_OK(copy.Run().status());
    REQUIRE(copy.Get("base") == "1");
  }
}

TEST_CASE("a full disk fails the import, and a second run finishes it", "[follow]") {
  for (uint64_t capacity = 0; capacity < (2 << 20); capacity += 100'000) {
    Import copy;
    for (int i = 0; i < 20; ++i) {
      copy.redis.Write({fmt::format("SET large{} {}", i, std::string(40'000, 'x'))});
      WriteTransfers(copy.redis, 1);
    }
    copy.redis.packet_bytes = 50'000;
    copy.files->SetCapacityBytes(capacity);
    const absl::StatusOr<FollowResult> result = copy.Run();
    copy.files->SetCapacityBytes(1 << 30);
    if (!result.ok()) {
      REQUIRE_THAT(ErrorOf(result), Contains("space"));
      REQUIRE_FALSE(copy.is_open());
      REQUIRE_OK(copy.Run().status());
    }
    RequireTransfers(copy, 20);
  }
}

TEST_CASE("only the source lets keys expire", "[follow]") {
  Import copy;
  copy.redis.Write({"SET session a PXAT 1000", "SET other b PXAT 1000", "PEXPIREAT base 2000"});
  copy.caught_up = [&, is_late = false]() mutable {
    if (!is_late) copy.redis.Write({"APPEND session b", "PERSIST session", "PERSIST base"});
    return std::exchange(is_late, true);
  };
  REQUIRE_OK(copy.Run().status());
  REQUIRE(copy.Get("session") == "ab");
  REQUIRE(copy.Get("base") == "1");
  REQUIRE(copy.Get("other") == "absent");
}

TEST_CASE("a copy with a growing lag soon counts as behind", "[follow]") {
  Import copy;
  std::optional<double> lag_seconds;  // The last one that was shown as caught up.
  const auto show = [&](FollowState state, const std::optional<Lag>& lag) {
    if (state == FollowState::kCaughtUp) {
      lag_seconds = lag.value_or(Lag()).seconds;
      copy.redis.unsent_bytes = 1000;
    } else if (lag_seconds) {
      copy.redis.unsent_bytes = 0;
      copy.is_cancelled = true;
    }
  };
  REQUIRE_OK(copy.Run([&](FollowOptions& options) { options.show = show; }).status());
  CHECK(lag_seconds.value_or(0) > 0.5);
  CHECK(lag_seconds.value_or(0) < 1.5);
}

TEST_CASE("writes after the signal are reported, but expiries are not", "[follow]") {
  const auto [line, is_write] = GENERATE(table<std::string, bool>({{"INCR a", true},
                                                                   {"DEL base", true},
                                                                   {"DEL old", false},
                                                                   {"HDEL h old", false},
                                                                   {"HDEL h old kept", true},
                                                                   {"PING", false}}));
  Import copy;
  copy.redis.Write({"SET old 1 PXAT 1000", "HSET h kept 1", "HSETEX h PXAT 1000 FIELDS 1 old 1"});
  copy.tick = [&, words = line, at = uint64_t{0}]() mutable {
    if (!copy.is_cancelled) at = copy.clock.MonotonicNanos() + 700'000'000;
    if (copy.clock.MonotonicNanos() < at) return;
    copy.redis.Write({words});
    at = UINT64_MAX;
  };
  const absl::StatusOr<FollowResult> result = copy.Run();
  REQUIRE_OK(result.status());
  REQUIRE(result->source_was_written == is_write);
  REQUIRE(result->offset == copy.redis.commands.size());
}

TEST_CASE("a copy is finished without its source only on request", "[follow]") {
  Import copy;
  REQUIRE_THAT(ErrorOf(copy.Run(FinishNow)), Contains("no complete copy"));
  WriteTransfers(copy.redis, 2);
  copy.caught_up = [&] {
    copy.redis.is_reachable = false;
    return true;
  };
  REQUIRE_THAT(ErrorOf(copy.Run()), Contains("can't be reached") && Contains("--finish"));
  REQUIRE_THAT(ErrorOf(copy.Run()), Contains("refused") && Contains("--finish"));
  copy.redis = {.id = std::string(40, 'b'), .commands = {}, .info = {}};
  REQUIRE_THAT(ErrorOf(copy.Run()), Contains("restarted without its data"));
  REQUIRE_FALSE(copy.is_open());
  REQUIRE_OK(copy.Run(FinishNow).status());
  RequireTransfers(copy, 2);
}

TEST_CASE("a signal before the first catch-up finishes nothing", "[follow]") {
  Import copy;
  WriteTransfers(copy.redis, 100);
  copy.tick = [&, left = 10]() mutable { copy.is_cancelled |= --left == 0; };
  REQUIRE_THAT(ErrorOf(copy.Run()), Contains("stopped before") || Contains("signal"));
  REQUIRE_FALSE(copy.is_open());
}

TEST_CASE("commands of newer servers are translated", "[follow]") {
  Import copy;
  copy.redis.Write({"SET a 1 IFEQ x", "MSETEX 2 b 2 c 3 NX KEEPTTL", "DELEX c IFEQ 3", "SET x 3",
                    "SET y 5", "SET z 6", "BITOP ONE one x y z", "BITOP ANDOR andor x y z",
                    "HSETEX h FNX FIELDS 1 f 1", "HGETDEL h FIELDS 1 f", "SETNX h free",
                    "XADD s KEEPREF MAXLEN = 5 LIMIT 9 1-1 f 1", "PUBLISH a b",
                    "XADD duplicate IDMP p i * f 1", "REPLCONF GETACK *", "SWAPDB 0 2"});
  REQUIRE_OK(copy.Run().status());
  REQUIRE(copy.Get("a", 2) + copy.Get("b", 2) + copy.Get("c", 2) == "12absent");
  REQUIRE(copy.Get("one", 2) == std::string(1, '\0'));
  REQUIRE(copy.Get("andor", 2) == "3");
  REQUIRE(copy.Get("h", 2) == "free");
  REQUIRE(copy.Get("duplicate", 2) == "absent");
}

TEST_CASE("unsupported content fails the import, or its keys stay out", "[follow]") {
  Import copy;
  copy.redis.Write({"HSET h f 1",         "HFUTURE h f",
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
  REQUIRE_THAT(ErrorOf(copy.Run()), Contains("the command HFUTURE"));
  REQUIRE(copy.unsupported.kinds().begin()->second.first_keys.at(0).name == "h");
  REQUIRE_FALSE(copy.is_open());

  REQUIRE_OK(copy.Run(Skip).status());
  REQUIRE(copy.redis.full_copies == 1);
  std::string names;
  for (const auto& [what, kind] : copy.unsupported.kinds()) {
    for (const auto& key : kind.first_keys) names += fmt::format("{}:{} ", key.database, key.name);
  }
  REQUIRE(names == "0:low 17:high 20:far 0:moved 0:text ");
  REQUIRE(copy.Get("h") + copy.Get("replaced") + copy.Get("gone") == "plain23");
  for (const char* key : {"moved", "base", "text", "far", "low"}) {
    REQUIRE(copy.Get(key) == "absent");
  }
}

TEST_CASE("a stream that may differ from the source is named, and kept", "[follow]") {
  const auto [line, what] = GENERATE(table<std::string, std::string>({
      {"XADD s IDMP p i 1-4 f 1", "IDMP"},
      {"XADD s IDMPAUTO p 1-4 f 1", "IDMP"},
      {"XIDMPRECORD s p i 1-1", "IDMP"},
      {"XTRIM s MAXLEN 1 ACKED", "trim"},
      {"XTRIM s MINID = 1-1 ACKED", "trim"},
      {"XTRIM s MINID = 1-2 DELREF", "trim"},
      {"XTRIM s MAXLEN 2 ACKED", ""},
      {"XTRIM s MAXLEN = 1 DELREF", ""},
      {"XTRIM s MINID 1-3 ACKED", ""},
      {"XTRIM s MINID = 1-9 ACKED", ""},
  }));
  Import copy;
  copy.redis.Write({"XADD s 1-1 f 1", "XADD s 1-2 f 1", "XADD s 1-3 f 1", "XGROUP CREATE s g 1-3",
                    "XCLAIM s g c 0 1-2 FORCE JUSTID", line, "XADD s 2-1 f 1"});
  const absl::StatusOr<FollowResult> strict = copy.Run();
  REQUIRE(strict.ok() == what.empty());
  if (what.empty()) return;
  REQUIRE_THAT(ErrorOf(strict), Contains(what));
  REQUIRE_OK(copy.Run(Skip).status());
  REQUIRE(copy.unsupported.count() == 1);
  REQUIRE_THAT(copy.unsupported.kinds().begin()->first, Contains(what));
  REQUIRE(copy.unsupported.kinds().begin()->second.first_keys.at(0).name == "s");
  REQUIRE(copy.Get("s") != "absent");
}

TEST_CASE("SORT doesn't store a result that lacks the values of skipped keys", "[follow]") {
  Import copy;
  copy.redis.Write({"RPUSH ids 1", "SORT ids GET h*->f STORE before", "HSET h1 f 1", "HFUTURE h1 f",
                    "SORT ids GET h*->f STORE after", "SORT ids BY nosort GET # STORE plain"});
  REQUIRE_OK(copy.Run(Skip).status());
  REQUIRE(copy.unsupported.count() == 2);
  REQUIRE(copy.Get("after") == "absent");
  for (const char* key : {"ids", "before", "plain"}) REQUIRE(copy.Get(key) != "absent");
}

TEST_CASE("only the source lets fields expire", "[follow]") {
  Import copy;
  copy.redis.Write({"HSETEX h FNX FIELDS 2 f late fields 2 PXAT 1000",
                    "HPEXPIREAT h 2000 FIELDS 1 f GT", "HSETEX h XX KEEPTTL FIELDS 1 fields 3",
                    "HPERSIST h FIELDS 2 f fields"});
  REQUIRE_OK(copy.Run().status());
  REQUIRE_THAT(copy.Get("h"), Contains("late"));
}

TEST_CASE("a result that the command doesn't determine is named", "[follow]") {
  const auto [line, what] = GENERATE(table<std::string, std::string>({
      {"GEOSEARCHSTORE out z FROMLONLAT 1 1 BYRADIUS 900 km COUNT 1", "ties"},
      {"GEORADIUSBYMEMBER z a 900 km DESC COUNT 2 STOREDIST out", "ties"},
      {"GEORADIUS z 1 1 900 km COUNT 2 STORE out", ""},
      {"SORT z BY w* ALPHA STORE out", "ties"},
      {"SORT z BY w* STORE out", ""},
      {"ZRANGESTORE out z [b + BYLEX", "BYLEX"},
      {"ZRANGESTORE out z 0 inf BYSCORE LIMIT -1 2", "negative"},
      {"ZRANGESTORE out z - + BYLEX", ""},
  }));
  CAPTURE(line);
  Import copy;
  copy.redis.Write({"GEOADD z 1 1 a 1 1 b 2 2 c", line, "RENAME out result"});
  REQUIRE(copy.Run().ok() == what.empty());
  if (what.empty()) return;
  REQUIRE_OK(copy.Run(Skip).status());
  REQUIRE(copy.unsupported.count() == 1);
  REQUIRE_THAT(copy.unsupported.kinds().begin()->first, Contains(what));
  REQUIRE(copy.unsupported.kinds().begin()->second.first_keys.at(0).name == "result");
}

TEST_CASE("a block that is too large asks for a new full copy", "[follow]") {
  ScriptedRedis redis;
  redis.Write({"MULTI", "INCR a"});
  CommandQueue queue(0, redis.commands.size());
  REQUIRE_OK(queue.Add(redis.commands));
  REQUIRE(absl::IsAborted(queue.Add("*")));
}

TEST_CASE("bytes that are no commands, and a cluster without slots, are refused", "[follow]") {
  Import copy;
  copy.redis.commands = "*1\r\n+x\r\n";
  REQUIRE_THAT(ErrorOf(copy.Run()), Contains("no valid command at offset 0"));
  copy.redis.info = "cluster_enabled:1\r\n";
  REQUIRE_THAT(ErrorOf(copy.Run()), Contains("Redis Cluster"));
}

TEST_CASE("addresses are parsed, and errors don't show the password", "[follow]") {
  const SourceAddress full = *ParseSourceAddress("redis://me:p%40s:s@[::1]:7000/");
  REQUIRE(full.user + " " + *full.password + " " + full.Name() == "me p@s:s [::1]:7000");
  REQUIRE(ParseSourceAddress("redis://secret@host")->password == "secret");
  REQUIRE(ParseSourceAddress("redis://host")->Name() == "host:6379");
  REQUIRE_FALSE(full.uses_tls);
  REQUIRE(ParseSourceAddress("rediss://host")->uses_tls);
  for (const char* url :
       {"http://:secret@h", ":secret@h", "redis://:secret@", "redis://:secret",
        "redis://:secret@h:70000", "redis://:secret%4@h", "redis://:secret@h/2"}) {
    REQUIRE(absl::IsInvalidArgument(ParseSourceAddress(url).status()));
    REQUIRE_THAT(ErrorOf(ParseSourceAddress(url)), !Contains("secret"));
  }
}

}  // namespace
}  // namespace nokv::backup::follow_test
