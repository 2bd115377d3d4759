#include "percolator/client/operations/read_check.h"

#include "percolator/client/calls/operation.h"
#include "percolator/client/calls/parted_call.h"
#include "percolator/client/calls/region_call.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace nokv::client {
namespace {

constexpr size_t kKeysPerCheck = 1024;
constexpr size_t kRangesAtOnce = 16;

// The whole check. One KeysCheck checks all keys. Each range is checked region by region.
struct ReadsCheck {
  ReadCheckRequest request;
  ReadPoint point;
  size_t next_range = 0;
  size_t under_way = 0;  // Calls in flight.
  ReadVerdict verdict = {};
  std::function<void(absl::StatusOr<ReadVerdict>)> done;  // Null after the check has ended.

  bool is_over() const { return done == nullptr; }

  void End(absl::StatusOr<ReadVerdict> answer) {
    if (!is_over()) std::exchange(done, nullptr)(std::move(answer));
  }
};

using CheckPointer = std::shared_ptr<ReadsCheck>;

void Fill(const ReadsCheck& check, kv::v1::CheckReadsRequest& request) {
  request.set_start_ts(check.request.start.bits());
  request.set_commit_ts(check.request.commit.bits());
  for (const uint64_t start : check.point.ignored) request.add_ignored_start_ts(start);
}

// Handles a key error. If the reads may be unchanged, calls `next` with the wait before the retry.
void TakeError(Core& core, const CheckPointer& check, const errors::v1::KeyError& error,
               const std::function<void(Wait)>& next) {
  if (error.has_write_conflict()) {
    check->verdict.conflict =
        Conflict{.other_commit = mvcc::Timestamp(error.write_conflict().conflict_commit_ts()),
                 .key = error.key()};
    return check->End(check->verdict);
  }
  if (!error.has_locked()) return check->End(StatusOf(error));
  check->verdict.has_met_older |= error.locked().start_ts() < check->request.start.bits();
  core.locks.Pass(error, check->point, check->request.deadline_nanos,
                  [check, next](const absl::StatusOr<Wait>& wait) {
                    if (!wait.ok()) return check->End(wait.status());
                    next(*wait);
                  });
}

void StartRanges(Core& core, const CheckPointer& check);

// Handles the end of one call: starts more calls, or ends the check after the last one.
void EndOne(Core& core, const CheckPointer& check) {
  --check->under_way;
  StartRanges(core, check);
  if (check->under_way == 0) check->End(check->verdict);
}

class KeysCheck final : public PartedCall {
 public:
  KeysCheck(Core& core, CheckPointer check)
      : PartedCall(core, {.keys = check->request.keys.size(),
                          .deadline_nanos = check->request.deadline_nanos}),
        check_(std::move(check)) {}

  using PartedCall::Start;

 private:
  std::string_view KeyAt(size_t i) const override { return check_->request.keys[i]; }

  size_t CommandEnd(size_t begin, size_t end) const override {
    return EndOfKeys(begin, end, kKeysPerCheck);
  }

  void Build(size_t begin, size_t end, kv::v1::Command* command) override {
    kv::v1::CheckReadsRequest& request = *command->mutable_check_reads();
    for (size_t i = begin; i < end; ++i) request.add_keys(check_->request.keys[i]);
    Fill(*check_, request);
  }

  void Accept(const std::shared_ptr<Part>& part, const Answer& answer) override {
    const kv::v1::CheckReadsResponse& response = answer.result.check_reads();
    if (response.has_key_error()) {
      TakeError(core_, check_, response.key_error(), [part](Wait wait) { part->TryAgain(wait); });
      if (check_->is_over()) Stop();
      return;
    }
    const size_t checked = part->begin() + std::max(response.done().keys_checked(), 1U);
    Add(checked, part->end());
    part->Done();
  }

  void Fail(const Part&, const absl::Status& status) override {
    Stop();
    check_->End(status);
  }

  void Ended() override { EndOne(core_, check_); }

  std::string Describe() const override {
    return fmt::format("check of the keys that transaction {} read", check_->request.start.bits());
  }

  const CheckPointer check_;
};

// Checks the part of `rest` that is in its first region. Then starts a new RangeCheck for the
// remaining part.
class RangeCheck final : public RegionCall {
 public:
  static void Start(Core& core, const CheckPointer& check, KeyRange rest) {
    Goal goal{.key = rest.start, .deadline_nanos = check->request.deadline_nanos};
    std::make_shared<RangeCheck>(core, std::move(goal), check, std::move(rest))->Locate();
  }

  RangeCheck(Core& core, Goal goal, CheckPointer check, KeyRange rest)
      : RegionCall(core, std::move(goal)), check_(std::move(check)), rest_(std::move(rest)) {}

 private:
  void Build(const meta::v1::Region& region, kv::v1::Command* command) override {
    kv::v1::CheckReadsRequest& request = *command->mutable_check_reads();
    kv::v1::KeyRange& range = *request.add_ranges();
    range.set_start_key(rest_.start);
    const bool ends_here =
        region.end_key().empty() || (!rest_.end.empty() && rest_.end < region.end_key());
    range.set_end_key(ends_here ? rest_.end : region.end_key());
    Fill(*check_, request);
  }

  std::optional<Wait> Accept(const Answer& answer) override {
    const kv::v1::CheckReadsResponse& response = answer.result.check_reads();
    if (response.has_key_error()) {
      TakeError(core_, check_, response.key_error(),
                [this, self = shared_from_this()](Wait wait) { TryAgain(wait); });
      return std::nullopt;
    }
    const std::string& next =
        response.done().next_key().empty() ? answer.region.end_key() : response.done().next_key();
    if (next.empty() || (!rest_.end.empty() && next >= rest_.end)) {
      EndOne(core_, check_);
    } else if (next <= rest_.start) {
      check_->End(InternalError("{}: the store sent a wrong key to continue from, {}", Describe(),
                                mvcc::ShowKey(next)));
    } else {
      Start(core_, check_, {.start = next, .end = std::move(rest_.end)});
    }
    return std::nullopt;
  }

  void Fail(const absl::Status& status) override { check_->End(status); }

  bool is_wanted() const override { return !check_->is_over(); }

  std::string Describe() const override {
    return fmt::format("check of a range that transaction {} read, from key {} on",
                       check_->request.start.bits(), mvcc::ShowKey(rest_.start));
  }

  const CheckPointer check_;
  KeyRange rest_;
};

void StartRanges(Core& core, const CheckPointer& check) {
  while (!check->is_over() && check->next_range < check->request.ranges.size() &&
         check->under_way <= kRangesAtOnce) {
    ++check->under_way;
    RangeCheck::Start(core, check, check->request.ranges[check->next_range++]);
  }
}

}  // namespace

void CheckReads(Core& core, ReadCheckRequest request,
                std::function<void(absl::StatusOr<ReadVerdict>)> done) {
  const auto check = std::make_shared<ReadsCheck>();
  check->point.at = request.commit;
  check->request = std::move(request);
  check->done = std::move(done);
  ++check->under_way;
  std::make_shared<KeysCheck>(core, check)->Start();
}

}  // namespace nokv::client
