// A command that was not answered yet, and the callback for its answer.
//
// Invariants: `done` is called at most once, and is empty afterwards. The ticket counts the memory
// of the command, so the command keeps the ticket as long as it exists, even after the answer.
//
// If a leader is deposed, or the deadline of a proposed prewrite passes, the prewrite loses its
// ticket, because its request body is freed. The number of such prewrites is limited only by the
// limits of the Raft log.
//
// Thread-safety: Admission is safe. Objects of the other types have one owner at a time.
#pragma once

#include "engine/base/status.h"
#include "proto/kv.pb.h"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

namespace nokv::store {

using Done = std::function<void(absl::StatusOr<kv::v1::CommandResult>)>;

// Limits the number and the total size of commands.
class Admission {
 public:
  Admission(size_t count_max, uint64_t bytes_max) : count_max_(count_max), bytes_max_(bytes_max) {}

  // Counts a command of `bytes` bytes. Returns false, and doesn't count it, if there is no room.
  bool Enter(uint64_t bytes) {
    const bool has_place = count_.fetch_add(1) < count_max_;
    const bool has_room = bytes_.fetch_add(bytes) + bytes <= bytes_max_;
    if (has_place && has_room) return true;
    Leave(bytes);
    return false;
  }

  void Leave(uint64_t bytes) {
    count_.fetch_sub(1);
    bytes_.fetch_sub(bytes);
  }

  size_t count() const { return count_.load(); }

 private:
  const size_t count_max_;
  const uint64_t bytes_max_;
  std::atomic<size_t> count_ = 0;
  std::atomic<uint64_t> bytes_ = 0;
};

// Counts one command in an Admission until the ticket is destroyed.
class Ticket {
 public:
  Ticket() = default;

  Ticket(Admission& admission, uint64_t bytes) : admission_(&admission), bytes_(bytes) {}

  Ticket(Ticket&& other) noexcept
      : admission_(std::exchange(other.admission_, nullptr)), bytes_(other.bytes_) {}

  Ticket& operator=(Ticket&& other) noexcept {
    std::swap(admission_, other.admission_);
    std::swap(bytes_, other.bytes_);
    return *this;
  }

  uint64_t bytes() const { return bytes_; }

  ~Ticket() {
    if (admission_ != nullptr) admission_->Leave(bytes_);
  }

 private:
  Admission* admission_ = nullptr;
  uint64_t bytes_ = 0;
};

// Approximate memory of a command beyond the size of its message.
inline constexpr uint64_t kCommandOverheadBytes = 256;

struct Pending {
  kv::v1::Command command;
  Done done;
  Ticket ticket;
  uint64_t deadline_nanos = 0;              // On the monotonic clock.
  std::shared_ptr<const void> permit = {};  // The RestoreFence's; held until the answer.

  bool is_answered() const { return done == nullptr; }

  void Answer(absl::StatusOr<kv::v1::CommandResult> answer) {
    if (is_answered()) return;
    if (answer.ok()) answer->set_id(command.id());
    permit.reset();
    std::exchange(done, nullptr)(std::move(answer));
  }
};

}  // namespace nokv::store
