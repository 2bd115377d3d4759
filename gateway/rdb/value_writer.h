// Encodes stored values as Redis 7.0 does, for DUMP and for RDB files (dump_format.h).
//
// The functions pass their bytes on while they read the value, so a value of any size needs little
// memory. They hold one element or one node of a stream, and the names of its groups and of one
// group's consumers. DataLoss if a value's header has the wrong number of elements.
//
// Thread-safety: as Keyspace.
#pragma once

#include "gateway/rdb/dump_format.h"
#include "gateway/types/hash.h"
#include "gateway/types/set.h"
#include "gateway/types/sorted_set.h"
#include "gateway/types/stream.h"

#include <cstddef>

namespace nokv::command {

// Collects the bytes of values, and calls Drain() when they are more than `bytes_max`.
class ValueOutput : public DumpWriter {
 public:
  explicit ValueOutput(size_t bytes_max) : bytes_max_(bytes_max) {}

  virtual ~ValueOutput() = default;

  // Comes before the bytes of each value.
  virtual void Begin(DumpType type) = 0;

  // Call this after each element. Returns false if Drain() has failed.
  bool GoesOn() {
    if (size_bytes() > bytes_max_ && status_.ok()) status_ = Drain();
    return status_.ok();
  }

  // The failure of Drain().
  const absl::Status& status() const { return status_; }

 private:
  // Passes the bytes on, or refuses them. Must not use the keyspace.
  virtual absl::Status Drain() = 0;

  const size_t bytes_max_;
  absl::Status status_;
};

// The output for DUMP. ResourceExhausted if the value has more than `bytes_max`.
class DumpOutput final : public ValueOutput {
 public:
  explicit DumpOutput(size_t bytes_max) : ValueOutput(bytes_max), limit_bytes_(bytes_max) {}

  void Begin(DumpType type) override { AddByte(static_cast<uint8_t>(type)); }

 private:
  absl::Status Drain() override {
    return ResourceExhaustedError("the dump has more than {} bytes", limit_bytes_);
  }

  const size_t limit_bytes_;
};

absl::Status WriteHash(const types::Hash& hash, RdbDialect dialect, ValueOutput& out);
absl::Status WriteSet(const types::Set& set, ValueOutput& out);
absl::Status WriteSortedSet(const types::SortedSet& set, ValueOutput& out);
absl::Status WriteStream(types::Stream& stream, ValueOutput& out);  // stream_dump.cc

struct ElementCounts {
  uint64_t written = 0;
  uint64_t expected = 0;
};

// Call this after the elements that a length has announced. Returns the failure of `out`, or
// DataLoss if the counts differ.
absl::Status EndElements(ValueOutput& out, const ElementCounts& counts);

}  // namespace nokv::command
