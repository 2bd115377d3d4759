// The input from one master: its receiver, its watch, and the offset at which the import ends.
// A single server has one feed, and a Redis Cluster has one for each shard.
//
// Thread-safety: none.
#pragma once

#include "ops/import/follow/receiver.h"
#include "ops/import/follow/source_cluster.h"
#include "ops/import/follow/source_watch.h"

#include <deque>
#include <optional>
#include <string>

namespace nokv::backup {

class Feed {
 public:
  // `cluster` is null for a single server. It and `progress` must outlive the feed.
  Feed(FollowOptions options, SourceCluster* cluster, size_t shard, Progress& progress);

  // Continues at `position` if the master can.
  absl::Status Start(const std::optional<Position>& position, const std::string& scratch_path);

  // As Receiver::Take(), but also fails if slots have moved.
  absl::StatusOr<std::optional<Piece>> Take();

  // Makes sure that the next bytes are the first of an RDB file.
  absl::Status Rewind();

  // The position of the last file that has begun.
  const Position& file_position() const { return file_position_; }

  absl::Status CheckKey(std::string_view key) const {
    return cluster_ == nullptr ? absl::OkStatus() : cluster_->CheckKey(shard_, key);
  }

  Receiver& receiver() { return *receiver_; }

  void NoteCaughtUp();

  // Sums of the offsets of all feeds.
  struct Totals {
    uint64_t applied = 0;
    uint64_t shipped = 0;
  };

  // As SourceWatch::Compare(), for the part before `applied` that has reached the target.
  std::optional<Standing> Compare(Position applied, const Totals& totals);

  // Call this repeatedly after the user has asked for the end. The end is the master's offset a
  // second later. Fails if the master can't be reached.
  absl::Status FindEnd(const Position& applied, uint64_t asked_nanos);

  bool HasEnded(const Position& applied) const {
    return end_offset_ && applied.offset >= *end_offset_;
  }

  // True if the master has reached `offset` only after the user had asked for the end.
  bool IsLate(uint64_t offset) const { return first_sample_ && offset > first_sample_->offset; }

 private:
  struct Mark {
    uint64_t total = 0;
    uint64_t offset = 0;  // This feed's part of `total`.
  };

  FollowOptions options_;
  SourceCluster* const cluster_;
  const size_t shard_;
  Progress& progress_;
  std::string spool_path_;
  std::optional<Receiver> receiver_;
  std::optional<SourceWatch> watch_;

  Position file_position_;
  bool is_before_file_ = false;
  int rewinds_ = 0;         // Since the last catch-up.
  std::deque<Mark> marks_;  // The newest one that is shipped, if any, and the later ones.

  uint64_t bytes_nanos_ = 0;                  // When Take() last returned a piece.
  std::optional<OffsetSample> first_sample_;  // After the user has asked for the end.
  std::optional<uint64_t> end_offset_;
};

}  // namespace nokv::backup
