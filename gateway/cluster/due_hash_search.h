// Finds the hashes of a cluster that have expired fields.
//
// The commit of such a hash keeps a record under the expiry of its first field (DueHashKey()). The
// record stays behind if the hash expires, or if a write replaces it without reading it. The search
// removes such stale records when they are due.
//
// Removed records make a scan slow for some minutes. So a pass begins shortly before the end of the
// last one. A restore or a slow commit can store earlier records, and a pass over all times finds
// these once a minute.
//
// Thread-safety: none; the caller waits.
#pragma once

#include "engine/base/executor.h"
#include "gateway/backend/key_encoding.h"
#include "percolator/client/blocking_client.h"
#include "percolator/client/client.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace nokv::cluster {

// Returns the write of a hash's record. If the hash ends with its fields, the value has its expiry
// and their number as varints. No read finds these if the hash expires before its commit.
client::Mutation DueHashRecord(std::string_view object_key, const backend::Object& hash);

struct DueHashPage {
  struct Hash {
    backend::DecodedKey key;
    // If not 0, the hash is gone because its last fields have expired. It is reported at most once.
    uint64_t ended_fields = 0;
  };

  std::vector<Hash> hashes = {};
  bool has_more = false;
};

class DueHashSearch {
 public:
  // The arguments are those of ExpiredKeys.
  DueHashSearch(client::Client& client, Executor& executor)
      : client_(client), executor_(executor), waiting_client_(client, executor) {}

  // Each pass returns a hash again, until its expired fields are removed.
  absl::StatusOr<DueHashPage> Next();

 private:
  // Without the payloads. An absent key has an empty object, and an unreadable one has none.
  using Objects = std::vector<std::optional<backend::Object>>;

  absl::StatusOr<DueHashPage> Examine(const std::vector<client::Row>& records, mvcc::Timestamp now);
  Objects Read(std::vector<client::GetRequest> requests);

  client::Client& client_;
  Executor& executor_;
  client::BlockingClient waiting_client_;
  std::string next_;           // Where the pass continues; empty between passes.
  uint64_t next_pass_ms_ = 0;  // The time of the records at which the next pass begins.
  uint64_t full_pass_ms_ = 0;  // When the next pass over all times is due.
  bool has_failed_ = false;    // A scan of this pass has failed, so the rest takes short steps.
};

}  // namespace nokv::cluster
