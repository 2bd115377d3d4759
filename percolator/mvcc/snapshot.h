// The interface through which the transaction rules read a consistent snapshot of the three
// families. Store processes implement it over a snapshot of their engine, tests over ordered maps.
//
// Thread-safety: up to the implementation; a cursor belongs to one thread.
#pragma once

#include "engine/base/status.h"
#include "percolator/mvcc/key_codec.h"

#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace nokv::mvcc {

// Iterates over encoded keys in byte order. When Valid() is false, status() is OK at the end of the
// keys, and an error after a failure. The results of key() and value() stay valid until the cursor
// moves.
class Cursor {
 public:
  virtual ~Cursor() = default;

  virtual void Seek(std::string_view target) = 0;         // First key >= target.
  virtual void SeekForPrev(std::string_view target) = 0;  // Last key <= target.
  virtual void SeekToLast() = 0;
  virtual void Next() = 0;  // Requires Valid().
  virtual void Prev() = 0;  // Requires Valid().

  virtual bool Valid() const = 0;

  virtual std::string_view key() const = 0;  // Requires Valid().
  virtual std::string_view value() = 0;      // Requires Valid(). Empty on failure: see status().

  // Like value(), but for a write record it may return only the first WriteHeadBytes(), which can
  // be much cheaper to read. Calling value() invalidates the result of value_head(), and vice
  // versa.
  virtual std::string_view value_head() = 0;

  virtual absl::Status status() const = 0;
};

// Encoded keys [start, end); an empty end has no bound. A cursor may also return keys outside the
// bounds. Make them narrow: a cursor may have to pass any number of deleted records within them.
struct CursorBounds {
  std::string start;
  std::string end;
  bool is_lookup = false;  // The caller probably reads only one record after each seek.
};

// A key has no put or delete with a commit timestamp in (`above`, `up_to`], and will never get one.
struct VersionGap {
  Timestamp above;
  Timestamp up_to;
};

// Remembers gaps of keys with many lock-only and rollback records, so that readers can skip these.
// It may forget a gap at any time.
class VersionGaps {
 public:
  // `prefix` is the key's KeyPrefix().
  virtual std::optional<VersionGap> Find(std::string_view prefix) const = 0;
  virtual void Add(std::string_view prefix, const VersionGap& gap) = 0;

 protected:
  ~VersionGaps() = default;
};

class Snapshot {
 public:
  virtual ~Snapshot() = default;

  virtual absl::StatusOr<std::optional<std::string>> Get(Family family,
                                                         std::string_view key) const = 0;

  // The cursor has no position yet. It must not outlive the snapshot.
  virtual std::unique_ptr<Cursor> NewCursor(Family family, CursorBounds bounds) const = 0;

  // Null if gaps are not remembered.
  virtual VersionGaps* gaps() const { return nullptr; }
};

}  // namespace nokv::mvcc
