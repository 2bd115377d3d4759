// Stores the RDB file that a receiver gets, and then the position that belongs to it.
//
// Thread-safety: none.
#pragma once

#include "gateway/rdb/byte_source.h"
#include "ops/import/follow/copy_directory.h"
#include "ops/import/follow/receiver.h"
#include "ops/import/rdb/unsupported.h"

#include <optional>

namespace nokv::backup {

class FullCopy : private command::ByteSource, private Progress {
 public:
  FullCopy(const FollowOptions& options, Receiver& receiver, Progress& progress)
      : options_(options), receiver_(receiver), progress_(progress) {}

  // `start` is the piece that begins the file. Returns the start of a newer file if the receiver
  // has given up this one. Adds to `unsupported` only if that content is not skipped.
  absl::StatusOr<std::optional<Piece>> Store(const Piece& start, CopyDirectory& directory,
                                             Unsupported* unsupported);

 private:
  absl::Status Import(const Piece& start, CopyDirectory& directory, Unsupported* unsupported);

  absl::StatusOr<std::string_view> Read() override;

  // The size of a file with an end mark becomes known while it is read from the spool.
  void BeginStep(std::string_view name, uint64_t total_bytes, uint64_t done_bytes) override;

  absl::Status Advance(uint64_t bytes) override { return progress_.Advance(bytes); }

  void Say(std::string_view text) override { progress_.Say(text); }

  const FollowOptions& options_;
  Receiver& receiver_;
  Progress& progress_;
  Piece piece_;
  std::string_view rest_;  // The unread part of `piece_`.
  uint64_t read_bytes_ = 0;
  std::string unsized_step_;  // The name of the present step if it lacks its size.
};

}  // namespace nokv::backup
