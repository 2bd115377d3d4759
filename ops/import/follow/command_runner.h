// Runs commands of the gateway for a replica, without a client.
//
// Thread-safety: none.
#pragma once

#include "engine/base/clock.h"
#include "gateway/backend/embedded.h"
#include "gateway/command/command.h"
#include "gateway/command/host.h"

#include <cstdint>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::backup {

using Words = std::span<const std::string_view>;

// Returns the subcommand that the words name, or else the command. Null if there is none.
const command::Command* CommandOf(Words words);

class CommandRunner {
 public:
  // `clock` has the real time.
  CommandRunner(backend::EmbeddedBackend& backend, Clock& clock);

  // Chooses where the next commands run.
  void Use(backend::Keyspace& keyspace, int database);

  backend::Keyspace& keyspace() const { return *keyspace_; }

  int database() const { return session_.database; }

  uint64_t real_time_ms() const { return host_.clock.WallMillis(); }

  // InvalidArgument with the text of an error reply. Words that the command stores must stay valid
  // until the batch ends. Unless `time_ms` is 0, the command gets it as the present time.
  // Unimplemented if the source may have got another result.
  absl::Status Run(Words words, uint64_t time_ms = 0);

  absl::Status Run(std::initializer_list<std::string_view> words) {
    return Run(Words(words.begin(), words.size()));
  }

  // Returns null if the key is absent. InvalidArgument if it has another type.
  absl::StatusOr<const backend::Object*> Find(std::string_view key, backend::ObjectType type);

  // Notes that the command's key stays, but may differ from the source in `what`, a constant.
  void NoteDifference(std::string_view what) { differences_.push_back(what); }

  std::vector<std::string_view> TakeDifferences() { return std::exchange(differences_, {}); }

 private:
  backend::EmbeddedBackend& backend_;
  command::Host host_;
  command::Session session_;
  backend::Keyspace* keyspace_ = nullptr;
  std::string reply_;
  std::vector<std::string_view> differences_;
};

}  // namespace nokv::backup
