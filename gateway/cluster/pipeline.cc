#include "gateway/cluster/pipeline.h"

#include "gateway/backend/hot_key_error.h"
#include "gateway/backend/key_encoding.h"
#include "gateway/backend/loading_error.h"
#include "gateway/cluster/committer.h"
#include "gateway/cluster/hidden_keys.h"
#include "gateway/cluster/stored_object.h"

#include <algorithm>
#include <utility>

namespace nokv::cluster {
namespace {

constexpr int kRestartsMax = 4;

absl::Status EarlierFailure() {
  return UnavailableError("not executed: an earlier command was not finished in time");
}

void WantMembers(const backend::Collection& collection, const backend::NamedMembers& members,
                 std::vector<std::string>& wanted) {
  if (!collection) return;
  for (size_t i = 0; i < members.words.size(); i += members.step) {
    const size_t bytes = backend::kMemberPrefixBytes + members.words[i].size();
    if (!backend::RecordKeyFits(bytes)) continue;
    std::string& key = wanted.emplace_back(backend::kRecordPrefixBytes + bytes, '\0');
    backend::EncodeRecordPrefix(collection, key.data());
    backend::EncodeMemberKey(members.words[i], key.data() + backend::kRecordPrefixBytes);
  }
}

}  // namespace

// The first command gets a sixth of the timeout, however long it has waited for the event loop.
Pipeline::Pipeline(Context& context, backend::CommandBatch& batch, bool follows_failure)
    : context_(context),
      batch_(batch),
      admission_(context.admission),
      begun_nanos_(context.clock.MonotonicNanos()),
      turn_nanos_(begun_nanos_),
      refusal_(follows_failure ? EarlierFailure() : absl::OkStatus()) {
  const uint64_t since_nanos = batch.waiting_since_nanos();
  if (since_nanos == 0 || since_nanos > begun_nanos_) return;
  turn_nanos_ -=
      std::min(begun_nanos_ - since_nanos, Nanos(context.options.command_timeout * 5 / 6));
}

Run Pipeline::PlanRun(bool are_reads_single) const {
  Run run{.sharing = sharing_};
  if (!refusal_.ok()) return {.commands = 1, .may_write = true, .sharing = Sharing::kNone};
  for (const size_t index : Next(std::min(commands_max_, indices_.size() - next_))) {
    const backend::Traits traits = batch_.TraitsOf(index);
    const bool is_alone = traits.batching == backend::Batching::kNone;
    if (is_alone && run.commands > 0) break;
    ++run.commands;
    run.may_write |= traits.may_write;
    if (traits.may_write) run.written_bytes += traits.bytes;
    run.is_addition = run.commands == 1 && traits.is_addition;
    // Only a script's first run counts its calls, so that run should be complete.
    run.may_pin =
        run.commands == 1 && !traits.is_script && traits.batching == backend::Batching::kAny;
    if (is_alone) run.sharing = Sharing::kNone;
    if (traits.batching != backend::Batching::kAny) break;
  }
  if (are_reads_single && !run.may_write) run = {.commands = 1, .sharing = Sharing::kNone};
  std::vector<backend::KeyUse> uses;
  for (const size_t index : Next(run.commands)) {
    if (uses.empty()) batch_.NameBlockKeys(index, &uses);  // A block may have begun earlier.
    run.may_pin &= uses.empty();
    batch_.NameKeys(index, &uses);
  }
  run.keys = run.wanted = learned_;
  for (const backend::KeyUse& use : uses) {
    std::string key = StoredKey(use.database, use.key);
    if (!use.is_blind) run.wanted.push_back(key);
    if (!use.members.words.empty()) {
      WantMembers(context_.collections.Guess(key), use.members, run.wanted);
    }
    if (IsClientKey(key)) run.keys.push_back(std::move(key));
  }
  SortUnique(run.keys);
  SortUnique(run.wanted);
  run.needs_turn = run.may_write && losses_.needs_turn();
  run.may_pin &= uses.size() == 1 && run.keys.size() == 1 && !needs_snapshot_ &&
                 losses_.count() == 0 && run.written_bytes < client::kLargeWriteBytes;
  run.is_single_read = !run.may_write && run.commands == 1 && run.wanted.size() == 1 &&
                       !context_.collections.Guess(run.wanted.front());
  return run;
}

void Pipeline::AwaitAdmission(const Run& run, std::function<void()> then) {
  const uint64_t region = run.keys.empty() ? 0 : RegionOfKey(context_, run.keys.front());
  const auto start = [this, then = std::move(then)](std::optional<uint64_t> new_deadline_nanos) {
    if (new_deadline_nanos && batch_.HasClosed(indices_[next_])) {
      // Clients that have given up get no extra time, or they would prolong the overload.
      if (context_.clock.MonotonicNanos() >= deadline_nanos()) {
        Refuse(UnavailableError("not executed: too many large commands came before it"));
      }
    } else if (new_deadline_nanos) {
      turn_nanos_ += *new_deadline_nanos - deadline_nanos();
    } else {
      Refuse(UnavailableError("not executed: the cluster has not answered earlier large commands"));
    }
    if (admission_.is_for_reading()) Separate(Sharing::kNone, 1);
    then();
  };
  admission_.Wait({.region = region, .weight = run.written_bytes}, deadline_nanos(), start);
}

void Pipeline::NoteDone(size_t commands) {
  if (refusal_.ok()) admission_.NoteProgress();
  admission_.End();
  const uint64_t now_nanos = context_.clock.MonotonicNanos();
  for (const size_t index : Next(commands)) batch_.NoteDone(index, now_nanos - turn_nanos_);
  next_ += commands;
  turn_nanos_ = now_nanos;
  extra_nanos_ = 0;
  if (losses_.count() == 0) commands_max_ = std::min(2 * commands_max_, kRunCommandsMax);
  sharing_ = Sharing::kSameRegions;
  losses_ = {};
  restarts_ = regroupings_ = 0;
  learned_.clear();
  has_awaited_regions_ = needs_snapshot_ = false;
  const auto age = absl::Nanoseconds(static_cast<int64_t>(now_nanos - begun_nanos_));
  if (age > context_.options.batch_time && refusal_.ok()) batch_.EndSoon();
}

// Clients send a whole pipeline again if a command was not done. So no later one may be done.
void Pipeline::Fail(size_t commands, const absl::Status& cause) {
  const bool is_loading = client::IsBeingRestored(cause);
  absl::Status shown = cause;
  // An error about a hot key is final only for a single command, and names that command's key.
  if (!backend::IsHotKeyError(cause)) {
    shown = absl::Status(cause.code(), AbslView(WithoutStoredKeys(StdView(cause.message()))));
  }
  if (is_loading || backend::IsLoadingError(cause)) shown = backend::AsLoadingError(shown);
  for (const size_t index : Next(commands)) batch_.Fail(index, shown);
  if (is_loading) refusal_ = shown;
  if (absl::IsUnavailable(cause) || absl::IsUnknown(cause)) refusal_ = EarlierFailure();
  NoteDone(commands);
}

void Pipeline::RestartTimeout() {
  if (++restarts_ > kRestartsMax) return;
  turn_nanos_ = context_.clock.MonotonicNanos();
  extra_nanos_ = 0;
}

void Pipeline::Prolong() {
  extra_nanos_ = std::max(context_.clock.MonotonicNanos(), turn_nanos_) - turn_nanos_;
  if (extra_nanos_ >= Nanos(context_.options.command_timeout) &&
      batch_.HasClosed(indices_[next_])) {
    Refuse(UnavailableError("not executed: a long command uses its keys"));
  }
}

// Fewer commands have fewer conflicts. A run that keeps losing goes on alone, because the keys of
// its neighbours may be missing from the turn.
void Pipeline::NoteConflict(size_t commands, Loss loss) {
  losses_.Note(std::move(loss));
  const int count = losses_.count();
  Contention& contention = context_.contention;
  ++contention.conflicts;
  contention.attempts_max =
      std::max(contention.attempts_max.load(), static_cast<uint64_t>(count) + 1);
  const bool is_first = count == 1 && commands_max_ == kRunCommandsMax;
  Separate(count > client::kLossesBeforeTurn ? Sharing::kNone : Sharing::kSameKeys,
           is_first ? kRunCommandsMax : commands / 2);
  if (count <= context_.options.conflicts_max) return;
  Refuse(UnavailableError("gave up after {} conflicts with other writes to these keys", count));
}

void Pipeline::Separate(Sharing sharing, size_t commands_max) {
  sharing_ = std::max(sharing_, sharing);
  commands_max = std::max<size_t>(commands_max, 1);
  if (commands_max >= commands_max_) return;
  commands_max_ = commands_max;
  if (commands_max < learned_commands_) learned_.clear();  // Later commands may have used them.
}

}  // namespace nokv::cluster
