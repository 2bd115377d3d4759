// Lets commands that write or read much take turns (README.md, "Overload"). They wait before their
// transaction begins, so they hold no keys, snapshot or copies meanwhile.
//
// The size of a write is known. A read begins with a small share of memory. If it needs more and no
// turn is free, its transaction ends without effect, and the command waits.
//
// Thread-safety: none.
#pragma once

#include "percolator/client/routing/admission_queue.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

namespace nokv::cluster {

// The queues of a gateway.
class Admission {
 public:
  class Turn;

  // `read_bytes_max` is the data that one command may keep in memory.
  Admission(Clock& clock, size_t read_bytes_max);

  // The bytes that a transaction for so many clients may read without a turn.
  size_t ReadShare(size_t clients) const;

  // Starts the commands whose turn has come, or whose time is up.
  void Advance(bool has_ticked);

 private:
  enum Kind : uint8_t { kWrite, kRead, kHugeRead };

  const size_t shared_bytes_;
  std::array<client::AdmissionQueue, 3> queues_;  // By kind.
  size_t clients_ = 0;                            // Those with commands.
};

// The turn that the next commands of one client need or have.
class Admission::Turn {
 public:
  explicit Turn(Admission& admission) : admission_(admission) { ++admission_.clients_; }

  ~Turn() { --admission_.clients_; }

  Turn(const Turn&) = delete;
  Turn& operator=(const Turn&) = delete;

  // True if commands that write so much must call Wait() first.
  bool IsNeeded(size_t written_bytes) const {
    return wanted_ != kWrite || (!held_ && written_bytes >= client::kLargeWriteBytes);
  }

  // Admission::Advance() calls `start`. The weight of `write` is the bytes that the commands write.
  void Wait(client::AdmissionQueue::Ticket write, uint64_t deadline_nanos,
            client::AdmissionQueue::Start start);

  // The bytes that the commands may read because of this turn.
  size_t read_bytes() const;

  // Takes a turn with more than `bytes` of read_bytes(). If none is free, IsNeeded() becomes true.
  bool TryToExceed(size_t bytes, uint64_t region);

  bool is_for_reading() const { return held_ && *held_ != kWrite; }

  void NoteProgress();
  void End();

 private:
  Admission& admission_;
  Kind wanted_ = kWrite;
  std::optional<Kind> held_;
  client::AdmissionQueue::Ticket ticket_;
};

}  // namespace nokv::cluster
