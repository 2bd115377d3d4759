#include "percolator/client/calls/parted_call.h"

#include <algorithm>
#include <utility>

namespace nokv::client {
namespace {

constexpr size_t kKeyBytesPerCommand = 1 << 20;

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

void PartedCall::Leave(const Range& rest) {
  --under_way_;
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
  while (!waiting_.empty() && under_way_ < bounds_.parts_max) {
    Range range = waiting_.front();
    waiting_.pop_front();
    size_t end = CommandEnd(range.begin, range.end);
    const std::optional<Target> target = core_.cache.Find(KeyAt(range.begin));
    if (target) end = EndIn(*target->region, range.begin, end);
    if (end < range.end) waiting_.push_front({end, range.end});
    range.end = end;
    ++under_way_;
    std::make_shared<Part>(self, range)->Locate();
  }
  is_pumping_ = false;
  if (under_way_ > 0 || !waiting_.empty()) return;
  has_ended_ = true;
  Ended();
}

PartedCall::Part::Part(std::shared_ptr<PartedCall> whole, const Range& range)
    : RegionCall(whole->core_, {.key = std::string(whole->KeyAt(range.begin)),
                                .deadline_nanos = whole->bounds_.deadline_nanos}),
      whole_(std::move(whole)),
      range_(range),
      sent_end_(range.end) {}

void PartedCall::Part::Build(const meta::v1::Region& region, kv::v1::Command* command) {
  sent_end_ = whole_->EndIn(region, range_.begin, range_.end);
  whole_->Build(range_.begin, sent_end_, command);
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
  whole_->Leave({range_.end, range_.end});
}

}  // namespace nokv::client
