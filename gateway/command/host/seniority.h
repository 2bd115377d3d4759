// Orders the addresses of the gateways in cluster mode by how long clients have known them.
//
// A new address goes to the end. An address loses its place when a client is shown slots without
// it. So the first address is the one that most clients have, however old their slots are.
//
// Gateways send the order to each other, and store it in the cluster:
//
//   order = LOSSES (" " ADDRESS)*      LOSSES counts how often addresses have lost their places
//
// Of two orders, the one with more losses wins, and then the longer one.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/mutex.h"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::command {

class Seniority {
 public:
  using Addresses = std::vector<std::string>;

  void NoteServing(const Addresses& serving);

  // Call this when a client gets slots with these addresses.
  void NoteShown(const Addresses& shown);

  // Returns the index of the longest-known address, or 0 if none is known.
  size_t FindSenior(const Addresses& serving) const;

  // Returns nothing while no address is known.
  std::string Encode() const;

  // Takes another gateway's order if it wins. Ignores text that is no order.
  void Merge(std::string_view encoded);

  // Grows with each change.
  uint64_t version() const { return version_; }

 private:
  mutable Mutex mutex_;
  int64_t losses_ ABSL_GUARDED_BY(mutex_) = 0;
  Addresses order_ ABSL_GUARDED_BY(mutex_);
  std::atomic<uint64_t> version_ = 0;
};

}  // namespace nokv::command
