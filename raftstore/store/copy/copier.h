// Copies a region's rows from another store into this one.
//
//   open a copy there ─► compare hashes of chunks ─► get the chunks that differ ─► write them
//
// Chunks that are equal are not sent. So a copy that was interrupted continues almost where it was,
// also from another store, and a replica that was away gets only what has changed since.
//
// If there are no rows here from some key on, all later rows are needed. They are added as bulk
// loads (row_ingest.h), unless they fit into one response.
//
// Each call and each task in the background is short, also with a slow disk or link. A call that
// fails is repeated. The copy begins again if the other store can't be reached for a while, or
// after a permanent error, for example because the other store has closed the copy.
//
// A copier copies one region at a time, and all copiers of a store share one rate. Its owner keeps
// all others from using the region's rows meanwhile (replicas/incoming_copies.h).
//
// Thread-safety: the loop only. Rows are read, hashed and written on `background`.
#pragma once

#include "engine/base/executor.h"
#include "raftstore/store/peer/store_parts.h"
#include "raftstore/store/runtime/dependencies.h"
#include "raftstore/store/runtime/mailbox.h"
#include "raftstore/store/storage/engine_snapshot.h"
#include "raftstore/store/storage/records.h"
#include "raftstore/store/storage/row_ingest.h"
#include "raftstore/store/storage/rows.h"

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::store {

class Copier {
 public:
  using Ask = std::function<void(StoreId to, raft::v1::CopyRequest request, CopyReply done)>;

  struct Events {
    // Another store has opened a copy. Returns whether it may replace the region's rows here.
    std::function<bool(const RegionCopy& copy)> on_opened;
    // All rows are here, but not durable yet. `locks` are the keys in the lock family.
    std::function<void(RegionCopy copy, std::vector<std::string> locks)> on_copied;
    std::function<void(RegionId region)> on_failed;
  };

  Copier(const StoreParts& parts, Events events)
      : background_(parts.background()),
        families_(parts.families),
        mailbox_(parts.mailbox),
        shared_(parts.shared),
        ask_(parts.dependencies.ask_for_copy),
        events_(std::move(events)) {}

  // The region that is being copied; 0: none.
  RegionId region() const { return copy_.region.id; }

  // The size of the rows that have arrived since Begin().
  uint64_t received_bytes() const { return received_bytes_; }

  // The region of the last Begin().
  RegionId last_region() const { return last_region_; }

  // Whether Begin() may be called. After Stop(), a task in the background may still write rows.
  bool is_free() const { return region() == 0 && tasks_ == 0; }

  // Starts to copy `region`, as `open` says. Requires is_free().
  void Begin(RegionId region, StoreId from, const raft::v1::OpenCopy& open);

  // Continues after a pause for the rate limit or for a full engine. Also repeats a failed call,
  // and keeps the copy open at the other store. Call it in each round: the pauses last a few
  // milliseconds, so that clients notice little.
  void Run();

  // Gives up the current region. Its rows stay as they are. Those that are received, but not
  // durable yet, are dropped.
  void Stop();

 private:
  enum class Step : uint8_t {
    kOpen,     // Wait for the other store to open a copy.
    kLook,     // Are there rows here from `next_` on?
    kHash,     // There are rows here: ask the other store for the hashes of its rows.
    kCompare,  // Hash this store's rows in the first range of `hashed_`.
    kRead,     // Ask for the rows of `wanted_`.
    kWrite,    // Write what differs in `received_`.
    kLocks,    // All rows are here. Collect the keys of the locks.
  };

  // The request whose response the copy waits for.
  struct Call {
    raft::v1::CopyRequest request = {};
    bool is_sent = false;  // False: the call has failed. Run() repeats it.
    uint64_t sent_nanos = 0;
    uint64_t failing_since_nanos = 0;  // 0: it has not failed yet.
  };

  // Rows that are not written yet.
  struct Received {
    RowRange range = {};
    std::shared_ptr<const std::string> rows = {};
    size_t done_bytes = 0;  // Size of the rows before `range`, which are written already.
  };

  bool is_paused() const;
  void Continue();
  void Send(raft::v1::CopyRequest request);
  void Try();
  void Tell(raft::v1::CopyRequest request);
  void TellToClose();
  void Transmit(raft::v1::CopyRequest request, CopyReply done);
  void TakeReply(absl::StatusOr<raft::v1::CopyResponse>& reply);
  void AdaptTo(uint64_t nanos);
  absl::Status Take(raft::v1::CopyResponse& response);
  absl::Status TakeOpened(const raft::v1::OpenedCopy& opened);
  absl::Status TakeRows(raft::v1::Rows& rows);
  void Look();
  void CollectLocks();
  void Compare();
  void TakeHash();
  void Write();
  void TakeWritten(const absl::Status& status, const std::string& next, size_t done_bytes);
  void Ingest();
  void TakeIngested(const absl::Status& status);
  void FinishRows();
  void PauseForShortage();
  void GoTo(std::string next);
  void Fail(std::string_view why);

  // Runs `work` on `background`, then the function that it returns on the loop.
  void InBackground(std::function<std::function<void()>()> work);

  RowRange RangeFrom(std::string start, const std::string& end) const;

  Executor& background_;
  const Families families_;
  const std::shared_ptr<Mailbox> mailbox_;
  Shared& shared_;
  const Ask ask_;
  const Events events_;

  RegionCopy copy_;
  RegionId last_region_ = 0;
  StoreId from_ = 0;
  uint64_t copy_id_ = 0;
  uint64_t received_bytes_ = 0;
  RowRange bounds_;  // Of the region.
  Step step_ = Step::kOpen;
  uint64_t run_ = 0;  // Counts calls of Begin() and Stop(), so that late answers are ignored.
  bool is_waiting_ = false;  // For `call_` or for the background.
  std::optional<Call> call_;
  uint64_t told_nanos_ = 0;            // When the other store was last sent something.
  uint64_t read_bytes_max_ = 1 << 20;  // For the next request for rows.
  uint64_t asked_nanos_ = 0;           // When the last rows were asked for.
  uint64_t resume_nanos_ = 0;          // After a shortage.
  int tasks_ = 0;                      // In the background.

  uint32_t family_ = 0;
  std::string next_;                       // The first key that is not copied yet.
  std::deque<raft::v1::RowRange> hashed_;  // The next ranges, with the other store's hashes.
  RowChunk here_;                          // This store's hash of the first range, or of a part.
  RowRange wanted_;
  std::string wanted_next_;  // Where to continue after `wanted_`; empty: at the next family.
  Received received_;
  bool is_new_range_ = false;          // There are no rows here in `wanted_`, or after it.
  std::shared_ptr<RowIngest> ingest_;  // Used in the background. Null: Write() compares the rows.
};

}  // namespace nokv::store
