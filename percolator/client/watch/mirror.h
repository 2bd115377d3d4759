// A copy of a key range in memory that keeps itself up to date.
//
// The rows always show the range as it was between two transactions. The mirror loads a snapshot,
// applies the changes of a watch, and removes rows when they expire. If the watch fails, the mirror
// keeps its rows until it has loaded a new snapshot.
//
// Thread-safety: safe. Destroy a mirror before its client.
#pragma once

#include "percolator/client/watch/watch.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::client {

using MirrorRows = std::map<std::string, Value, std::less<>>;

struct MirrorUpdate {
  enum class Kind : uint8_t {
    kSnapshot,     // All rows were replaced by the snapshot at `at`.
    kTransaction,  // A whole transaction has committed `changes` at `at`.
    kExpiry,       // `changes` deletes the rows that have expired by `at`.
    kProgress,     // The rows equal the snapshot at `at`.
  };

  Kind kind = Kind::kProgress;
  mvcc::Timestamp at = {};
  std::vector<KeyChange> changes = {};  // With their previous values.
};

struct MirrorOptions {
  KeyRange range = {};
  // Runs after each update, on the client's executor and under the mirror's lock. So it must not
  // block, call the mirror or destroy it. It doesn't run after the mirror's destructor.
  std::function<void(const MirrorUpdate&, const MirrorRows&)> on_update = {};
  // The mirror stops for good (Cause::kTooLarge) if its rows need more memory. While it loads a new
  // snapshot, it has the rows twice.
  size_t bytes_max = size_t{1} << 30;
};

class Mirror {
 public:
  // Returns at once, without rows. Database::NewMirror() waits for them.
  Mirror(Client& client, Executor& executor, MirrorOptions options);
  ~Mirror();

  Mirror(const Mirror&) = delete;
  Mirror& operator=(const Mirror&) = delete;

  std::optional<Value> Get(std::string_view key) const;

  // The rows don't change while `read` runs. It must not call the mirror.
  void Read(const std::function<void(const MirrorRows&)>& read) const;

  // The rows have all commits up to here. 0 before the first snapshot.
  mvcc::Timestamp resolved() const;

  // Tells why the rows fall behind. OK while the mirror loads or follows the cluster.
  absl::Status health() const;

  // Blocks until the rows have all commits up to `at`, such as the caller's own. Fails at the
  // timeout, or when the mirror meets a failure. Without a change in the range, it takes up to 2 s.
  absl::Status WaitFor(mvcc::Timestamp at, absl::Duration timeout = kDefaultTimeout);

 private:
  class State;

  Executor& executor_;
  const std::shared_ptr<State> state_;
};

}  // namespace nokv::client
