#include "percolator/client/calls/lock_cleaner.h"

#include "percolator/client/calls/core.h"
#include "percolator/client/calls/key_call.h"
#include "percolator/client/calls/parted_call.h"
#include "percolator/client/calls/status_source.h"

#include <memory>
#include <utility>

namespace nokv::client {
namespace {

constexpr size_t kKeysPerEnding = 512;
constexpr size_t kPartsMax = 4;
constexpr absl::Duration kTimeout = absl::Seconds(30);

size_t SizeBytes(const Cleaning& cleaning) {
  size_t bytes = sizeof(Cleaning);
  for (const std::string& key : cleaning.keys) bytes += sizeof(std::string) + key.size();
  return bytes;
}

}  // namespace

class LockCleaner::Call final : public PartedCall {
 public:
  Call(Core& core, LockCleaner& cleaner, Cleaning cleaning)
      : PartedCall(core, {.keys = cleaning.keys.size(),
                          .deadline_nanos = core.environment.DeadlineAfter(kTimeout),
                          .parts_max = kPartsMax}),
        cleaner_(cleaner),
        cleaning_(std::move(cleaning)) {}

  using PartedCall::Start;

 private:
  std::string_view KeyAt(size_t i) const override { return cleaning_.keys[i]; }

  size_t CommandEnd(size_t begin, size_t end) const override {
    return EndOfKeys(begin, end, kKeysPerEnding);
  }

  // If the transaction was committed and has turns, sends a commit, which also ends the turns.
  // Otherwise sends a resolve, which skips keys without a lock.
  void Build(size_t begin, size_t end, kv::v1::Command* command) override {
    if (cleaning_.turn_owner != 0 && cleaning_.commit != mvcc::Timestamp()) {
      kv::v1::CommitRequest& request = *command->mutable_commit();
      request.set_turn_owner(cleaning_.turn_owner);
      Fill(begin, end, request);
    } else {
      Fill(begin, end, *command->mutable_resolve_lock());
    }
  }

  template <typename Request>
  void Fill(size_t begin, size_t end, Request& request) const {
    SetTransaction(cleaning_.transaction, request);
    request.set_commit_ts(cleaning_.commit.bits());
    request.set_trust_commit_ts(true);
    for (size_t i = begin; i < end; ++i) request.add_keys(cleaning_.keys[i]);
  }

  void Accept(const std::shared_ptr<Part>& part, const Answer&) override { part->Done(); }

  void Fail(const Part&, const absl::Status&) override {}

  void Ended() override { cleaner_.EndOne(); }

  std::string Describe() const override {
    return fmt::format("cleaning after transaction {}", cleaning_.transaction.start.bits());
  }

  LockCleaner& cleaner_;
  const Cleaning cleaning_;
};

void LockCleaner::Clean(Cleaning cleaning) {
  if (cleaning.keys.empty()) return;
  if (calls_ < kCallsMax) return Begin(std::move(cleaning));
  const size_t bytes = SizeBytes(cleaning);
  if (waiting_bytes_ + bytes > kBytesMax) return;
  waiting_bytes_ += bytes;
  waiting_.push_back(std::move(cleaning));
}

void LockCleaner::Begin(Cleaning cleaning) {
  ++calls_;
  std::make_shared<Call>(core_, *this, std::move(cleaning))->Start();
}

void LockCleaner::EndOne() {
  --calls_;
  if (waiting_.empty()) return;
  Cleaning next = std::move(waiting_.front());
  waiting_.pop_front();
  waiting_bytes_ -= SizeBytes(next);
  Begin(std::move(next));
}

void LockCleaner::CleanRegion(const MetLock& lock, mvcc::Timestamp commit) {
  if (in_regions_.size() >= kRegionsMax) return;
  if (!in_regions_.insert(lock.transaction.start.bits()).second) return;
  SendRegion(lock, commit, core_.environment.DeadlineAfter(kTimeout));
}

void LockCleaner::SendRegion(const MetLock& lock, mvcc::Timestamp commit, uint64_t deadline_nanos) {
  KeyCommand call{
      .goal = {.key = lock.key, .deadline_nanos = deadline_nanos},
      .command = {},
      .what = fmt::format("cleaning after transaction {}", lock.transaction.start.bits())};
  kv::v1::ResolveLockRequest& request = *call.command.mutable_resolve_lock();
  SetTransaction(lock.transaction, request);
  request.set_primary_key(lock.primary);
  request.set_commit_ts(commit.bits());
  request.set_trust_commit_ts(true);
  Send(core_, std::move(call), [=, this](const absl::StatusOr<kv::v1::CommandResult>& result) {
    const bool goes_on = result.ok() && result->resolve_lock().done().has_more() &&
                         result->resolve_lock().done().resolved_locks() > 0;
    if (goes_on) {
      return SendRegion(lock, commit, deadline_nanos);
    }
    in_regions_.erase(lock.transaction.start.bits());
  });
}

}  // namespace nokv::client
