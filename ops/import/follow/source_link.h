// Talks to the source over one connection: logs in, sends commands, and buffers what arrives.
//
// Unavailable means that a new connection may work. Other failures need the user.
//
// Thread-safety: none.
#pragma once

#include "engine/base/clock.h"
#include "ops/import/follow/connection.h"
#include "ops/import/follow/source_address.h"

#include <atomic>
#include <functional>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::backup {

struct Source {
  SourceAddress address = {};
  // Several threads may call this at once.
  std::function<absl::StatusOr<std::unique_ptr<Connection>>(const SourceAddress&)> connect = {};
  std::string shard_name = {};  // Set for a shard of a Redis Cluster, whose address may change.
  bool has_answered = false;    // The address has worked, so a failure to connect may pass.

  std::string Name() const { return shard_name.empty() ? address.Name() : shard_name; }
};

// Fields of INFO.
struct SourceInfo {
  std::string id = {};  // The replication ID, which names the history of the data.
  std::string previous_id = {};
  uint64_t offset = 0;
  bool is_replica = false;
  bool is_cluster = false;
  bool is_loading = false;
  bool has_keys = false;
};

class SourceLink {
 public:
  // Connects and logs in. Waiting ends when `is_stopped` is set. All arguments must outlive the
  // link.
  static absl::StatusOr<std::unique_ptr<SourceLink>> Open(const Source& source, Clock& clock,
                                                          const std::atomic<bool>& is_stopped);

  absl::Status Send(std::initializer_list<std::string_view> words);

  absl::Status SendEncoded(std::string_view commands) { return connection_->Send(commands); }

  absl::StatusOr<std::string> AwaitLine();

  // Returns the next `bytes` bytes, which stay in the buffer.
  absl::StatusOr<std::string_view> Await(size_t bytes);

  // Removes a string whose length has been read, and the line end after it.
  absl::StatusOr<std::string> TakeText(int64_t length);

  // Returns the first line of the reply, which may be an error.
  absl::StatusOr<std::string> Ask(std::initializer_list<std::string_view> words);

  // Returns a reply that is one string. FailedPrecondition if the source refuses the command.
  absl::StatusOr<std::string> AskText(std::string_view command, std::string_view argument);

  // FailedPrecondition if the source doesn't offer INFO to this user.
  absl::StatusOr<SourceInfo> AskInfo(std::string_view section);

  // Returns the failure that an unexpected reply to `command` means.
  absl::Status Refusal(std::string_view command, std::string_view line) const;

  // Waits briefly for more bytes. Fails if there were none for a minute.
  absl::Status Fill();

  // Removes a line from the buffer if it has a whole one. Skips empty lines, with which the source
  // keeps the connection alive.
  absl::StatusOr<std::optional<std::string>> TakeLine();

  std::string_view buffered() const { return buffer_; }

  void Consume(size_t bytes) { buffer_.erase(0, bytes); }

 private:
  SourceLink(std::unique_ptr<Connection> connection, const Source& source, Clock& clock,
             const std::atomic<bool>& is_stopped);

  absl::Status LogIn();
  absl::Status NoRedis() const;

  const std::unique_ptr<Connection> connection_;
  const SourceAddress& address_;
  Clock& clock_;
  const std::atomic<bool>& is_stopped_;
  std::vector<char> received_;
  std::string buffer_;
  uint64_t silent_nanos_ = 0;  // For how long Fill() has waited in vain.
};

// Returns the error for a source that is given up. `cause` is Unavailable.
absl::Status CannotCopy(const Source& source, const absl::Status& cause, bool has_answered);

// Returns the start of a text from the source, with escapes for bytes that are not printable.
std::string Printable(std::string_view text);

}  // namespace nokv::backup
