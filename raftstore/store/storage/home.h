// The home of a store's directory: its own address and PD's, when PD last accepted it.
//
// A directory that starts somewhere else has been moved or copied, and only PD can tell which. So
// away from home, a store calls only the PD that the operator has named, and no saved address
// that could belong to another installation.
//
// Thread-safety: values. Functions that take a database are as safe as the database.
#pragma once

#include "engine/base/status.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace nokv {
class DB;
}

namespace nokv::store {

struct Home {
  std::string address = {};
  std::vector<std::string> pd_addresses = {};

  friend bool operator==(const Home&, const Home&) = default;
};

// True if `now` names one of the PDs of `home`. The store may then call the saved members of PD.
bool HasSamePd(const Home& home, const Home& now);

// True if the store may call the saved addresses of stores.
bool IsAtHome(const Home& home, const Home& now);

std::string HomeKey();
std::string Encode(const Home& home);

// Returns nullopt for a new directory, and for one that only older programs have used.
absl::StatusOr<std::optional<Home>> ReadHome(DB& db);

// Makes the directory a store of another cluster, away from home, with one atomic write.
// FailedPrecondition if it is not a store's.
absl::Status CloneStore(DB& db, uint64_t cluster_id);

}  // namespace nokv::store
