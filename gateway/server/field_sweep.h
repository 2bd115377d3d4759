// Removes the expired fields of hashes in the background, and reports them to clients.
//
// A step is a batch of the backend, with one command for each hash. So it takes turns with the
// commands of clients, and WATCH notices it. An embedded backend names the hashes itself. On a
// cluster, another thread finds them and puts them into the inbox.
//
// Thread-safety: only the inbox is safe.
#pragma once

#include "gateway/backend/backend.h"
#include "gateway/command/host.h"
#include "gateway/server/client_batch.h"
#include "gateway/server/expired_inbox.h"

#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace nokv::server {

class FieldSweep final : private backend::CommandBatch {
 public:
  FieldSweep(command::Host& host, backend::Backend& backend)
      : host_(host), backend_(backend), reporter_(host) {}

  ExpiredInbox& inbox() { return inbox_; }

  // Begins a step if one is due at `now_ms` of Host::now_ms(). Call this when the backend can take
  // a batch. Events go to the outbox.
  void Advance(uint64_t now_ms);

  // True while the backend uses this object.
  bool is_open() const { return is_open_; }

  // True if the next step should begin at once.
  bool is_behind() const { return is_behind_ && !host_.clients.pause.is_on(); }

 private:
  using Key = std::pair<int, std::string>;  // With its database.

  struct Removal {
    Key key;
    uint64_t fields = 0;
    bool has_more = false;
  };

  void FindHashes();
  void Finish();

  size_t size() const override { return removals_.size(); }

  backend::Traits TraitsOf(size_t index) const override {
    return {.client = index, .may_write = true, .batching = backend::Batching::kAny};
  }

  void NameKeys(size_t index, std::vector<backend::KeyUse>* keys) const override;
  absl::Status Run(size_t index, backend::Keyspace& keyspace) override;
  void Fail(size_t index, const absl::Status& cause) override;

  bool wants_expired_keys() const override { return reporter_.wants_expired_keys(); }

  void NoteExpired(int database, std::string_view key) override {
    reporter_.NoteExpired(database, key);
  }

  void NoteEvicted(int database, std::string_view key) override {
    reporter_.NoteEvicted(database, key);
  }

  void NoteEndedHash(int database, std::string_view key, uint64_t fields) override {
    reporter_.NoteEndedHash(database, key, fields);
  }

  command::Host& host_;
  backend::Backend& backend_;
  ClientBatch reporter_;  // Has no commands. The backend removes keys during any batch.
  ExpiredInbox inbox_;
  std::set<Key> waiting_;
  std::vector<Removal> removals_;  // The open step.
  size_t fields_max_ = 0;          // For each of them.
  uint64_t ended_ms_ = 0;          // When the last step ended.
  uint64_t next_ms_ = 0;
  bool is_open_ = false;
  bool is_behind_ = false;
};

}  // namespace nokv::server
