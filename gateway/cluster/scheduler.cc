#include "gateway/cluster/scheduler.h"

#include "gateway/cluster/injected_fault.h"

#include <algorithm>

namespace nokv::cluster {
namespace {

constexpr size_t kSharedCommandsMax = 1024;

// After this time, later runs can't take the keys of a waiting one.
constexpr uint64_t kOvertakenNanosMax = 50'000'000;

// Writes wait for company only while so many runs of their regions are under way.
constexpr size_t kBusyWritersMin = 8;

struct Regions {
  std::vector<uint64_t> ids;
  std::vector<std::string> failing_keys;  // One of each region whose last request has failed.
};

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

}  // namespace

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
  waiting_.push_back({.pipeline = &pipeline, .run = std::move(run), .since_nanos = now_nanos});
  has_news_ = true;
}

bool Scheduler::StartTransactions(bool has_ticked) {
  context_.admission.Advance(has_ticked);
  if (waiting_.empty() && growing_.empty()) return false;
  if (!(std::exchange(has_news_, false) || has_ticked)) return false;
  const size_t tasks_before = tasks_.size();
  Round round{.now_nanos = context_.clock.MonotonicNanos()};
  for (TransactionPlan& plan : std::exchange(growing_, {})) {
    const uint64_t id = plan.id;
    round.by_regions[{true, plan.written_regions}] = id;
    round.plans[id] = std::move(plan);
  }
  // Runs that are tried again keep their places.
  std::ranges::stable_sort(waiting_, std::less(),
                           [](const Waiting& each) { return each.pipeline->deadline_nanos(); });
  for (Waiting& waiting : std::exchange(waiting_, {})) {
    if (!Place(waiting, round)) waiting_.push_back(std::move(waiting));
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

// Returns false if the run must go on waiting.
bool Scheduler::Place(Waiting& waiting, Round& round) {
  Pipeline& pipeline = *waiting.pipeline;
  if (round.now_nanos >= pipeline.deadline_nanos() && pipeline.refusal().ok()) {
    pipeline.Refuse(UnavailableError("not executed: other commands use its keys for too long"));
    waiting.run = pipeline.PlanRun(/*are_reads_single=*/false);
    waiting.blocker = 0;
  }
  const bool is_old = round.now_nanos > waiting.since_nanos + kOvertakenNanosMax;
  if (!is_old && running_.contains(waiting.blocker)) return false;
  if (pipeline.refusal().ok() &&
      tasks_.size() + round.plans.size() >= context_.options.transactions_max) {
    return false;
  }
  Run& run = waiting.run;
  const std::string* busy = run.may_write ? busy_keys_.FindAny(run.keys, round.now_nanos) : nullptr;
  const bool is_blind = run.commands == 1 && run.keys.size() == 1 && run.wanted.empty();
  // Alone, these never conflict. But they must not cause conflicts of this gateway's transactions.
  const bool skips_turn = busy != nullptr && (run.is_addition || is_blind) &&
                          owners_.OwnerOf(*busy) == 0 && !round.reserved.contains(*busy);
  if (skips_turn) {
    run = {.commands = 1, .may_write = true, .sharing = Sharing::kNone};
    busy = nullptr;
  }
  std::optional<uint64_t> id = run.may_write ? FindPartner(waiting, round) : 0;
  if (!id) return false;
  Regions regions = run.is_single_read ? Regions() : RegionsOf(context_.client, run.keys);
  const bool would_hold_keys = run.may_write && regions.ids.size() > 1;
  if (would_hold_keys && !regions.failing_keys.empty() && pipeline.TakeWaitForRegions()) {
    AwaitRegions(pipeline, std::move(regions.failing_keys));
    return true;
  }
  if (*id == 0 && run.sharing == Sharing::kSameRegions && busy == nullptr && !run.keys.empty()) {
    id = FindBatch(waiting, std::move(regions.ids), round);
  }
  if (*id == 0) id = next_id_++;
  TransactionPlan& plan = round.plans[*id];
  plan.id = *id;
  plan.commands += run.commands;
  plan.deadline_nanos = std::min(plan.deadline_nanos, pipeline.deadline_nanos());
  if (busy != nullptr && (plan.busy_key.empty() || *busy < plan.busy_key)) plan.busy_key = *busy;
  for (const std::string& key : run.keys) {
    if (run.may_write) owners_.Take(plan.id, key);
  }
  plan.members.push_back({.pipeline = &pipeline, .run = std::move(run)});
  return true;
}

// Returns the plan that owns keys of the run, or 0 if they are all free. Returns nullopt if the run
// must wait.
std::optional<uint64_t> Scheduler::FindPartner(Waiting& waiting, Round& round) {
  const std::vector<std::string>& keys = waiting.run.keys;
  uint64_t partner = 0;
  waiting.blocker = 0;
  for (const std::string& key : keys) {
    const uint64_t owner = owners_.OwnerOf(key);
    if (owner == 0 && round.reserved.contains(key)) return std::nullopt;
    if (owner == 0 || owner == partner) continue;
    const auto plan = round.plans.find(owner);
    const bool may_join = partner == 0 && plan != round.plans.end() &&
                          MayJoin(plan->second, waiting, round.now_nanos);
    if (may_join) {
      partner = owner;
      continue;
    }
    waiting.blocker = owner;
    // If the owner waits for a region, the other keys of this run must stay free.
    const auto begun = running_.find(owner);
    const bool is_stuck =
        begun != running_.end() &&
        round.now_nanos > begun->second.begun_nanos + Nanos(context_.options.patience);
    if (round.now_nanos > waiting.since_nanos + kOvertakenNanosMax && !is_stuck) {
      round.reserved.insert(keys.begin(), keys.end());
    }
    return std::nullopt;
  }
  return partner;
}

// Returns the plan of the runs that use the same regions, or of the single reads of the same key.
uint64_t Scheduler::FindBatch(const Waiting& waiting, std::vector<uint64_t> regions, Round& round) {
  const Run& run = waiting.run;
  uint64_t& open = run.is_single_read ? round.by_key[run.wanted.front()]
                                      : round.by_regions[{run.may_write, regions}];
  if (open != 0 && MayJoin(round.plans[open], waiting, round.now_nanos)) return open;
  open = next_id_++;
  if (run.may_write) round.plans[open].written_regions = std::move(regions);
  return open;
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

// A transaction ends at the deadline of its oldest run. That may cost the others half of their
// time.
bool Scheduler::MayJoin(const TransactionPlan& plan, const Waiting& waiting, uint64_t now_nanos) {
  const Run& run = waiting.run;
  return run.sharing != Sharing::kNone && plan.members.front().run.sharing != Sharing::kNone &&
         plan.commands + run.commands <= kSharedCommandsMax &&
         2 * (plan.deadline_nanos - now_nanos) >= waiting.pipeline->deadline_nanos() - now_nanos;
}

void Scheduler::Start(TransactionPlan plan) {
  const auto shared = std::make_shared<TransactionPlan>(std::move(plan));
  running_[shared->id] = {.plan = shared, .begun_nanos = context_.clock.MonotonicNanos()};
  if (SharesWrites(*shared)) writers_[shared->written_regions] += shared->members.size();
  const absl::Status started = tasks_.Start([this, shared](Task& task) {
    Transaction transaction(context_, owners_, task, *shared);
    transaction.Execute();
    const uint64_t now_nanos = context_.clock.MonotonicNanos();
    if (!transaction.conflict_key().empty()) {
      busy_keys_.NoteConflict(transaction.conflict_key(), now_nanos);
    }
    if (transaction.has_missed_pd()) {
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
