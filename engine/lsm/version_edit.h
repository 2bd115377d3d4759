// One atomic change of the set of files, as the manifest records it.
//
// Encoding: a sequence of varint tag, then the fields of that tag. An unknown tag is an error, so a
// new tag means a new manifest version.
//
// Thread-safety: values.
#pragma once

#include "engine/base/status.h"
#include "engine/table/table_builder.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::lsm {

struct NewTable {
  uint16_t column_family = 0;
  uint32_t level = 0;
  uint64_t number = 0;
  table::TableSummary summary;
  // See TableFile. Not written to the manifest.
  double replaced_share = 0;
  uint64_t scattered_reads = 0;
  uint64_t deleted_value_bytes = 0;

  friend bool operator==(const NewTable&, const NewTable&) = default;
};

struct DeletedTable {
  uint16_t column_family = 0;
  uint32_t level = 0;
  uint64_t number = 0;

  friend bool operator==(const DeletedTable&, const DeletedTable&) = default;
};

struct NewFamily {
  uint16_t id = 0;
  std::string name;

  friend bool operator==(const NewFamily&, const NewFamily&) = default;
};

// A sealed segment below the log boundary. Tables may refer to its values.
struct NewSegment {
  uint32_t number = 0;
  uint64_t size_bytes = 0;
  uint32_t value_file = 0;  // The file that has the values; 0: the segment's own file.

  friend bool operator==(const NewSegment&, const NewSegment&) = default;
};

struct NewValueFile {
  uint32_t number = 0;
  uint64_t size_bytes = 0;

  friend bool operator==(const NewValueFile&, const NewValueFile&) = default;
};

// A sealed segment below the log boundary that is kept for records of groups, see ../groups.
struct HeldSegment {
  uint32_t number = 0;
  uint64_t size_bytes = 0;

  friend bool operator==(const HeldSegment&, const HeldSegment&) = default;
};

// The tables hold the group's data up to and including `index`.
struct GroupMarkEdit {
  uint64_t group = 0;
  uint64_t index = 0;  // 0: the group was removed.

  friend bool operator==(const GroupMarkEdit&, const GroupMarkEdit&) = default;
};

struct VersionEdit {
  std::optional<uint64_t> database_id;
  std::optional<uint64_t> boot_id;       // The machine's boot when the manifest was written.
  std::optional<uint32_t> log_boundary;  // First segment that recovery replays.
  std::optional<uint64_t> next_file_number;
  // Written by a clean close: all segments from the log boundary up to, but not including, this
  // number exist and are sealed and durable. The next edit cancels this.
  std::optional<uint32_t> closed_log_end;
  std::vector<NewFamily> new_families;
  std::vector<uint16_t> dropped_families;
  std::vector<NewTable> new_tables;
  std::vector<DeletedTable> deleted_tables;
  std::vector<NewSegment> segments;      // New ones, and those moved to another value file.
  std::vector<uint32_t> freed_segments;  // No table refers to them any more.
  std::vector<NewValueFile> new_value_files;
  std::vector<uint32_t> deleted_value_files;
  // In manifests of version 2 only.
  std::vector<HeldSegment> held_segments;
  std::optional<uint32_t> held_begin;  // Segments below it are no longer held. Only grows.
  std::vector<GroupMarkEdit> marks;

  std::string Encode() const;

  // Returns InvalidArgument if `bytes` is malformed. The message names the tag of the bad field.
  static absl::StatusOr<VersionEdit> Decode(std::string_view bytes);

  friend bool operator==(const VersionEdit&, const VersionEdit&) = default;
};

}  // namespace nokv::lsm
