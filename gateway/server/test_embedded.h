// Runs commands of clients with an EmbeddedBackend over the real engine, on a file system in
// memory. For tests.
//
// Thread-safety: none.
#pragma once

#include "gateway/backend/test_fixture.h"
#include "gateway/server/client_batch.h"

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace nokv::server {

class EmbeddedServer {
 public:
  using Words = std::vector<std::string>;

  EmbeddedServer() { Begin(); }

  explicit EmbeddedServer(uint64_t reserve_bytes) : storage(reserve_bytes) { Begin(); }

  // Simulates a kill and a restart of the process. All clients are new.
  void Reopen() {
    commands_.reset();
    host_.reset();
    storage.Reopen();
    Begin();
  }

  // Adds a command of the client to the batch.
  void Add(uint64_t client_id, const Words& words) {
    command::Session& session = sessions_[client_id];
    session.id = client_id;
    session.is_authenticated = true;
    const size_t first = commands_->words()->size();
    for (const std::string& word : words) {
      kept_.push_back(word);
      commands_->words()->push_back(kept_.back());
    }
    commands_->Add(session, first, words.size());
  }

  void Run() {
    bool is_done = false;
    storage.backend->Execute(*commands_, [&] { is_done = true; });
    REQUIRE(is_done);
    commands_->Clear();
    kept_.clear();
    storage.executor.RunUntilIdle();
  }

  std::string TakeReplies(uint64_t client_id) {
    return std::exchange(sessions_[client_id].output, {});
  }

  // Runs one command of client 1 in its own batch; returns the reply.
  std::string operator()(const Words& words) {
    Add(1, words);
    Run();
    return TakeReplies(1);
  }

  backend::Fixture storage;

 private:
  void Begin() {
    sessions_.clear();
    host_.emplace(storage.clock, *storage.backend);
    host_->size_limit = &storage.backend->size_limit();
    commands_.emplace(*host_);
  }

  std::optional<command::Host> host_;
  std::optional<ClientBatch> commands_;
  std::map<uint64_t, command::Session> sessions_;
  std::deque<std::string> kept_;
};

}  // namespace nokv::server
