#include "gateway/cluster/admission.h"

#include <algorithm>
#include <utility>

namespace nokv::cluster {
namespace {

constexpr size_t kAllSharesBytesMax = 16 << 20;
constexpr size_t kShareBytesMin = 32 << 10;

// A read that keeps more than this is huge. Long ranges are not kept: see large_reads.h.
constexpr size_t kTurnReadBytes = 4 << 20;
constexpr size_t kReadTurnsMax = 32;
constexpr size_t kBytesPerHugeRead = 256 << 20;

}  // namespace

// A read needs its bytes twice, because of the reply.
Admission::Admission(Clock& clock, size_t read_bytes_max)
    : shared_bytes_(std::min(kAllSharesBytesMax, read_bytes_max / 8)),
      queues_{{{clock, client::kWriteBytesInFlight},
               {clock, std::clamp<size_t>(read_bytes_max / (2 * kTurnReadBytes), 4, kReadTurnsMax)},
               {clock, std::clamp<size_t>(read_bytes_max / kBytesPerHugeRead, 1, 2)}}} {}

size_t Admission::ReadShare(size_t clients) const {
  return clients * std::max(shared_bytes_ / clients_, kShareBytesMin);
}

void Admission::Advance(bool has_ticked) {
  for (client::AdmissionQueue& queue : queues_) {
    if (has_ticked) queue.Expire();
    queue.Advance();
  }
}

void Admission::Turn::Wait(client::AdmissionQueue::Ticket write, uint64_t deadline_nanos,
                           client::AdmissionQueue::Start start) {
  const Kind kind = wanted_;
  End();
  // One huge write leaves room for others.
  ticket_ = {
      .region = write.region,
      .weight = kind == kWrite ? std::min(write.weight, client::kWriteBytesInFlight / 2) : 1};
  admission_.queues_[kind].Wait(
      ticket_, deadline_nanos,
      [this, kind, start = std::move(start)](std::optional<uint64_t> new_deadline_nanos) {
        if (new_deadline_nanos) held_ = kind;
        start(new_deadline_nanos);
      });
}

// A write may read about as much as it replaces.
size_t Admission::Turn::read_bytes() const {
  if (!held_) return 0;
  if (*held_ == kWrite) return 2 * ticket_.weight;
  return *held_ == kRead ? kTurnReadBytes : SIZE_MAX;
}

bool Admission::Turn::TryToExceed(size_t bytes, uint64_t region) {
  const Kind kind = bytes < kTurnReadBytes ? kRead : kHugeRead;
  const client::AdmissionQueue::Ticket ticket{.region = region, .weight = 1};
  if (wanted_ != kWrite || !admission_.queues_[kind].TryEnter(ticket)) {
    wanted_ = std::max(wanted_, kind);
    NoteProgress();
    return false;
  }
  End();
  held_ = kind;
  ticket_ = ticket;
  return true;
}

void Admission::Turn::NoteProgress() {
  if (held_) admission_.queues_[*held_].NoteProgress(ticket_);
}

void Admission::Turn::End() {
  if (held_) admission_.queues_[*held_].Leave(ticket_);
  held_.reset();
  wanted_ = kWrite;
}

}  // namespace nokv::cluster
