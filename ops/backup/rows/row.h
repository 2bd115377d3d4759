// Rows, and the interfaces that read and write them.
//
// A row is a key with its value as a cluster stores it, without versions. Redis data has the
// cluster's form too (gateway/cluster/stored_object.h): an object's expiry is that of its row, and
// each large collection has an owner row. Rows that only describe running gateways are never
// included. Users are rows too (lib/auth/users/user_store.h). Every backup, restore and import
// passes its data on in this one form.
//
// Thread-safety: see each class.
#pragma once

#include "engine/base/status.h"

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::backup {

struct Row {
  std::string_view key;
  std::string_view value;
  uint64_t expiry_ms = 0;  // Unix milliseconds from which on the row is gone; 0 for never.
};

// The keys [start, end). An empty end has no bound.
struct KeyRange {
  std::string start = {};
  std::string end = {};
};

// The keys from `start` to the start of the next span.
struct Span {
  std::string start = {};
  uint64_t size_bytes = 0;  // An estimate of the keys and values, without compression.
};

// The row is valid only during the call. Returns false or an error to end the scan.
using RowVisitor = absl::FunctionRef<absl::StatusOr<bool>(const Row& row)>;

// Data that doesn't change while it is read.
//
// Thread-safety: safe, so several threads can scan at once.
class RowSource {
 public:
  virtual ~RowSource() = default;

  // Divides all keys into spans, in order. There is at least one, and the first starts at the empty
  // key. A scan that begins at the start of a span reads nothing before it.
  virtual absl::StatusOr<std::vector<Span>> Spans() = 0;

  // Visits the rows of the range in order, with bounded memory. There is one exception: a source
  // that derives owner rows from their objects visits each right after its object.
  virtual absl::Status Scan(const KeyRange& range, RowVisitor visit) = 0;
};

struct RowChange {
  std::string key = {};
  std::optional<std::string> value = {};  // Unset deletes the row.
  uint64_t expiry_ms = 0;
};

// Data that nobody else reads or changes yet. Each call may be repeated after a failure, which may
// have made some of its changes.
//
// Thread-safety: none.
class RowTarget {
 public:
  virtual ~RowTarget() = default;

  // The keys must be different from each other. The changes are durable when this returns.
  virtual absl::Status Write(std::span<const RowChange> changes) = 0;

  virtual absl::Status DeleteRange(const KeyRange& range) = 0;
};

}  // namespace nokv::backup
