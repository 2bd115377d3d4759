// Stores the RDB files of all masters, and then the positions that belong to them.
//
// Thread-safety: none.
#pragma once

#include "gateway/rdb/byte_source.h"
#include "ops/import/follow/copy_directory.h"
#include "ops/import/follow/feed.h"
#include "ops/import/rdb/unsupported.h"

#include <deque>
#include <string>

namespace nokv::backup {

class FullCopy : private Progress {
 public:
  FullCopy(const FollowOptions& options, std::deque<Feed>& feeds, Progress& progress)
      : options_(options), feeds_(feeds), progress_(progress) {}

  // Returns false if a receiver has given up its file for a newer one: then use a new FullCopy.
  // Adds to `unsupported` only if that content is not skipped.
  absl::StatusOr<bool> Store(CopyDirectory& directory, Unsupported* unsupported);

 private:
  class File;

  absl::Status Import(CopyDirectory& directory, Unsupported* unsupported);
  void NoteRead(size_t bytes);

  // The size of a file with an end mark becomes known while it is read from the spool.
  void BeginStep(std::string_view name, uint64_t total_bytes, uint64_t done_bytes) override;

  absl::Status Advance(uint64_t bytes) override { return progress_.Advance(bytes); }

  void Say(std::string_view text) override { progress_.Say(text); }

  const FollowOptions& options_;
  std::deque<Feed>& feeds_;
  Progress& progress_;
  bool is_outdated_ = false;
  uint64_t read_bytes_ = 0;
  std::string unsized_step_;  // The name of the present step if it lacks its size.
};

}  // namespace nokv::backup
