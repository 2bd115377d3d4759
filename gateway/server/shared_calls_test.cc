// Tests that connections behave the same whether or not they share system calls.
#include "gateway/server/shared_calls.h"

#include "gateway/server/test_server.h"
#include "tests/support/skip.h"

#include <array>
#include <deque>

namespace nokv::server::shared_calls_test {
namespace {

// A connection and the other end of its socket.
struct Pair {
  Pair(const ServerOptions& options, command::Statistics& statistics) {
    std::array<int, 2> ends{};
    REQUIRE(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends.data()) == 0);
    client = ends[0];
    connection = std::make_unique<Connection>(ends[1], options, statistics);
    connection->session().is_authenticated = true;
  }

  ~Pair() { Close(); }

  Pair(const Pair&) = delete;
  Pair& operator=(const Pair&) = delete;

  void Close() {
    if (client >= 0) close(std::exchange(client, -1));
  }

  void Send(std::string_view bytes) const {
    REQUIRE(send(client, bytes.data(), bytes.size(), 0) == static_cast<ssize_t>(bytes.size()));
    connection->NoteReadable();
  }

  std::string ReceiveAll() const {
    std::string bytes;
    std::array<char, 65'536> room;
    for (ssize_t count = 0; (count = recv(client, room.data(), room.size(), 0)) > 0;) {
      bytes.append(room.data(), static_cast<size_t>(count));
    }
    return bytes;
  }

  // Returns the words of all commands that a batch gets.
  std::vector<std::string> RunBatch() const {
    backend::Arena arena;
    std::vector<std::string_view> words;
    connection->ReadCommands(arena, &words, [](size_t, size_t) { return true; });
    std::vector<std::string> copies(words.begin(), words.end());
    connection->EndBatch();
    return copies;
  }

  int client = -1;
  std::unique_ptr<Connection> connection;
};

struct Pairs {
  explicit Pairs(size_t count) : options{.uses_io_uring = GENERATE(true, false)}, calls(options) {
    if (options.uses_io_uring && !calls.is_available()) {
      tests::NoteSkipped("this system forbids io_uring");
    }
    for (size_t i = 0; i < count; ++i) {
      connections.push_back(all.emplace_back(options, host.statistics).connection.get());
    }
  }

  const ServerOptions options;
  MapBackend backend{SystemClock()};
  command::Host host{SystemClock(), backend};
  SharedCalls calls;
  std::deque<Pair> all;
  std::vector<Connection*> connections;
};

using Words = std::vector<std::string>;

TEST_CASE("connections that are read together get their own input", "[server][needs-io_uring]") {
  Pairs pairs(6);
  const std::string large(10'000, 'v');
  pairs.all[0].Send("GET a\r\nGET b\r\n");
  pairs.all[1].Send("GET unfini");
  pairs.all[2].Send(SetCommand("k", large));
  pairs.all[3].connection->NoteReadable();  // But it has nothing.
  pairs.all[4].Close();
  pairs.all[4].connection->NoteReadable();
  pairs.calls.Receive(pairs.connections);
  // Another batch may be full, so that the input waits.
  CHECK(pairs.all[0].connection->wants_batch());
  CHECK(pairs.all[0].connection->held_bytes() == (pairs.calls.is_available() ? 14 : 0));
  pairs.calls.Receive(pairs.connections);

  CHECK(pairs.all[0].RunBatch() == Words{"GET", "a", "GET", "b"});
  CHECK(pairs.all[2].RunBatch() == Words{"SET", "k", large});
  for (const size_t i : {1u, 3u, 4u, 5u}) CHECK(pairs.all[i].RunBatch().empty());
  for (size_t i = 0; i < pairs.all.size(); ++i) {
    CHECK_FALSE(pairs.all[i].connection->wants_batch());
    CHECK(pairs.all[i].connection->is_done() == (i == 4));
  }

  pairs.all[0].Send("PING\r\n");
  pairs.all[1].Send("shed\r\n");
  pairs.all[5].Send("QUIT\r\n");
  pairs.calls.Receive(pairs.connections);
  CHECK(pairs.all[0].RunBatch() == Words{"PING"});
  CHECK(pairs.all[1].RunBatch() == Words{"GET", "unfinished"});
  CHECK(pairs.all[5].RunBatch() == Words{"QUIT"});
}

TEST_CASE("a full or closed socket doesn't hold up the replies of others",
          "[server][needs-io_uring]") {
  Pairs pairs(2 * SharedCalls::kConnectionsMax + 1);
  std::string large;
  while (large.size() < 4 << 20) large += std::to_string(large.size());
  for (size_t i = 0; i < pairs.all.size(); ++i) {
    pairs.connections[i]->session().output = i == 0 ? large : std::to_string(i);
  }
  pairs.all[1].Close();
  std::string received;
  while (received.size() < large.size()) {
    for (int i = 0; i < 2; ++i) {  // The second time, the socket is full.
      pairs.connections[0]->NoteWritable();
      pairs.connections[2]->session().output += '!';
      pairs.calls.Send(pairs.connections);
      for (Connection* const connection : pairs.connections) connection->Flush();
    }
    const std::string part = pairs.all[0].ReceiveAll();
    REQUIRE_FALSE(part.empty());
    received += part;
  }
  CHECK(received == large);
  CHECK(pairs.connections[1]->is_done());
  CHECK(pairs.all[2].ReceiveAll().starts_with("2!!"));
  for (size_t i = 3; i < pairs.all.size(); ++i) {
    CHECK(pairs.all[i].ReceiveAll() == std::to_string(i));
  }
}

TEST_CASE("many clients get their own replies, also if the batches are full", "[server]") {
  Fixture fixture({.batch_commands_max = 20, .uses_io_uring = GENERATE(true, false)});
  std::deque<Peer> peers;
  while (peers.size() < 150) peers.emplace_back(fixture.port());
  for (size_t round = 0; round < 10; ++round) {
    const auto value_of = [round](size_t i) {
      return std::string(i * round * 7, 'v') + std::to_string(i);
    };
    for (size_t i = 0; i < peers.size(); ++i) {
      peers[i].Send(SetCommand(std::to_string(i), value_of(i)) + fmt::format("GET {}\r\n", i));
      if (round == 9) peers[i].FinishSending();
    }
    for (size_t i = 0; i < peers.size(); ++i) {
      const std::string reply =
          fmt::format("+OK\r\n${}\r\n{}\r\n", value_of(i).size(), value_of(i));
      REQUIRE(peers[i].Receive(reply.size()) == reply);
    }
  }
}

}  // namespace
}  // namespace nokv::server::shared_calls_test
