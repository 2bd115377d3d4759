#include "gateway/command/test_client.h"

#include <catch2/catch.hpp>

namespace nokv::command {
namespace {

constexpr std::string_view kQueued = "+QUEUED\r\n";
constexpr std::string_view kAborted =
    "-EXECABORT Transaction discarded because of previous errors.\r\n";

TEST_CASE("EXEC runs the queued commands", "[command]") {
  Client client;
  CHECK(client({"SET", "n", "x"}) == kOk);
  CHECK(client({"MULTI"}) == kOk);
  CHECK(client({"INCR", "n"}) == kQueued);
  CHECK(client({"SET", "n", "5"}) == kQueued);
  CHECK(client({"INCR", "n"}) == kQueued);
  CHECK(client({"SELECT", "1"}) == kQueued);
  CHECK(client({"GET", "n"}) == kQueued);
  CHECK(client({"MULTI"}) == "-ERR MULTI calls can not be nested\r\n");
  CHECK(client({"WATCH", "n"}) == "-ERR WATCH inside MULTI is not allowed\r\n");
  // A command that fails doesn't keep the others from running.
  CHECK(client({"EXEC"}) == "*5\r\n" + std::string(kNotInteger) + "+OK\r\n:6\r\n+OK\r\n$-1\r\n");
  CHECK(client.session.database == 1);
  CHECK(client({"EXEC"}) == "-ERR EXEC without MULTI\r\n");
  client({"MULTI"});
  CHECK(client({"EXEC"}) == "*0\r\n");
}

TEST_CASE("a rejected command aborts the block", "[command]") {
  Client client;
  const auto rejected = GENERATE("NOSUCH", "GET", "CLIENT");
  client({"MULTI"});
  CHECK(client({"SET", "n", "1"}) == kQueued);
  CHECK(client({rejected}).starts_with("-ERR "));
  CHECK(client({"SET", "n", "2"}) == kQueued);
  CHECK(client({"EXEC"}) == kAborted);
  CHECK(client({"GET", "n"}) == kNil);

  client({"MULTI"});
  CHECK(client({"EXEC", "x"}).starts_with("-EXECABORT Transaction discarded because of: wrong"));
  CHECK(client({"PING"}) == "+PONG\r\n");
}

TEST_CASE("DISCARD and RESET forget the block", "[command]") {
  Client client;
  const bool resets = GENERATE(false, true);
  client({"WATCH", "n"});
  client({"MULTI"});
  client({"SET", "n", "1"});
  CHECK(client({resets ? "RESET" : "DISCARD"}) == (resets ? "+RESET\r\n" : kOk));
  CHECK(client({"DISCARD"}) == "-ERR DISCARD without MULTI\r\n");
  CHECK(client({"GET", "n"}) == kNil);
  client({"SET", "n", "2"});
  client({"MULTI"});
  CHECK(client({"EXEC"}) == "*0\r\n");  // The key is no longer watched.
}

TEST_CASE("EXEC does nothing if a watched key has changed", "[command]") {
  Client client;
  client({"SET", "n", "1", "PX", "1000"});
  const auto exec = [&client] {
    client({"MULTI"});
    client({"SET", "done", "1"});
    return client({"EXEC"});
  };
  const std::string done = "*1\r\n+OK\r\n";
  client({"WATCH", "n", "m"});
  CHECK(exec() == done);

  client({"WATCH", "n"});
  client({"SET", "n", "1"});
  CHECK(exec() == "*-1\r\n");
  CHECK(exec() == done);

  client({"WATCH", "n"});
  client({"DEL", "n"});
  CHECK(exec() == "*-1\r\n");

  client({"WATCH", "n"});
  client({"DEL", "n"});
  CHECK(exec() == done);

  client({"WATCH", "n"});
  client({"SET", "n", "1"});
  client({"UNWATCH"});
  CHECK(exec() == done);

  client({"SET", "n", "1", "PX", "1000"});
  client({"WATCH", "n"});
  client.clock.Advance(absl::Milliseconds(1001));
  CHECK(exec() == "*-1\r\n");
}

TEST_CASE("a key that is watched again needs no more memory", "[command]") {
  Client client;
  client({"WATCH", "n", "m"});
  const size_t bytes = client.session.watched_bytes;
  CHECK(bytes > 0);
  client({"WATCH", "m", "n", "n"});
  CHECK(client.session.watched_bytes == bytes);
  client({"UNWATCH"});
  CHECK(client.session.watched_bytes == 0);
}

}  // namespace
}  // namespace nokv::command
