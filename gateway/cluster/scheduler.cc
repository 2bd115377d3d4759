#include "gateway/cluster/scheduler.h"

#include "gateway/cluster/injected_fault.h"

#include <algorithm>

namespace nokv::cluster {
namespace {

constexpr size_t kSharedCommandsMax = 1024;

// After this time, later runs can't take the keys of a waiting one.
constexpr uint64_t kOvertakenNanosMax = 50'000'000;

// Writes wait to form a batch only while so many runs of their regions are under way.
constexpr size_t kBusyWritersMin = 8;

Regions RegionsOf(client::Client& client, const std::vector<std::string>& sorted_keys) {
  const std::vector<std::string_view> keys(sorted_keys.begin(), sorted_keys.end());
  const std::vector<client::KeyPlace> places = client.Locate(keys);
  Regions regions;
  for (size_t i = 0; i < places.size(); ++i) {
    if (i > 0 && places[i].region == places[i - 1].region) continue;
    regions.ids.push_back(places[i].region);
    if (places[i].is_failing) regions.failing_keys.push_back(sorted_keys[i]);
  }
  return regions;
}

// Single commands don't count, because long scripts among them would delay other clients.
bool SharesWrites(const TransactionPlan& plan) {
  return !plan.written_regions.empty() && plan.members.size() > 1;
}

// A transaction ends at the deadline of its oldest run. That may cost the others half of their
// time.
bool MayJoin(const TransactionPlan& plan, const Waiting& waiting, uint64_t now_nanos) {
  const Run& run = waiting.run;
  return run.sharing != Sharing::kNone && plan.members.front().run.sharing != Sharing::kNone &&
         plan.commands + run.commands <= kSharedCommandsMax &&
         2 * (plan.deadline_nanos - now_nanos) >= waiting.deadline_nanos - now_nanos;
}

bool IsBehindLongCommand(const Waiting& waiting, const Round& round) {
  const auto blocker = round.running.find(waiting.blocker);
  return blocker != round.running.end() && blocker->second.transaction != nullptr &&
         blocker->second.transaction->is_long();
}

// A refused run needs no keys, so it gets its error without further waiting.
void RefuseIfLate(Waiting& waiting, const Round& round) {
  if (waiting.is_refused) return;
  Pipeline& pipeline = *waiting.pipeline;
  if (IsBehindLongCommand(waiting, round)) {
    pipeline.Prolong();
    waiting.deadline_nanos = round.now_nanos + Nanos(round.options.command_timeout);
  }
  if (round.now_nanos < waiting.deadline_nanos && pipeline.refusal().ok()) return;
  pipeline.Refuse(UnavailableError("not executed: other commands use its keys for too long"));
  waiting.run = pipeline.PlanRun(/*are_reads_single=*/false);
  waiting.is_refused = true;
  waiting.blocker = 0;
}

bool HasWaitedLong(const Waiting& waiting, const Round& round) {
  return round.now_nanos > waiting.since_nanos + kOvertakenNanosMax;
}

// Returns the plan that owns keys of the run, or 0 if the run needs no key that has an owner.
// A run that takes a turn joins no plan with unrelated runs, which would wait for the turn too.
std::variant<uint64_t, KeepWaiting> FindPartner(const Waiting& waiting, const Round& round,
                                                bool takes_turn) {
  uint64_t partner = 0;
  if (!waiting.run.may_write) return partner;
  for (const std::string& key : waiting.run.keys) {
    const uint64_t owner = round.owners.OwnerOf(key);
    if (owner == 0 && round.reserved.contains(key)) return KeepWaiting{};
    if (owner == 0 || owner == partner) continue;
    const auto plan = round.plans.find(owner);
    if (partner == 0 && plan != round.plans.end() &&
        MayJoin(plan->second, waiting, round.now_nanos) &&
        (!takes_turn || plan->second.written_regions.empty())) {
      partner = owner;
      continue;
    }
    // If the owner waits for a region, the other keys of this run must stay free.
    const auto begun = round.running.find(owner);
    const bool is_stuck =
        begun != round.running.end() &&
        round.now_nanos > begun->second.begun_nanos + Nanos(round.options.patience);
    return KeepWaiting{.blocker = owner,
                       .reserves_keys = HasWaitedLong(waiting, round) && !is_stuck};
  }
  return partner;
}

// Chooses the plan of the runs that use the same regions, or of the single reads of the same key.
Decision ShareOpenPlan(const Waiting& waiting, std::vector<uint64_t> regions, const Round& round) {
  const auto find = [](const auto& plans, const auto& key) -> uint64_t {
    const auto found = plans.find(key);
    return found == plans.end() ? 0 : found->second;
  };
  const Run& run = waiting.run;
  std::pair group(run.may_write, std::move(regions));
  const uint64_t id =
      run.is_single_read ? find(round.by_key, run.wanted.front()) : find(round.by_regions, group);
  if (id != 0 && MayJoin(round.plans.at(id), waiting, round.now_nanos)) return JoinPlan{.id = id};
  return StartPlan{.is_open = true, .regions = std::move(group.second)};
}

}  // namespace

Decision Place(const Waiting& waiting, const Round& round, absl::FunctionRef<Regions()> locate) {
  const bool is_blocked = !HasWaitedLong(waiting, round) && round.running.contains(waiting.blocker);
  const bool is_full = round.tasks + round.plans.size() >= round.options.transactions_max;
  if (is_blocked || (is_full && !waiting.is_refused)) return KeepWaiting{waiting.blocker};

  const Run& run = waiting.run;
  const bool takes_turn =
      run.needs_turn || (run.may_write && round.busy_keys.HasAny(run.keys, round.now_nanos));
  const bool is_blind = run.commands == 1 && run.keys.size() == 1 && run.wanted.empty();
  // Alone, these never conflict. But they must not cause conflicts of this gateway's transactions.
  const bool skips_turn = takes_turn && !run.needs_turn && (run.is_addition || is_blind) &&
                          round.owners.OwnerOf(run.keys[0]) == 0 &&
                          !round.reserved.contains(run.keys[0]);
  if (skips_turn) return StartPlan{.skips_turn = true};

  const auto partner = FindPartner(waiting, round, takes_turn);
  if (const auto* const wait = std::get_if<KeepWaiting>(&partner)) return *wait;
  Regions regions = run.is_single_read ? Regions() : locate();
  const bool would_hold_keys = run.may_write && regions.ids.size() > 1;
  if (would_hold_keys && !regions.failing_keys.empty() && !waiting.has_awaited_regions) {
    return KeepWaiting{.failing_keys = std::move(regions.failing_keys)};
  }
  if (const uint64_t id = std::get<uint64_t>(partner))
    return JoinPlan{.id = id, .takes_turn = takes_turn};
  if (run.sharing == Sharing::kSameRegions && !takes_turn && !run.keys.empty()) {
    return ShareOpenPlan(waiting, std::move(regions.ids), round);
  }
  return StartPlan{.takes_turn = takes_turn};
}

void Scheduler::Add(Pipeline& pipeline) {
  if (pipeline.is_done()) return on_done_(pipeline);
  const uint64_t now_nanos = context_.clock.MonotonicNanos();
  Run run = pipeline.PlanRun(now_nanos < single_reads_until_nanos_);
  if (pipeline.refusal().ok() && pipeline.admission().IsNeeded(run.written_bytes)) {
    return pipeline.AwaitAdmission(run, [this, &pipeline] { Add(pipeline); });
  }
  if (Injected(run.may_write ? Fault::kWriteJoinsOldSnapshot : Fault::kReadJoinsSentRequest)) {
    for (const auto& [id, running] : running_) {
      if (running.plan->members.front().run.wanted != run.wanted) continue;
      running.plan->written_regions.clear();
      return running.plan->members.push_back({.pipeline = &pipeline, .run = std::move(run)});
    }
  }
  if (run.may_write && run.sharing != Sharing::kNone && !run.keys.empty()) {
    const auto owner = running_.find(owners_.OwnerOf(run.keys.front()));
    if (owner != running_.end()) ++owner->second.plan->latecomers;
  }
  waiting_.push_back({.pipeline = &pipeline,
                      .run = std::move(run),
                      .since_nanos = now_nanos,
                      .deadline_nanos = pipeline.deadline_nanos(),
                      .is_refused = !pipeline.refusal().ok(),
                      .has_awaited_regions = pipeline.has_awaited_regions()});
  has_news_ = true;
}

bool Scheduler::StartTransactions(bool has_ticked) {
  context_.admission.Advance(has_ticked);
  if (waiting_.empty() && growing_.empty()) return false;
  if (!(std::exchange(has_news_, false) || has_ticked)) return false;
  const size_t tasks_before = tasks_.size();
  Round round{context_.options, running_, owners_, busy_keys_, context_.clock.MonotonicNanos()};
  for (TransactionPlan& plan : std::exchange(growing_, {})) {
    const uint64_t id = plan.id;
    round.by_regions[{true, plan.written_regions}] = id;
    round.plans[id] = std::move(plan);
  }
  // Runs that are tried again keep their places.
  std::ranges::stable_sort(waiting_, std::less(), &Waiting::deadline_nanos);
  for (Waiting& waiting : std::exchange(waiting_, {})) {
    RefuseIfLate(waiting, round);
    round.tasks = tasks_.size();
    const auto locate = [&] { return RegionsOf(context_.client, waiting.run.keys); };
    std::visit([&](auto decision) { Apply(std::move(decision), waiting, round); },
               Place(waiting, round, locate));
  }
  for (auto& [id, plan] : round.plans) {
    if (!has_ticked && ShouldGrow(plan, round)) {
      growing_.push_back(std::move(plan));
    } else {
      Start(std::move(plan));
    }
  }
  return tasks_.size() > tasks_before || has_news_;
}

void Scheduler::Apply(KeepWaiting wait, Waiting& waiting, Round& round) {
  if (!wait.failing_keys.empty()) {
    return AwaitRegions(*waiting.pipeline, std::move(wait.failing_keys));
  }
  if (wait.reserves_keys) round.reserved.insert(waiting.run.keys.begin(), waiting.run.keys.end());
  waiting.blocker = wait.blocker;
  waiting_.push_back(std::move(waiting));
}

void Scheduler::Apply(JoinPlan join, Waiting& waiting, Round& round) {
  TransactionPlan& plan = round.plans[join.id];
  plan.id = join.id;
  plan.commands += waiting.run.commands;
  plan.deadline_nanos = std::min(plan.deadline_nanos, waiting.deadline_nanos);
  plan.takes_turn |= join.takes_turn;
  for (const std::string& key : waiting.run.keys) {
    if (waiting.run.may_write) owners_.Take(plan.id, key);
  }
  plan.members.push_back({.pipeline = waiting.pipeline, .run = std::move(waiting.run)});
}

void Scheduler::Apply(StartPlan start, Waiting& waiting, Round& round) {
  const uint64_t id = next_id_++;
  Run& run = waiting.run;
  if (start.skips_turn) run = {.commands = 1, .may_write = true, .sharing = Sharing::kNone};
  if (start.is_open && run.is_single_read) {
    round.by_key[run.wanted.front()] = id;
  } else if (start.is_open) {
    round.by_regions[{run.may_write, start.regions}] = id;
    if (run.may_write) round.plans[id].written_regions = std::move(start.regions);
  }
  Apply(JoinPlan{.id = id, .takes_turn = start.takes_turn}, waiting, round);
}

// A commit costs about the same for few runs as for many. So writes to busy regions wait until they
// are as many as those under way. These use the same regions, so nobody waits for another region.
bool Scheduler::ShouldGrow(const TransactionPlan& plan, const Round& round) const {
  const auto writers = writers_.find(plan.written_regions);
  if (writers == writers_.end() || writers->second < kBusyWritersMin) return false;
  const bool takes_more = round.by_regions.at({true, plan.written_regions}) == plan.id;
  const bool has_time = plan.deadline_nanos > round.now_nanos + Nanos(context_.options.patience);
  return takes_more && has_time && plan.members.size() < writers->second;
}

void Scheduler::Start(TransactionPlan plan) {
  const auto shared = std::make_shared<TransactionPlan>(std::move(plan));
  running_[shared->id] = {.plan = shared, .begun_nanos = context_.clock.MonotonicNanos()};
  if (SharesWrites(*shared)) writers_[shared->written_regions] += shared->members.size();
  const absl::Status started = tasks_.Start([this, shared](Task& task) {
    Transaction transaction(context_, owners_, task, *shared);
    running_[shared->id].transaction = &transaction;
    const Outcome outcome = transaction.Execute();
    const uint64_t now_nanos = context_.clock.MonotonicNanos();
    if (const auto* conflict = std::get_if<Conflict>(&outcome);
        conflict && !conflict->key.empty()) {
      busy_keys_.NoteConflict(conflict->key, now_nanos);
    }
    if (const auto* why = std::get_if<Replan>(&outcome); why && *why == Replan::kNoTimestamp) {
      single_reads_until_nanos_ = now_nanos + Nanos(context_.options.snapshot_pause);
    }
    End(*shared);
  });
  if (started.ok()) return;
  for (const Member& member : shared->members) {
    member.pipeline->Fail(1, UnavailableError("not executed: {}", StdView(started.message())));
  }
  End(*shared);
}

// A transaction that waits for a region without a leader must not hold keys of other regions, or
// their clients would wait too. So a run first reads from the regions that have failed.
void Scheduler::AwaitRegions(Pipeline& pipeline, std::vector<std::string> keys) {
  pipeline.NoteWaitForRegions();
  const absl::Status started = tasks_.Start([this, &pipeline, keys = std::move(keys)](Task& task) {
    const Deadline deadline(context_, pipeline.admission(), pipeline.deadline_nanos());
    for (const std::string& key : keys) {
      const auto value = task.Await<std::optional<client::Value>>([&](auto done) {
        context_.client.Get({.key = key, .timeout = deadline.TimeLeft()}, std::move(done));
      });
      if (!absl::IsUnavailable(value.status())) continue;
      pipeline.Refuse(value.status());
      break;
    }
    Add(pipeline);
  });
  if (!started.ok()) Add(pipeline);
}

void Scheduler::End(const TransactionPlan& plan) {
  owners_.Release(plan.id);
  running_.erase(plan.id);
  if (SharesWrites(plan) && (writers_[plan.written_regions] -= plan.members.size()) == 0) {
    writers_.erase(plan.written_regions);
  }
  has_news_ = true;
  for (const Member& member : plan.members) Add(*member.pipeline);
}

}  // namespace nokv::cluster
