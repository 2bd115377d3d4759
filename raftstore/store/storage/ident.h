// The ident of a database: a record that says to which store the database belongs. ../README.md has
// its format.
//
// Thread-safety: values. Functions that take a database are as safe as the database.
#pragma once

#include "engine/base/cluster_version.h"
#include "engine/base/status.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace nokv {
class DB;
}

namespace nokv::store {

// The content of the record.
struct Ident {
  uint64_t cluster_id = 0;
  uint64_t store_id = 0;
  uint64_t identity = 0;     // Random. A new directory of the same store gets another one.
  uint64_t incarnation = 0;  // Rises with each start. Other stores drop messages with a lower one.
  // True if PD has registered `identity` for this store ID. PD then refuses all other identities.
  // Before that, the store neither votes nor acknowledges entries, because an earlier directory
  // with the same store ID may have been lost after it had voted.
  bool is_admitted = false;
  // The last cluster version that PD reported (engine/base/cluster_version.h). Never decreases.
  uint32_t cluster_version = kClusterVersionMin;
  // The restore that has closed the store (restore_fence.h), or 0. Programs without restores can't
  // read the record while it is set.
  uint64_t restore_id = 0;

  friend bool operator==(const Ident&, const Ident&) = default;
};

// Encodes the record. While the cluster version is 1, the result can be read by programs that don't
// know cluster versions.
std::string Encode(const Ident& ident);

// DataLoss if the bytes can't be decoded, Unimplemented for a newer format version.
absl::StatusOr<Ident> DecodeIdent(std::string_view bytes);

// Returns nullopt if no store has used the database yet. The server calls this before it knows its
// cluster.
absl::StatusOr<std::optional<Ident>> ReadIdent(DB& db);

// Checks that the database is new or belongs to this store. An ID of 0 matches any ID. Returns
// FailedPrecondition in these cases:
// - The database belongs to another store or cluster. The message contains both IDs.
// - It has other content.
// - PD has refused its directory as an old copy.
// - Its cluster version is higher than this program supports.
// Writes nothing, so a server can call it before it opens the database for writing.
absl::Status CheckOwner(DB& db, uint64_t cluster_id, uint64_t store_id);

// Like CheckOwner(), but accepts a directory that PD has refused. For administration tools.
absl::Status CheckBelongsTo(DB& db, uint64_t cluster_id, uint64_t store_id);

}  // namespace nokv::store
