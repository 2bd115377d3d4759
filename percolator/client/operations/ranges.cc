// Count and DeletePart: operations on ranges of any size, with one page of keys in memory.
#include "percolator/client/calls/operation.h"
#include "percolator/client/calls/parted_call.h"
#include "percolator/client/calls/steps.h"
#include "percolator/client/key_ranges.h"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

namespace nokv::client {
namespace {

constexpr uint32_t kKeysPerRangePage = 8192;

// Other clients wait while a store evaluates these commands, so they are few and short.
constexpr size_t kDeletesPerCommand = 512;
constexpr size_t kDeleteCommandsAtOnce = 4;

ScanRequest PageOfKeys(const KeyRange& range, mvcc::Timestamp at, absl::Duration timeout) {
  return {.start = range.start,
          .end = range.end,
          .is_keys_only = true,
          .at = at,
          .rows_max = kKeysPerRangePage,
          .timeout = timeout,
          .page_time = timeout / 4};
}

class CountCall final : public Steps<CountCall, uint64_t> {
 public:
  CountCall(Core& core, CountRequest request, Done<uint64_t> done)
      : Steps(core, request.timeout, std::move(done)), request_(std::move(request)) {
    KeepSnapshot(request_.at);
  }

  void ReadPage() {
    if (request_.is_cancelled != nullptr && *request_.is_cancelled) {
      return Finish(absl::CancelledError("the count was cancelled"));
    }
    StartScan(core_, PageOfKeys(request_.range, request_.at, request_.timeout),
              Then(&CountCall::TakePage));
  }

 private:
  void TakePage(absl::StatusOr<ScanPage>& page) {
    if (!page.ok()) return Finish(page.status());
    count_ += page->rows.size();
    if (!page->resume) return Finish(count_);
    request_.range.start = *std::move(page->resume);
    ReadPage();
  }

  CountRequest request_;
  uint64_t count_ = 0;
};

// Deletes the keys of a page with blind one-phase writes, which all have the same start.
class BlindDeletes final : public PartedCall {
 public:
  BlindDeletes(Core& core, ScanPage page, mvcc::Timestamp start, absl::Duration timeout,
               Done<DeletedPart> done)
      : PartedCall(core, {.keys = page.rows.size(),
                          .deadline_nanos = core.environment.DeadlineAfter(timeout),
                          .parts_max = kDeleteCommandsAtOnce}),
        page_(std::move(page)),
        start_(start),
        done_(std::move(done)) {}

  using PartedCall::Start;

 private:
  std::string_view KeyAt(size_t i) const override { return page_.rows[i].key; }

  size_t CommandEnd(size_t begin, size_t end) const override {
    return EndOfKeys(begin, end, kDeletesPerCommand);
  }

  WriteDeadline* write_deadline() override { return &deadline_; }

  void Build(size_t begin, size_t end, kv::v1::Command* command) override {
    kv::v1::PrewriteRequest& request = *command->mutable_prewrite();
    for (size_t i = begin; i < end; ++i) {
      kv::v1::Mutation& mutation = *request.add_mutations();
      mutation.set_kind(kv::v1::MUTATION_KIND_DELETE);
      mutation.set_key(page_.rows[i].key);
    }
    request.set_primary_key(page_.rows[begin].key);
    request.set_start_ts(start_.bits());
    request.set_txn_size(end - begin);
    request.set_is_one_phase(true);
    request.set_is_blind(true);
    size_t& shortest = shortest_ends_.try_emplace(begin, end).first->second;
    shortest = std::min(shortest, end);
  }

  void Accept(const std::shared_ptr<Part>& part, const Answer& answer) override {
    const kv::v1::PrewriteResponse& response = answer.result.prewrite();
    if (response.done().one_phase_commit_ts() != 0) {
      Add(shortest_ends_[part->begin()], part->end());
      return part->Done();
    }
    if (response.key_errors().errors().empty()) {
      return part->GiveUp(InternalError("{}: the store refused without a reason", Describe()));
    }
    const errors::v1::KeyError& error = response.key_errors().errors(0);
    if (!error.has_locked()) return part->GiveUp(StatusOf(error));
    core_.locks.Clear(error, deadline_nanos(), [this, part](const absl::StatusOr<Wait>& wait) {
      if (!wait.ok()) return part->GiveUp(wait.status());
      // Among many busy keys one is always locked. So go on with two halves.
      const size_t middle = (part->begin() + part->end()) / 2;
      if (middle == part->begin() || part->has_open_attempt() || !failure_.ok()) {
        return part->TryAgain(*wait);
      }
      Add(part->begin(), middle);
      Add(middle, part->end());
      part->Done();
    });
  }

  void Fail(const Part&, const absl::Status& status) override {
    failure_ = status;
    Stop();
  }

  void Ended() override {
    if (!failure_.ok()) return deadline_.EndAfterOpenAttempts(core_, std::move(done_), failure_);
    End<DeletedPart>(core_, std::move(done_),
                     DeletedPart{.keys = page_.rows.size(), .resume = page_.resume});
  }

  std::string Describe() const override {
    return fmt::format("deletion of the keys from {} on", mvcc::ShowKey(KeyAt(0)));
  }

  const ScanPage page_;
  const mvcc::Timestamp start_;
  Done<DeletedPart> done_;
  // The end of the shortest attempt, by its first key. A store recognizes a repeat by one key. So
  // after a merge, its answer may hold only for the keys of a shorter attempt.
  std::map<size_t, size_t> shortest_ends_;
  WriteDeadline deadline_;
  absl::Status failure_;
};

class DeletePartCall final : public Steps<DeletePartCall, DeletedPart> {
 public:
  DeletePartCall(Core& core, DeletePartRequest request, Done<DeletedPart> done)
      : Steps(core, request.timeout, std::move(done)), range_(std::move(request.range)) {}

  void Start() { StartGetTimestamp(core_, TimeLeft(), Then(&DeletePartCall::Scan)); }

 private:
  void Scan(absl::StatusOr<mvcc::Timestamp>& now) {
    if (!now.ok()) return Finish(now.status());
    start_ = *now;
    KeepSnapshot(start_);
    StartScan(core_, PageOfKeys(range_, start_, TimeLeft()), Then(&DeletePartCall::Delete));
  }

  void Delete(absl::StatusOr<ScanPage>& page) {
    Done<DeletedPart> done = Then(&DeletePartCall::TakeResult);
    if (!Begin(core_, page.status(), done)) return;
    std::make_shared<BlindDeletes>(core_, *std::move(page), start_, TimeLeft(), std::move(done))
        ->Start();
  }

  void TakeResult(absl::StatusOr<DeletedPart>& result) { Finish(std::move(result)); }

  const KeyRange range_;
  mvcc::Timestamp start_;
};

}  // namespace

void Client::Count(CountRequest request, Done<uint64_t> done) {
  gate_->EnterFromUser([&] {
    if (!Begin(*core_, absl::OkStatus(), done)) return;
    std::make_shared<CountCall>(*core_, std::move(request), std::move(done))->ReadPage();
  });
}

void Client::DeletePart(DeletePartRequest request, Done<DeletedPart> done) {
  EndBeforeSystemKeys(request.range);
  gate_->EnterFromUser([&] {
    if (!Begin(*core_, absl::OkStatus(), done)) return;
    std::make_shared<DeletePartCall>(*core_, std::move(request), std::move(done))->Start();
  });
}

}  // namespace nokv::client
