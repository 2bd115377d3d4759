// The tag of a lock tells apart transactions with the same start, without showing their hash or
// their primary key. Anybody can lock its own keys with the start of another transaction, and that
// must not make readers skip the other one's locks.
//
// Tags are made with a random key of the process. Without it, a reader could find out the other
// mutations of a transaction by trying guesses. So each store has its own tags.
//
// Thread-safety: thread-safe.
#pragma once

#include "percolator/mvcc/record.h"

#include <array>
#include <cstdint>
#include <string_view>

namespace nokv::mvcc {

// All locks of one transaction have the same tag, unless only some have its author. It is never 0.
uint64_t TagOf(const TransactionName& transaction, std::string_view primary);
uint64_t TagOf(const LockRecord& lock);

// Computes SipHash-2-4.
uint64_t SipHash(const std::array<uint64_t, 2>& key, std::string_view message);

}  // namespace nokv::mvcc
