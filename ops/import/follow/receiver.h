// Acts as a replica of the source: receives its RDB file and its commands into a spool, in the
// background. After a broken connection it asks for the commands from the last byte received.
// If the source accepts no replicas, the file comes from a ScanCopy.
//
// Thread-safety: safe.
#pragma once

#include "ops/backup/rows/progress.h"
#include "ops/import/follow/follow_options.h"
#include "ops/import/follow/records.h"
#include "ops/import/follow/repeater.h"
#include "ops/import/follow/scan_copy.h"
#include "ops/import/follow/spool.h"

#include <atomic>
#include <memory>
#include <optional>
#include <string>

namespace nokv::backup {

class Receiver {
 public:
  // Continues at `position` if the source can. The references must outlive the receiver.
  Receiver(const FollowOptions& options, std::optional<Position> position,
           const std::string& spool_directory, Progress& progress);

  // Returns nullopt if nothing is waiting. After the last piece, returns the failure that has ended
  // the receiver.
  absl::StatusOr<std::optional<Piece>> Take();

  bool is_connected() const { return is_connected_.load(); }

  // The size of the newest RDB file, or 0 while it is not known.
  uint64_t file_bytes() const { return file_bytes_.load(); }

  // The receiver gives up after a few full copies without this call.
  void NoteCaughtUp() { full_copies_.store(0); }

  // Continues with a new full copy.
  void AskForFullCopy() { wants_full_copy_.store(true); }

 private:
  enum class Expected : uint8_t { kReply, kFileHead, kFile, kCommands, kNothing };

  bool Step();
  absl::Status Connect();
  absl::Status CheckSource(const SourceInfo& info);
  absl::Status Receive();
  absl::StatusOr<bool> TakeSome();
  absl::Status TakeReply(std::string_view line);
  void BeginFile(Position position);
  void EndFile();
  void BeginScan();
  absl::Status ContinueScan();
  bool WaitsForRoom();
  absl::Status TakeFileHead(std::string_view line);
  bool TakeFileBytes();
  absl::Status Recover(const absl::Status& failure);

  const FollowOptions& options_;
  const std::string name_;
  const std::string scan_directory_;
  Progress& progress_;
  Spool spool_;

  // Only the steps use these.
  std::unique_ptr<SourceLink> link_;
  std::optional<ScanCopy> scan_;  // Uses `link_`.
  Expected expected_ = Expected::kReply;
  std::optional<Position> position_;  // After the last byte received.
  Position file_position_;
  std::string end_mark_;  // Ends a file whose size was not announced.
  uint64_t received_file_bytes_ = 0;
  uint64_t source_offset_ = 0;  // When the connection was made.
  uint64_t next_attempt_nanos_ = 0;
  uint64_t next_ack_nanos_ = 0;
  int failed_attempts_ = 0;
  bool was_accepted_ = false;  // The source has answered PSYNC at least once.
  bool has_said_full_ = false;
  std::string last_cause_;

  std::atomic<bool> is_connected_ = false;
  std::atomic<bool> wants_full_copy_ = false;
  std::atomic<uint64_t> file_bytes_ = 0;
  std::atomic<int> full_copies_ = 0;
  std::atomic<bool> has_failed_ = false;
  absl::Status failure_;  // Constant once `has_failed_` is set.

  Repeater repeater_;  // Last, so that the steps end first.
};

}  // namespace nokv::backup
