#include "percolator/client/calls/parted_call.h"

#include <algorithm>
#include <utility>

namespace nokv::client {
namespace {

constexpr size_t kKeyBytesPerCommand = 1 << 20;

// A command that no boundary has cut short has so many shares. Every command has at least one.
constexpr size_t kSharesPerCommand = 16;

constexpr size_t kKeysAheadMax = 64;
constexpr size_t kRoutesPerKeyAhead = 4;

// Returns the shares that are left if a command keeps `kept` of its `keys`.
size_t SharesOf(size_t shares, size_t kept, size_t keys) {
  return (shares * kept + keys - 1) / keys;
}

}  // namespace

void PartedCall::Add(size_t begin, size_t end) {
  if (begin < end) waiting_.push_back({begin, end});
  Pump();
}

void PartedCall::Stop() {
  is_stopped_ = true;
  waiting_.clear();
}

// Returns the end of the keys that the region holds. The region must hold the key `begin`.
size_t PartedCall::EndIn(const meta::v1::Region& region, size_t begin, size_t end) const {
  size_t i = begin + 1;
  while (i < end && Contains(region, KeyAt(i))) ++i;
  return i;
}

void PartedCall::Leave(const Range& rest, size_t shares) {
  shares_ -= shares;
  if (rest.begin < rest.end && !is_stopped_) waiting_.push_front(rest);
  Pump();
}

size_t PartedCall::EndOfKeys(size_t begin, size_t end, size_t keys_max) const {
  size_t bytes = 0;
  size_t i = begin;
  while (i < end && i - begin < keys_max) {
    bytes += KeyAt(i).size();
    if (i > begin && bytes > kKeyBytesPerCommand) break;
    ++i;
  }
  return i;
}

// Starts waiting parts. If a part fails at once, it calls Pump() again. The inner call returns
// immediately and this loop continues, so that many failures don't nest.
void PartedCall::Pump() {
  if (is_pumping_ || has_ended_) return;
  const std::shared_ptr<PartedCall> self = shared_from_this();
  is_pumping_ = true;
  while (!waiting_.empty() && shares_ < bounds_.parts_max * kSharesPerCommand) StartPart();
  is_pumping_ = false;
  if (shares_ > 0 || !waiting_.empty()) return;
  has_ended_ = true;
  Ended();
}

void PartedCall::StartPart() {
  const Range range = waiting_.front();
  waiting_.pop_front();
  const size_t full_end = CommandEnd(range.begin, range.end);
  const std::optional<Target> target = core_.cache.Find(KeyAt(range.begin));
  const size_t end = target ? EndIn(*target->region, range.begin, full_end) : full_end;
  if (end < range.end) waiting_.push_front({end, range.end});
  const size_t shares = SharesOf(kSharesPerCommand, end - range.begin, full_end - range.begin);
  shares_ += shares;
  if (!target) LoadRoutesAhead({range.begin, end});
  std::make_shared<Part>(shared_from_this(), Range{range.begin, end}, shares)->Locate();
}

// Loads more routes each time that one is missing. A page has the routes of keys that lie in
// neighbouring regions. Keys that lie far apart need calls of their own.
void PartedCall::LoadRoutesAhead(const Range& keys) {
  const size_t ahead = std::exchange(keys_ahead_, std::min(4 * keys_ahead_ + 4, kKeysAheadMax));
  const std::string_view first = KeyAt(keys.begin);
  const std::string_view last = KeyAt(keys.end - 1);
  if (ahead == 0 || first == last) return;
  core_.routes.LoadAhead({.start = std::string(first), .end = std::string(last)},
                         static_cast<uint32_t>(kRoutesPerKeyAhead * ahead), bounds_.deadline_nanos);
  for (size_t i = keys.begin + 1; i < keys.end && i <= keys.begin + ahead; ++i) {
    if (core_.cache.Find(KeyAt(i))) continue;
    core_.routes.LoadAhead({.start = std::string(KeyAt(i))}, 1, bounds_.deadline_nanos);
  }
}

PartedCall::Part::Part(std::shared_ptr<PartedCall> whole, const Range& range, size_t shares)
    : RegionCall(whole->core_, {.key = std::string(whole->KeyAt(range.begin)),
                                .deadline_nanos = whole->bounds_.deadline_nanos}),
      whole_(std::move(whole)),
      range_(range),
      sent_end_(range.end),
      shares_(shares) {}

void PartedCall::Part::Build(const meta::v1::Region& region, kv::v1::Command* command) {
  sent_end_ = whole_->EndIn(region, range_.begin, range_.end);
  whole_->Build(range_.begin, sent_end_, command);
}

void PartedCall::Part::Sent() {
  if (sent_end_ == range_.end || has_open_attempt()) return;
  const size_t kept = SharesOf(shares_, sent_end_ - range_.begin, range_.end - range_.begin);
  const Range rest{sent_end_, range_.end};
  const size_t freed = shares_ - kept;
  range_.end = sent_end_;
  shares_ = kept;
  whole_->Leave(rest, freed);
}

std::optional<Wait> PartedCall::Part::Accept(const Answer& answer) {
  if (whole_->is_stopped_) {
    Done();
  } else {
    whole_->Accept(std::static_pointer_cast<Part>(shared_from_this()), answer);
  }
  return std::nullopt;
}

void PartedCall::Part::Fail(const absl::Status& status) {
  if (!whole_->is_stopped_) whole_->Fail(*this, status);
  whole_->Leave({range_.end, range_.end}, shares_);
}

}  // namespace nokv::client
