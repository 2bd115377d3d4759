// Tests the figures that a batch reports about its commands, and CLIENT PAUSE.
#include "gateway/command/test_client.h"
#include "gateway/script/sha1.h"
#include "gateway/server/client_batch.h"

#include <catch2/catch.hpp>

#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::server {
namespace {

using Catch::Contains;

// Runs each command of one client in a batch of its own.
class ReportingClient {
 public:
  // Returns the replies. If `nanos` is not 0, the backend reports that the command took this long.
  std::string operator()(std::initializer_list<std::string_view> words, uint64_t nanos = 0) {
    ClientBatch batch(client.host);
    batch.words()->insert(batch.words()->end(), words);
    batch.Add(client.session, 0, words.size());
    CHECK(batch.Run(0, client.keyspace).ok());
    if (runs_twice) CHECK(batch.Run(0, client.keyspace).ok());
    if (nanos != 0) batch.NoteDone(0, nanos);
    batch.CountReplies(1000);
    monitored += batch.MonitorLines();
    batch.ReturnPostponed();
    return std::exchange(client.session.output, {});
  }

  std::vector<std::string> SlowWords() const {
    std::vector<std::string> words;
    for (const command::SlowCommand& slow : client.host.times.slow_log.entries()) {
      words.push_back(slow.words[0]);
    }
    return words;
  }

  command::Client client;
  bool runs_twice = false;
  std::string monitored;
};

TEST_CASE("only commands that took long are logged", "[server]") {
  ReportingClient client;
  client.client.host.times.latency.set_threshold_millis(50);
  client({"PING"}, 9'999'999);
  client({"KEYS", "*"}, 10'000'000);
  client({"GET", "k"}, 70'000'000);
  CHECK(client.SlowWords() == std::vector<std::string>{"GET", "KEYS"});
  CHECK(client.client.host.times.slow_log.entries()[0].nanos == 70'000'000);
  CHECK(client.client.host.times.latency.events().size() == 1);
  CHECK(client.client.host.times.latency.events().at("fast-command").max_millis == 70);
}

TEST_CASE("a command that waits has no time of reply yet", "[server]") {
  ReportingClient client;
  const command::Statistics& statistics = client.client.host.statistics;
  client({"PING"});
  CHECK(statistics.reply_nanos.count(0) == 1);
  CHECK(client({"BLPOP", "list", "0"}).empty());
  CHECK(statistics.reply_nanos.count(0) == 1);
}

TEST_CASE("the commands of a MULTI block are logged once, without EXEC", "[server]") {
  ReportingClient client;
  client.runs_twice = true;
  client.client.host.times.slow_log.set_threshold_micros(0);
  client({"MULTI"});
  client({"SET", "k", "v"});
  client({"EXEC"});
  CHECK(client.SlowWords() == std::vector<std::string>{"SET", "MULTI"});
}

TEST_CASE("the slow commands of many scripts need a bounded amount of memory", "[server]") {
  ReportingClient client;
  command::Host& host = client.client.host;
  host.times.slow_log.set_threshold_micros(0);
  host.times.slow_log.set_entries_max(10);
  constexpr std::string_view kScript = "for i = 1, 100 do redis.call('ECHO', KEYS[1] .. i) end";
  ClientBatch batch(host);
  const std::vector<std::string> names = {"a", "b", "c", "d", "e"};
  for (const std::string& name : names) {
    const size_t first = batch.words()->size();
    batch.words()->insert(batch.words()->end(), {"EVAL", kScript, "1", name});
    batch.Add(client.client.session, first, 4);
  }
  for (size_t i = 0; i < batch.size(); ++i) CHECK(batch.Run(i, client.client.keyspace).ok());
  CHECK(batch.slow_commands() <= 30);
  batch.CountReplies(1000);
  const auto& entries = host.times.slow_log.entries();
  REQUIRE(entries.size() == 10);
  CHECK(entries[0].words[0] == "EVAL");
  CHECK(entries[1].words[1] == "e100");
}

TEST_CASE("MONITOR shows a command once, and the commands of a block before EXEC", "[server]") {
  ReportingClient client;
  client.runs_twice = true;
  client.client.session.peer_address = "peer";
  client({"SET", "before", "v"});
  client({"MONITOR"});
  client({"GET", "a b\n"});
  client({"MULTI"});
  client({"INCR", "n"});
  client({"EXEC"});
  std::string shown;
  for (size_t at = 0; at < client.monitored.size();) {
    const size_t bracket = client.monitored.find('[', at);
    const size_t end = client.monitored.find("\r\n", at) + 2;
    shown += client.monitored.substr(bracket, end - bracket);
    at = end;
  }
  CHECK(shown ==
        "[0 peer] \"GET\" \"a b\\n\"\r\n[0 peer] \"MULTI\"\r\n[0 peer] \"INCR\" \"n\"\r\n"
        "[0 peer] \"EXEC\"\r\n");
}

TEST_CASE("the lines for MONITOR need a bounded amount of memory", "[server]") {
  ReportingClient client;
  client({"MONITOR"});
  const std::string large(1 << 20, '\0');  // Four times as long in a line.
  client({"EVAL", "for i = 1, 100 do redis.call('ECHO', ARGV[1]) end", "0", large});
  CHECK(client.monitored.size() >= command::kMonitorBytesMax);
  CHECK(client.monitored.size() < command::kMonitorBytesMax + 4 * large.size() + 1000);
}

TEST_CASE("CLIENT PAUSE holds back commands that may write, but not wrong ones", "[server]") {
  ReportingClient client;
  command::Host& host = client.client.host;
  client({"MULTI"});
  client({"SET", "k", "v"});
  host.clients.pause.Begin(host.now_ms() + 1000, false);
  CHECK(client({"EXEC"}).empty());
  CHECK(client.client.session.is_asleep);
  CHECK(client.client.session.postponed == "*1\r\n$4\r\nEXEC\r\n");
  CHECK(host.clients.pause.TakeReleased().empty());

  client.client.session.is_asleep = false;
  client.client.session.block.reset();
  CHECK(client({"SET", "k"}) == "-ERR wrong number of arguments for 'set' command\r\n");
  CHECK(client({"GET", "k"}) == "$-1\r\n");
  CHECK(client({"EVAL_RO", "return 1", "0"}) == ":1\r\n");
  CHECK(client({"EVAL", "return 1", "0"}).empty());

  host.clients.pause.End();
  CHECK(host.clients.pause.TakeReleased() == std::set<uint64_t>{7});
  client.client.session.is_asleep = false;
  CHECK(client({"EVAL", "return 1", "0"}) == ":1\r\n");
}

TEST_CASE("CLIENT PAUSE knows scripts and functions without writes", "[server]") {
  ReportingClient client;
  command::Host& host = client.client.host;
  const std::string_view script = "#!lua flags=no-writes\nreturn 1";
  const std::string sha = script::Sha1Hex(script);
  client({"SCRIPT", "LOAD", script});
  client({"FUNCTION", "LOAD",
          "#!lua name=lib\nredis.register_function{function_name='reads', "
          "callback=function() return 2 end, flags={'no-writes'}}\n"
          "redis.register_function('writes', function() return 3 end)"});
  host.clients.pause.Begin(host.now_ms() + 1000, false);
  CHECK(client({"EVAL", script, "0"}) == ":1\r\n");
  CHECK(client({"EVALSHA", sha, "0"}) == ":1\r\n");
  CHECK(client({"FCALL", "reads", "0"}) == ":2\r\n");
  CHECK(client({"FCALL", "writes", "0"}).empty());
  CHECK(std::exchange(client.client.session.is_asleep, false));
  CHECK(client({"PUBLISH", "c", "x"}).empty());
  CHECK(client.client.session.is_asleep);
}

}  // namespace
}  // namespace nokv::server
