#include "percolator/client/calls/large_writes.h"

#include <algorithm>
#include <utility>

namespace nokv::client {
namespace {

constexpr absl::Duration kAdmissionTick = absl::Milliseconds(50);

}  // namespace

void LargeWrites::Admit(const std::string& key, size_t bytes, absl::Duration timeout, Start start) {
  const std::optional<Target> target = cache_.Find(key);
  // One huge commit leaves room for others.
  const AdmissionQueue::Ticket ticket{
      .region = target ? target->region->id() : 0,
      .weight = std::min(
          bytes, environment_.options.write_bytes_max - environment_.options.write_bytes_max / 2)};
  if (queue_.TryEnter(ticket)) return start(ticket, timeout);
  queue_.Wait(ticket, environment_.DeadlineAfter(timeout),
              [this, ticket, start = std::move(start)](std::optional<uint64_t> deadline_nanos) {
                if (!deadline_nanos) return start(std::nullopt, absl::ZeroDuration());
                start(ticket, absl::Nanoseconds(*deadline_nanos) -
                                  absl::Nanoseconds(environment_.now_nanos()));
              });
  queue_.Advance();
  KeepTicking();
}

void LargeWrites::Leave(const Ticket& ticket, bool has_outcome) {
  if (!ticket) return;
  if (has_outcome) queue_.NoteProgress(*ticket);
  queue_.Leave(*ticket);
  if (queue_.waiting() == 0) return;
  // The next writes begin in a step of their own, because they may end at once.
  environment_.gate->Leave(environment_.gate->Wrap([this] { queue_.Advance(); }));
}

void LargeWrites::KeepTicking() {
  if (queue_.waiting() == 0 || std::exchange(is_ticking_, true)) return;
  environment_.After(kAdmissionTick, [this] {
    is_ticking_ = false;
    queue_.Expire();
    queue_.Advance();
    KeepTicking();
  });
}

}  // namespace nokv::client
