// Counts the bytes of the objects and records in the clients' databases.
//
// Nothing is stored, so neither a crash nor a program without a limit can leave a wrong number.
// Count() reads the rows in steps, between writes. A write adjusts the sum for the rows that are
// already counted. The rows of a deleted range are subtracted in steps too.
//
// Invariant: bytes() has the rows before the cursor, and those that Subtract() has yet to read. So
// all changes of these rows must go through Write().
//
// Thread-safety: none.
#pragma once

#include "engine/base/clock.h"
#include "engine/db.h"
#include "gateway/backend/eviction/key_sampler.h"
#include "gateway/backend/keyspace.h"

#include <absl/functional/function_ref.h>

#include <array>
#include <cstdint>
#include <deque>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::backend {

// True for the key of an object or a record in a client's database.
bool IsClientRow(std::string_view key);

// The size with which a row counts.
uint64_t RowBytes(std::string_view key, std::string_view value);

struct RowSize {
  uint64_t bytes = 0;      // 0 if the row is absent.
  uint64_t expiry_ms = 0;  // As in the engine.
  // The row is an object whose key has an expiry. A hash that ends with its fields has `expiry_ms`
  // even without one.
  bool is_volatile = false;
  bool is_unreadable = false;
};

std::vector<RowSize> ReadRowSizes(DB& db, std::span<const std::string_view> keys);

struct KeySamplers {
  KeySampler all;
  KeySampler expiring;
};

class DataSize {
 public:
  // Offers each key to `samplers` when it is first counted.
  DataSize(DB& db, Clock& clock, KeySamplers& samplers);

  uint64_t bytes() const;

  // True while bytes() is too low.
  bool is_counting() const { return IsClientRow(cursor_); }

  // True while bytes() still has rows of deleted ranges.
  bool is_subtracting() const { return !deleted_.empty(); }

  // True if rows have vanished whose sizes are unknown. Only a new count corrects bytes().
  bool is_stale() const { return is_stale_; }

  // These read about `bytes_max` bytes.
  absl::Status Count(uint64_t bytes_max);
  void Subtract(uint64_t bytes_max);

  // Calls `write`, which writes `batch`. The batch must delete whole databases before it changes
  // their rows, and must not change rows in the other ranges that it deletes.
  absl::Status Write(const WriteBatch& batch, absl::FunctionRef<absl::Status()> write);

 private:
  struct DeletedRange {
    std::shared_ptr<Iterator> rows;  // From before the deletion.
    std::string start;
    std::string end;
  };

  struct Effects;

  void Collect(const Change& change, Effects& effects);
  void Replace(std::string_view key, const RowSize& before, const RowSize& after);

  DB& db_;
  Clock& clock_;
  KeySamplers& samplers_;
  const uint64_t started_ms_;
  std::string cursor_;
  std::array<uint64_t, kDatabases> bytes_{};
  std::deque<DeletedRange> deleted_;
  bool is_stale_ = false;
};

}  // namespace nokv::backend
