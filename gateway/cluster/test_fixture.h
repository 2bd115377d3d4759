// Runs commands of clients with a ClusterBackend on a simulated cluster, in one thread and virtual
// time. For tests.
//
// Thread-safety: none.
#pragma once

#include "gateway/cluster/cluster_backend.h"
#include "gateway/server/client_batch.h"
#include "percolator/client/testing/test_world.h"

#include <catch2/catch.hpp>

#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::cluster {

using client::TestWorld;
using Fate = TestWorld::Fate;
using Words = std::vector<std::string>;

inline constexpr std::string_view kOk = "+OK\r\n";
inline constexpr std::string_view kNil = "$-1\r\n";

inline std::string Bulk(const std::string& text) {
  return "$" + std::to_string(text.size()) + "\r\n" + text + "\r\n";
}

// Adds a command of the client to the batch. `kept` gets its words, and must outlive the batch.
inline void AddCommand(server::ClientBatch& commands, command::Session& session,
                       std::deque<std::string>& kept, const Words& words) {
  const size_t first = commands.words()->size();
  for (const std::string& word : words) commands.words()->push_back(kept.emplace_back(word));
  commands.Add(session, first, words.size());
}

// Only a server runs commands that a batch has postponed.
inline ClusterOptions WithWholeBatches(ClusterOptions options) {
  options.batch_time = absl::InfiniteDuration();
  return options;
}

struct Fixture {
  explicit Fixture(const ClusterOptions& options = {},
                   const std::vector<std::string>& borders = {"\xff", "\xffr\x01", "\xffs"})
      : world(borders),
        client({.network = world,
                .pd = world,
                .timer = world.time,
                .clock = world.time,
                .executor = world.time},
               {.key_owner = mvcc::KeyOwner::kSystem}),
        backend(client, world.time, world.time, WithWholeBatches(options)),
        host(world.time, backend),
        commands(host) {}

  // Adds a command of the client to the batch.
  void Add(uint64_t client_id, const Words& words) {
    command::Session& session = sessions[client_id];
    session.id = client_id;
    session.is_authenticated = true;
    AddCommand(commands, session, kept, words);
  }

  void Run() {
    bool is_done = false;
    backend.Execute(commands, [&] { is_done = true; });
    backend.Finish();
    REQUIRE(is_done);
    commands.Clear();
  }

  std::string TakeReplies(uint64_t client_id) {
    return std::exchange(sessions[client_id].output, {});
  }

  // Runs one command of client 1 in its own batch; returns the reply.
  std::string operator()(const Words& words) {
    Add(1, words);
    Run();
    return TakeReplies(1);
  }

  TestWorld world;
  client::Client client;
  ClusterBackend backend;
  command::Host host;
  server::ClientBatch commands;
  std::map<uint64_t, command::Session> sessions;
  std::deque<std::string> kept;
};

}  // namespace nokv::cluster
