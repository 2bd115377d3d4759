#include "raftstore/store/requests/turns.h"

#include "raftstore/store/requests/answers.h"

#include <algorithm>
#include <utility>

namespace nokv::store {
namespace {

constexpr uint64_t kNanosPerMilli = 1'000'000;

// If two transactions each have a turn that the other one wants, both would wait for ever. So a
// request whose owner has other turns waits 400 to 800 ms at most. How long depends on the owner
// ID, which is random, so usually only one of the two gives up.
constexpr uint64_t kDeadlockNanos = 400 * kNanosPerMilli;
constexpr uint64_t kDeadlockSpreadNanos = 400 * kNanosPerMilli;

uint64_t PatienceOf(uint64_t owner) {
  return kDeadlockNanos + (owner >> 32) * kDeadlockSpreadNanos / UINT32_MAX;
}

void Grant(Pending& pending) {
  CommandResult result;
  result.mutable_take_turn()->mutable_done();
  pending.Answer(std::move(result));
}

}  // namespace

void Turns::Take(std::unique_ptr<Pending> pending, uint64_t now_nanos) {
  const kv::v1::TakeTurnRequest& request = pending->command.take_turn();
  const uint64_t ttl_nanos = request.ttl_ms() * kNanosPerMilli;
  if (members_ >= kMembersMax) {
    pending->Answer(Refuse(pending->command, ServerIsBusy("turns", absl::Milliseconds(100))));
    return;
  }
  Line& line = lines_[request.key()];
  const auto known = std::find_if(line.begin(), line.end(), [&](const Member& member) {
    return member.owner == request.owner();
  });
  if (known != line.end()) {
    if (known == line.begin()) {
      known->end_nanos = now_nanos + ttl_nanos;
      return Grant(*pending);
    }
    // The client has given up the earlier request. It still needs an answer, so that its stream
    // stops counting it.
    const std::unique_ptr<Pending> earlier = std::exchange(known->pending, std::move(pending));
    earlier->Answer(Refuse(earlier->command, ServerIsBusy("turns", absl::ZeroDuration())));
    return;
  }
  line.push_back({.pending = std::move(pending),
                  .owner = request.owner(),
                  .ttl_nanos = ttl_nanos,
                  .came_nanos = now_nanos,
                  .has_other_turns = request.has_other_turns()});
  ++members_;
  Advance(line, now_nanos);
}

void Turns::Advance(Line& line, uint64_t now_nanos) {
  while (!line.empty() && line.front().pending != nullptr) {
    Member& first = line.front();
    const std::unique_ptr<Pending> pending = std::exchange(first.pending, nullptr);
    if (pending->is_answered()) {  // Answered while it waited.
      line.pop_front();
      --members_;
      continue;
    }
    first.end_nanos = now_nanos + first.ttl_nanos;
    Grant(*pending);
  }
}

void Turns::End(std::string_view key, uint64_t owner, uint64_t now_nanos) {
  const auto at = lines_.find(key);
  if (at == lines_.end()) return;
  Line& line = at->second;
  members_ -= std::erase_if(line, [owner](const Member& member) { return member.owner == owner; });
  Advance(line, now_nanos);
  if (line.empty()) lines_.erase(at);
}

void Turns::Expire(uint64_t now_nanos) {
  for (auto at = lines_.begin(); at != lines_.end();) {
    Line& line = at->second;
    members_ -= std::erase_if(line, [now_nanos](Member& member) {
      if (member.pending == nullptr) return member.end_nanos <= now_nanos;
      Pending& pending = *member.pending;
      const bool is_late = pending.deadline_nanos <= now_nanos;
      const bool is_locked_up =
          member.has_other_turns && member.came_nanos + PatienceOf(member.owner) <= now_nanos;
      if (is_locked_up) {
        KeyError error;
        error.set_key(pending.command.take_turn().key());
        error.mutable_deadlock();
        pending.Answer(RefuseKey(pending.command, std::move(error)));
      } else if (is_late) {
        pending.Answer(Refuse(pending.command, ServerIsBusy("turns", absl::ZeroDuration())));
      }
      return pending.is_answered();
    });
    Advance(line, now_nanos);
    at = line.empty() ? lines_.erase(at) : std::next(at);
  }
}

void Turns::Clear(const std::function<void(Pending&)>& refuse) {
  for (auto& [key, line] : lines_) {
    for (Member& member : line) {
      if (member.pending != nullptr) refuse(*member.pending);
    }
  }
  lines_.clear();
  members_ = 0;
}

}  // namespace nokv::store
