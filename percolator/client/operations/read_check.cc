#include "percolator/client/operations/read_check.h"

#include "percolator/client/calls/operation.h"
#include "percolator/client/calls/parted_call.h"
#include "percolator/client/calls/range_call.h"

#include <algorithm>
#include <deque>
#include <memory>
#include <utility>

namespace nokv::client {
namespace {

constexpr size_t kKeysPerCheck = 1024;
constexpr size_t kRangesAtOnce = 64;
constexpr absl::Duration kWaitForOlderCheck = absl::Milliseconds(200);

// The whole check. One KeysCheck checks all keys. Each RangeCheck checks a range in one region.
struct ReadsCheck {
  ReadCheckRequest request;
  ReadPoint point;
  std::deque<KeyRange> waiting_ranges = {};
  size_t range_calls = 0;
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
  check.point.FillIgnored(request);
  if (const std::optional<FrozenReads>& frozen = check.request.frozen) {
    request.set_start_ts(frozen->at.bits());
    request.set_skip_offset(frozen->skipped.offset);
    request.set_skip_byte_min(frozen->skipped.byte_min);
    request.set_ignores_expiry(true);
  }
}

// Two transactions that both hold their readers may wait for each other's decision. So the younger
// one fails, unless `*has_passed` is set in time.
void GiveWayLater(Core& core, const CheckPointer& check, const std::string& key,
                  const std::shared_ptr<bool>& has_passed) {
  core.environment.After(kWaitForOlderCheck, [check, key, has_passed] {
    if (!*has_passed) check->End(ReadVerdict{.conflict = Conflict{.other_commit = {}, .key = key}});
  });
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
  const bool is_older = error.locked().start_ts() < check->request.start.bits();
  check->verdict.has_met_older |= is_older;
  const auto has_passed = std::make_shared<bool>(false);
  if (is_older && check->request.holds_readers) GiveWayLater(core, check, error.key(), has_passed);
  core.locks.Pass(error, check->point, check->request.deadline_nanos,
                  [check, next, has_passed](const absl::StatusOr<Wait>& wait) {
                    *has_passed = true;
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

class RangeCheck final : public RangeCall {
 public:
  RangeCheck(Core& core, CheckPointer check, KeyRange keys)
      : RangeCall(core,
                  {.range = std::move(keys), .deadline_nanos = check->request.deadline_nanos}),
        check_(std::move(check)) {}

 private:
  void BuildForRange(kv::v1::Command* command) override {
    kv::v1::CheckReadsRequest& request = *command->mutable_check_reads();
    kv::v1::KeyRange& checked = *request.add_ranges();
    checked.set_start_key(range().start);
    checked.set_end_key(range().end);
    Fill(*check_, request);
  }

  void TakeRest(KeyRange rest) override {
    check_->waiting_ranges.push_front(std::move(rest));
    StartRanges(core_, check_);
  }

  std::optional<Wait> Accept(const Answer& answer) override {
    const kv::v1::CheckReadsResponse& response = answer.result.check_reads();
    if (response.has_key_error()) {
      TakeError(core_, check_, response.key_error(),
                [this, self = shared_from_this()](Wait wait) { TryAgain(wait); });
      return std::nullopt;
    }
    const absl::StatusOr<std::optional<KeyRange>> left = LeftAfter(response.done().next_key());
    if (!left.ok()) {
      check_->End(left.status());
      return std::nullopt;
    }
    if (left->has_value()) check_->waiting_ranges.push_front(**left);
    EndOne(core_, check_);
    return std::nullopt;
  }

  void Fail(const absl::Status& status) override { check_->End(status); }

  bool is_wanted() const override { return !check_->is_over(); }

  std::string Describe() const override {
    return fmt::format("check of a range that transaction {} read, from key {} on",
                       check_->request.start.bits(), mvcc::ShowKey(range().start));
  }

  const CheckPointer check_;
};

void StartRanges(Core& core, const CheckPointer& check) {
  while (!check->is_over() && !check->waiting_ranges.empty() && check->under_way < kRangesAtOnce) {
    ++check->under_way;
    const auto call =
        std::make_shared<RangeCheck>(core, check, std::move(check->waiting_ranges.front()));
    check->waiting_ranges.pop_front();
    call->Start(check->range_calls++);
  }
}

}  // namespace

void CheckReads(Core& core, ReadCheckRequest request,
                std::function<void(absl::StatusOr<ReadVerdict>)> done) {
  const auto check = std::make_shared<ReadsCheck>();
  check->point.at = request.commit;
  // Stores recognise the transaction's own locks only by the snapshot of the reads.
  if (request.frozen) check->point.ignored.push_back({.start = request.start, .tag = 0});
  for (KeyRange& range : request.ranges) check->waiting_ranges.push_back(std::move(range));
  request.ranges.clear();
  check->request = std::move(request);
  check->done = std::move(done);
  ++check->under_way;
  std::make_shared<KeysCheck>(core, check)->Start();
}

}  // namespace nokv::client
