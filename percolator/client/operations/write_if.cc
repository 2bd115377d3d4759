// WriteIf: a blind write in one phase, with checks of versions.
#include "percolator/client/operations/prewrite_call.h"
#include "percolator/mvcc/conditions.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace nokv::client {
namespace {

constexpr size_t kWriteIfBytesMax = 1 << 20;

absl::Status NeedsCommit(std::string_view why) {
  return absl::UnimplementedError(
      fmt::format("one command can't check and write these keys; use a transaction: {}", why));
}

class WriteIfCall final : public PrewriteCall<WriteOutcome> {
 public:
  WriteIfCall(Core& core, Goal goal, WriteIfRequest request, Done<WriteOutcome> done)
      : PrewriteCall(core, std::move(goal), std::move(done)), request_(std::move(request)) {}

 private:
  static void Convert(const Mutation& from, kv::v1::Mutation& to) {
    to.set_kind(from.kind == Mutation::Kind::kPut ? kv::v1::MUTATION_KIND_PUT
                                                  : kv::v1::MUTATION_KIND_DELETE);
    to.set_key(from.key);
    to.set_value(from.value);
    to.set_expiry_ms(from.expiry_ms);
  }

  void FillMutation(kv::v1::Mutation* mutation) const override {
    Convert(request_.mutations.front(), *mutation);
  }

  void Complete(kv::v1::PrewriteRequest& request) const override {
    for (size_t i = 1; i < request_.mutations.size(); ++i) {
      Convert(request_.mutations[i], *request.add_mutations());
    }
    for (const VersionCheck& from : request_.checks) {
      kv::v1::VersionCheck& check = *request.add_checks();
      check.set_key(from.key);
      check.set_version(from.version.bits());
    }
    request.set_txn_size(request_.mutations.size());
    request.set_is_one_phase(false);  // A store that ignores the checks must refuse the request.
  }

  bool WillTakeTurn() const override { return true; }

  bool IsBlind() const override { return true; }

  WriteOutcome OutcomeOf(const kv::v1::PrewriteDone& done) const override {
    return Committed{.at = mvcc::Timestamp(done.one_phase_commit_ts())};
  }

  // A failed check may hold again for an open attempt: its key can become absent again.
  bool TakeRefusal(const errors::v1::KeyError& error) override {
    if (!error.has_write_conflict()) return false;
    Refuse(WriteOutcome(
        Conflict{.other_commit = mvcc::Timestamp(error.write_conflict().conflict_commit_ts()),
                 .key = error.key(),
                 .is_failed_check = !error.write_conflict().is_behind_turn()}));
    return true;
  }

  bool is_wanted() const override {
    const std::optional<Target> target = core_.cache.Find(goal().key);
    const auto is_inside = [&](const auto& each) {
      return !target || Contains(*target->region, each.key);
    };
    return PrewriteCall::is_wanted() &&
           std::all_of(request_.mutations.begin(), request_.mutations.end(), is_inside) &&
           std::all_of(request_.checks.begin(), request_.checks.end(), is_inside);
  }

  bool settles_open_attempts() const override { return true; }

  void Fail(const absl::Status& status) override {
    if (Renew(status)) return;
    if (absl::IsUnknown(status)) return Finish(status);
    if (absl::IsCancelled(status)) return Refuse(NeedsCommit("they lie in several regions"));
    const Cause cause = CauseOf(status);
    const bool is_not_served = cause == Cause::kRefusedByStore ||
                               (cause == Cause::kOther && absl::IsFailedPrecondition(status));
    Refuse(is_not_served ? NeedsCommit(StdView(status.message())) : status);
  }

  const WriteIfRequest request_;
};

absl::Status CheckWriteIf(const WriteIfRequest& request, mvcc::KeyOwner owner) {
  if (request.mutations.empty() || request.checks.empty()) {
    return InvalidArgumentError("a conditional write needs a mutation and a check");
  }
  size_t bytes = 0;
  for (const Mutation& mutation : request.mutations) {
    RETURN_IF_ERROR(mvcc::CheckKey(mutation.key, owner));
    const bool is_plain =
        mutation.kind == Mutation::Kind::kPut || mutation.kind == Mutation::Kind::kDelete;
    if (!is_plain || mutation.ttl_ms != 0)
      return NeedsCommit("a mutation is no plain put or delete");
    bytes += mutation.key.size() + mutation.value.size();
  }
  for (const VersionCheck& check : request.checks) {
    RETURN_IF_ERROR(mvcc::CheckKey(check.key, owner));
    bytes += check.key.size();
  }
  const size_t keys = std::max(request.mutations.size(), request.checks.size());
  if (keys > mvcc::kConditionsMax || bytes > kWriteIfBytesMax)
    return NeedsCommit("they are too large");
  return absl::OkStatus();
}

}  // namespace

void StartWriteIf(Core& core, WriteIfRequest request, Done<WriteOutcome> done) {
  if (!Begin(core, CheckWriteIf(request, core.environment.options.key_owner), done)) return;
  RegionCall::Goal goal{.key = request.mutations.front().key,
                        .deadline_nanos = core.environment.DeadlineAfter(request.timeout)};
  std::make_shared<WriteIfCall>(core, std::move(goal), std::move(request), std::move(done))
      ->Start({});
}

}  // namespace nokv::client
