// Turns the dump of a stream (stream_dump.h) into steps (stream_steps.h), a few at a time.
//
// Later versions add to the format of type 19:
//
//   type 21   consumer = string time time length id...     also when it was last active
//   type 26   the stream ends with the state of XADD IDMP:
//             seconds size length (string length (string ms number)...)... added duplicates
//   type 27   each group ends with: length id...           pending entries that XNACK has released
//
// Released entries have no owner. NoKV gives them to a consumer with an empty name, so that others
// can claim them.
//
// Thread-safety: none.
#pragma once

#include "gateway/rdb/listpack.h"
#include "gateway/rdb/part_words.h"
#include "gateway/rdb/rdb_input.h"
#include "gateway/rdb/stream_steps.h"

#include <cstdint>
#include <optional>
#include <string>

namespace nokv::command {

class StreamReader {
 public:
  // Each format adds to the one before: the types 15, 19, 21, 26 and 27.
  enum class Format : uint8_t { kFirst, kCounters, kActiveTimes, kProducers, kReleases };

  StreamReader(RdbInput& input, PartWords& words) : input_(input), words_(words) {}

  void Begin(Format format);

  // Adds steps until the part is full or the stream ends.
  void ReadPart();

  bool is_done() const { return stage_ == Stage::kDone; }

  // True if the stream remembers IDs of XADD IDMP. Known only at the end.
  bool has_producers() const { return has_producers_; }

 private:
  enum class Stage : uint8_t { kNodes, kGroups, kPending, kConsumers, kOwned, kReleased, kDone };

  void ReadStep();
  void ReadNode();
  void ReadEntry();
  void ReadTotals();
  void ReadGroup();
  void ReadPending();
  void ReadConsumer();
  void EndConsumers();
  void SkipProducers();

  void Add(const StreamStep& step);
  void AddNamed(StreamStep step, std::string_view name);
  CompactElement NodeElement(CompactReader& elements);
  uint64_t NodeNumber();
  types::StreamId ReadId();
  types::StreamId ReadRawId();

  RdbInput& input_;
  PartWords& words_;
  Format format_ = Format::kFirst;
  Stage stage_ = Stage::kDone;
  uint64_t nodes_left_ = 0;
  uint64_t groups_left_ = 0;
  uint64_t consumers_left_ = 0;
  uint64_t ids_left_ = 0;  // In the current list of pending entries.
  bool has_producers_ = false;

  std::string node_bytes_;
  CompactReader node_;
  CompactReader node_names_;  // Stands before the names that the node's entries share.
  uint64_t node_fields_ = 0;
  types::StreamId node_id_;

  std::string group_;
  std::string consumer_;
  uint64_t group_pending_ = 0;
  std::optional<types::StreamId> last_pending_;
};

}  // namespace nokv::command
