// Handles reads that other stores confirm or that reader threads could not finish, and writes whose
// records they have prefetched: passes them to their peers. A peer may have been destroyed in the
// meantime.
#include "raftstore/store/loop.h"

#include <utility>

namespace nokv::store {

std::shared_ptr<Readers> Loop::NewReaders(const StoreOptions& options) {
  return std::make_shared<Readers>(
      dependencies_, options, families_, mailbox_,
      Readers::Callbacks{
          .on_unfinished =
              [this](ReadJob& job, absl::StatusOr<CommandResult> answer) {
                TakeBack(job, std::move(answer));
              },
          .on_prefetched = [this](RegionId region, WriteId write) { Resume(region, write); },
          .on_empty =
              [this](const ScanOrigin& scan, std::span<const mvcc::EmptyRange> found) {
                Peer* const peer = peers_.Find(scan.region);
                if (peer != nullptr) peer->reads().LearnEmptyRanges(scan, found);
              }});
}

void Loop::TakeBack(ReadJob& job, absl::StatusOr<CommandResult> answer) {
  Peer* const peer = peers_.Find(job.region.id);
  if (peer == nullptr) {
    const Command& command = job.pending->command;
    job.pending->Answer(Refuse(command, RegionNotFound(job.region.id)));
    return;
  }
  peers_.Touch(*peer);
  peers_.Watch(*peer);
  peer->reads().TakeBack(job, std::move(answer));
}

void Loop::Resume(RegionId region, WriteId write) {
  Peer* const peer = peers_.Find(region);
  if (peer == nullptr) return;
  peers_.Touch(*peer);
  peer->writes().Resume(write);
}

void Loop::TouchConfirmed() {
  for (const RegionId region : shared_.read_index_batcher.TakeDue(shared_.now_nanos)) {
    if (Peer* const peer = peers_.Find(region)) peers_.Visit(*peer);
  }
}

void Loop::SendQuestions() {
  shared_.statistics.questions += shared_.read_index_batcher.SendQuestions(
      shared_.now_nanos, [this](StoreId to, transport::Envelope question) {
        outbox_[to].push_back(std::move(question));
      });
}

}  // namespace nokv::store
