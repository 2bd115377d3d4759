// Removes stored keys from the errors of a cluster, before a client sees them.
//
// Clients share transactions, so such a key can be another client's. It can also be the primary key
// of a lock, or the boundary of a region.
//
// Thread-safety: a pure function.
#pragma once

#include <string>
#include <string_view>

namespace nokv::cluster {

// Replaces each key that mvcc::ShowKey() has written for the system's part of the key space, and
// the boundaries of each region.
std::string WithoutStoredKeys(std::string_view message);

}  // namespace nokv::cluster
