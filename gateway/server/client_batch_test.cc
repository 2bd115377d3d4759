// Tests commands that run again, or that fail after they have run.
#include "gateway/server/client_batch.h"

#include "gateway/command/access/sessions.h"
#include "gateway/command/test_client.h"

#include <catch2/catch.hpp>

#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::server {
namespace {

// The commands of one client in a batch.
struct Pipeline {
  void Add(std::initializer_list<std::string_view> words) { AddFor(client.session, words); }

  // Adds a command of any client.
  void AddFor(command::Session& session, std::initializer_list<std::string_view> words) {
    const size_t first = batch.words()->size();
    batch.words()->insert(batch.words()->end(), words);
    batch.Add(session, first, words.size());
  }

  // Runs all commands in order, without errors of the keyspace.
  void Run() {
    for (size_t i = 0; i < batch.size(); ++i) CHECK(batch.Run(i, client.keyspace).ok());
  }

  command::Client client;
  ClientBatch batch{client.host};
};

TEST_CASE("if EXEC fails, SELECT and HELLO of its block have no effect", "[server]") {
  const bool is_last = GENERATE(true, false);
  Pipeline pipeline;
  pipeline.Add({"MULTI"});
  pipeline.Add({"SELECT", "3"});
  pipeline.Add({"HELLO", "3"});
  pipeline.Add({"EXEC"});
  if (!is_last) pipeline.Add({"SET", "k", "v"});
  pipeline.Run();
  const command::Session& session = pipeline.client.session;
  CHECK(session.database == 3);
  CHECK(session.protocol == resp::Protocol::kResp3);

  pipeline.batch.Fail(3, ResourceExhaustedError("the disk is full"));
  CHECK(session.database == 0);
  CHECK(session.protocol == resp::Protocol::kResp2);
  if (is_last) return;
  CHECK(pipeline.batch.Run(4, pipeline.client.keyspace).ok());
  CHECK(*pipeline.client.keyspace.Find(0, "k") != nullptr);
}

TEST_CASE("if EXEC runs again and does nothing, SELECT of its block has no effect", "[server]") {
  const bool selects_again = GENERATE(false, true);
  Pipeline pipeline;
  pipeline.Add({"WATCH", "k"});
  pipeline.Add({"MULTI"});
  pipeline.Add({"SELECT", "3"});
  pipeline.Add({"EXEC"});
  if (selects_again) pipeline.Add({"SELECT", "5"});
  pipeline.Run();
  CHECK(pipeline.client.session.database == (selects_again ? 5 : 3));

  CHECK(pipeline.client.keyspace.Put(0, "k", {}).ok());  // Another client sets the key.
  CHECK(pipeline.batch.Run(3, pipeline.client.keyspace).ok());
  CHECK_THAT(pipeline.client.session.output, Catch::Contains("*-1\r\n"));
  CHECK(pipeline.client.session.database == (selects_again ? 5 : 0));
}

TEST_CASE("an EXEC that runs again can't subscribe for good after a revoke", "[server][acl]") {
  Pipeline pipeline;
  command::Host& host = pipeline.client.host;
  pipeline.Add({"MULTI"});
  pipeline.Add({"SUBSCRIBE", "news"});
  pipeline.Add({"EXEC"});
  pipeline.Run();
  pipeline.batch.Fail(2, UnavailableError("no leader"));
  const absl::StatusOr<users::UserSet> revoked =
      users::UserSet().With({.users = {{.name = "default", .redis_rules = "+@all"}}}, 1);
  REQUIRE(revoked.ok());
  command::UseUsers(host, std::make_shared<users::UserSet>(*revoked));
  CHECK(host.clients.killed.empty());
  CHECK(pipeline.batch.Run(2, pipeline.client.keyspace).ok());
  CHECK(host.clients.killed.size() == 1);
}

TEST_CASE("a WATCH that runs again replaces the stamps of its first run", "[server]") {
  const bool is_watched_before = GENERATE(false, true);
  Pipeline pipeline;
  if (is_watched_before) pipeline.client({"WATCH", "k"});
  pipeline.Add({"SET", "k", "v"});
  pipeline.Add({"WATCH", "k"});
  pipeline.Add({"MULTI"});
  pipeline.Add({"PING"});
  pipeline.Add({"EXEC"});
  const std::string replies = "+OK\r\n+OK\r\n+OK\r\n+QUEUED\r\n" +
                              std::string(is_watched_before ? "*-1\r\n" : "*1\r\n+PONG\r\n");
  pipeline.Run();
  CHECK(pipeline.client.session.output == replies);
  pipeline.Run();
  CHECK(pipeline.client.session.output == replies);
}

TEST_CASE("a WATCH that runs again adds no key that UNWATCH has removed", "[server]") {
  Pipeline pipeline;
  pipeline.Add({"WATCH", "k"});
  pipeline.Add({"UNWATCH"});
  pipeline.Run();
  pipeline.Run();
  CHECK(pipeline.client.session.watched.empty());
}

TEST_CASE("an EXEC that runs again keeps the keys that were watched after it", "[server]") {
  Pipeline pipeline;
  pipeline.Add({"MULTI"});
  pipeline.Add({"UNWATCH"});
  pipeline.Add({"EXEC"});
  pipeline.Add({"WATCH", "k"});
  pipeline.Run();
  pipeline.Run();
  CHECK(pipeline.client.session.watched.size() == 1);
}

TEST_CASE("a block names the keys that its commands need, in their databases", "[server]") {
  Pipeline pipeline;
  pipeline.Add({"MULTI"});
  pipeline.Add({"SET", "a", "v", "EX", "10"});
  pipeline.Add({"SET", "b", "v", "KEEPTTL"});
  pipeline.Add({"SELECT", "3"});
  pipeline.Add({"SET", "c", "v", "EX", "10", "nx"});
  pipeline.Add({"SELECT", "16"});  // There is no such database.
  pipeline.Add({"GET", "d"});
  pipeline.Run();
  pipeline.Add({"EXEC"});
  std::vector<backend::KeyUse> keys;
  pipeline.batch.NameBlockKeys(pipeline.batch.size() - 1, &keys);
  std::string text;
  for (const backend::KeyUse& use : keys) {
    text += fmt::format("{}{}{} ", use.key, use.database, use.is_blind ? " blind" : "");
  }
  CHECK(text == "a0 blind b0 c3 d3 ");
}

TEST_CASE("a command that waits holds back the later ones of its client", "[server]") {
  Pipeline pipeline;
  command::Session& session = pipeline.client.session;
  pipeline.Add({"BLPOP", "k", "0"});
  pipeline.Add({"LLEN", "k"});
  pipeline.Run();
  pipeline.batch.ReturnPostponed();
  pipeline.batch.SettleWaits(0);
  CHECK(session.output.empty());
  CHECK(session.is_asleep);
  CHECK(std::exchange(session.postponed, {}) ==
        "*3\r\n$5\r\nBLPOP\r\n$1\r\nk\r\n$1\r\n0\r\n*2\r\n$4\r\nLLEN\r\n$1\r\nk\r\n");
  pipeline.batch.Clear();

  // Another client pushes an element.
  command::Session other;
  other.id = 8;
  other.is_authenticated = true;
  pipeline.AddFor(other, {"RPUSH", "k", "x"});
  pipeline.Run();
  pipeline.batch.SettleWaits(0);
  CHECK(pipeline.client.host.clients.waiters.TakeWoken() == std::vector<uint64_t>{session.id});
}

TEST_CASE("elements that a script adds wake a waiting client", "[server]") {
  const bool is_in_block = GENERATE(false, true);
  Pipeline pipeline;
  pipeline.Add({"BLPOP", "k", "0"});
  pipeline.Run();
  pipeline.batch.ReturnPostponed();
  pipeline.batch.SettleWaits(0);
  pipeline.batch.Clear();

  command::Session other;
  other.id = 8;
  other.is_authenticated = true;
  if (is_in_block) pipeline.AddFor(other, {"MULTI"});
  pipeline.AddFor(other, {"EVAL", "redis.call('set', 'a', 1) redis.call('rpush', 'k', 'x')", "0"});
  if (is_in_block) pipeline.AddFor(other, {"EXEC"});
  pipeline.Run();
  pipeline.batch.SettleWaits(0);
  CHECK(pipeline.client.host.clients.waiters.TakeWoken() ==
        std::vector<uint64_t>{pipeline.client.session.id});
}

TEST_CASE("a BLPOP whose change was lost waits, unless later commands have run", "[server]") {
  const bool has_later = GENERATE(false, true);
  Pipeline pipeline;
  const command::Session& session = pipeline.client.session;
  pipeline.client({"RPUSH", "k", "x"});
  pipeline.Add({"BLPOP", "k", "0"});
  if (has_later) pipeline.Add({"PING"});
  pipeline.Run();
  CHECK_THAT(session.output, Catch::StartsWith("*2\r\n$1\r\nk\r\n$1\r\nx\r\n"));

  // It runs again, and now there is no element.
  const absl::Status status = pipeline.batch.Run(0, pipeline.client.keyspace);
  CHECK(status.ok() == !has_later);
  if (!status.ok()) pipeline.batch.Fail(0, status);
  pipeline.batch.ReturnPostponed();
  pipeline.batch.SettleWaits(0);
  CHECK(session.is_asleep == !has_later);
  if (!has_later) {
    CHECK(session.output.empty());
    return;
  }
  CHECK_THAT(session.output, Catch::StartsWith("-TRYAGAIN NoKV: not executed"));
  CHECK_THAT(session.output, Catch::EndsWith("+PONG\r\n"));
}

}  // namespace
}  // namespace nokv::server
