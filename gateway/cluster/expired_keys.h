// Finds the keys of a cluster that have expired, for keyspace events.
//
// A cluster doesn't delete an expired key: its version becomes invisible. So while a gateway wants
// events of expired keys, each write that gives a key a new expiry also stores a *due record*. Due
// records are ordered by the time of the expiry:
//
//   record = FF 'd' expiry_ms:u64, big-endian, then the key of the object -> an empty value
//
// Every gateway looks for due records whose time has come, and removes them. The gateway that
// removes a record reads the key as it was in the last millisecond before that time. If the key
// still had this expiry, the gateway reports it as expired. So no expired key is reported twice,
// and keys that were deleted or got another expiry are not reported.
//
// If no gateway removes a due record, the record itself expires kLife after its time.
//
// The cluster keeps removed records for some minutes, and a search takes time to pass them. So each
// gateway continues where its last search has ended. It doesn't find records that are stored later
// under an earlier time. These need no report: the key was written after its own expiry, so no
// client has ever seen this version.
//
// Thread-safety: none; the caller waits.
#pragma once

#include "engine/base/executor.h"
#include "gateway/backend/key_encoding.h"
#include "percolator/client/blocking_client.h"
#include "percolator/client/client.h"

#include <absl/time/time.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::cluster {

// Returns the write of a due record. `expiry_ms` is the expiry of the key's version
// (client::Value::expiry_ms).
client::Mutation DueRecord(uint64_t expiry_ms, std::string_view object_key);

// Returns the lower bound of the due records with this time.
std::string DueStart(uint64_t expiry_ms);

// Returns the end of the time to search next. Other gateways may have removed many records since
// `from_ms`, and one scan could not pass all of them before its timeout.
uint64_t EndOfPart(uint64_t from_ms, uint64_t now_ms);

struct ExpiredPage {
  std::vector<backend::DecodedKey> keys;
  bool has_more = false;  // Other keys may have expired already.
};

class ExpiredKeys {
 public:
  static constexpr absl::Duration kLife = absl::Hours(24);
  static constexpr uint32_t kKeysPerCall = 1000;

  // Both arguments must outlive this object. `client` must be for system keys
  // (mvcc::KeyOwner::kSystem), and `executor` must run its callbacks.
  ExpiredKeys(client::Client& client, Executor& executor)
      : client_(client),
        executor_(executor),
        waiting_client_(client, executor),
        next_(DueStart(0)) {}

  // Returns keys that have expired. Each key is returned only once in the whole cluster. Handles up
  // to kKeysPerCall due records. A page can be empty although there are more keys, for example if
  // all keys of its records have got a new expiry. Keys that can't be read now are tried again in
  // later calls, at most kKeysPerCall of them.
  absl::StatusOr<ExpiredPage> Take();

 private:
  enum class KeyState { kNotExpired, kExpired, kUnread };

  // A transaction that removes due records.
  struct Removal {
    mvcc::Timestamp start;
    std::vector<std::string> due_keys;  // Ascending.
  };

  // True if the records were removed by this transaction.
  absl::StatusOr<bool> Remove(const Removal& removal);
  // Ends `unknown_`, and returns its expired keys if it has committed.
  absl::StatusOr<ExpiredPage> ResolveUnknown();
  // Returns the keys of these removed records that have expired.
  std::vector<backend::DecodedKey> KeepExpired(std::vector<std::string> due_keys);
  std::vector<KeyState> ReadStates(const std::vector<std::string>& due_keys);

  client::Client& client_;
  Executor& executor_;
  client::BlockingClient waiting_client_;
  std::string next_;                 // Where the search continues.
  std::vector<std::string> unread_;  // Removed due records whose keys must be read again.
  uint64_t retry_ms_ = 0;            // Not before this time.
  std::optional<Removal> unknown_;   // Its commit has timed out, and may have taken effect.
};

}  // namespace nokv::cluster
