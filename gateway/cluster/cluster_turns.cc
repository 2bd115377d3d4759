// The part of ClusterBackend that lets commands with the same keys take turns.
#include "gateway/cluster/cluster_backend.h"

#include <algorithm>
#include <utility>

namespace nokv::cluster {
namespace {

// A command may end this much after its deadline, because it shares a transaction or waits for a
// turn.
constexpr uint64_t kLateNanosMax = 200'000'000;

}  // namespace

// Returns true if the command may write now. Otherwise it runs again later.
bool ClusterBackend::TakeTurn(Pipeline& pipeline, Command& command) {
  if (command.has_turn) return true;
  std::vector<std::string> keys;
  if (command.keyspace.write()) {
    keys.push_back(command.keyspace.write()->key);
  } else {
    for (const client::Mutation& mutation : command.keyspace.commit()->mutations) {
      keys.push_back(mutation.key);
    }
  }
  if (command.keyspace.has_additions() && !turns_.AreFree(keys)) {
    Separate(pipeline, command);
    return false;
  }
  command.has_turn = turns_.Take(command.id, std::move(keys));
  if (!command.has_turn) {
    command.is_fetching = true;
    waiting_[command.id] = {&pipeline, &command};
    return false;
  }
  if (BusyKeyOf(command) == nullptr) return true;
  command.keyspace.WantSnapshot();
  Fulfil(pipeline, command);
  return false;
}

// Returns the key for which the command should get a turn at its store, or null.
const std::string* ClusterBackend::BusyKeyOf(const Command& command) {
  if (!command.has_turn || command.store_turn) return nullptr;
  return busy_keys_.FindAny(turns_.KeysOf(command.id), clock_.MonotonicNanos());
}

// Lets commands that wait for the keys of this one run in its transaction. So pushes to a busy list
// need few transactions.
void ClusterBackend::LetOthersJoin(const Pipeline& pipeline, Command& command) {
  if (command.runs_alone) return;
  size_t shared = 1 + command.followers;
  for (const auto& [place, joined] : command.joined) shared += 1 + joined->followers;
  const auto may_join = [&](uint64_t other) {
    const auto [place, waiting] = waiting_.at(other);
    if (waiting->runs_alone || shared + 1 + waiting->followers > kSharedMax) return false;
    if (pipeline.batch->deadline_nanos > place->batch->deadline_nanos + kLateNanosMax) return false;
    shared += 1 + waiting->followers;
    return true;
  };
  for (const uint64_t other : turns_.Join(command.id, kSharedMax, may_join)) {
    command.joined.push_back(waiting_.extract(other).mapped());
  }
}

// Ends the command's turn. The commands whose turns begin now must run again, because this command
// may have changed their keys.
void ClusterBackend::EndTurn(Command& command) {
  if (command.store_turn) client_.EndTurns({command.store_turn->key}, command.store_turn->owner);
  for (const uint64_t id : turns_.End(command.id)) {
    const auto [pipeline, next] = waiting_.extract(id).mapped();
    next->has_turn = true;
    next->is_fetching = false;
    LetOthersJoin(*pipeline, *next);
    next->keyspace.WantSnapshot();
    Fulfil(*pipeline, *next);
  }
}

// Fails the commands whose time is up before their turns have begun.
void ClusterBackend::EndLateWaits() {
  const uint64_t now_nanos = clock_.MonotonicNanos();
  if (now_nanos < late_waits_ended_nanos_ + kLateNanosMax / 4) return;
  late_waits_ended_nanos_ = now_nanos;
  std::vector<uint64_t> late;
  for (const auto& [id, place] : waiting_) {
    if (TimeLeft(*place.first) == absl::ZeroDuration()) late.push_back(id);
  }
  std::sort(late.begin(), late.end());
  for (const uint64_t id : late) {
    const auto place = waiting_.extract(id);
    if (place.empty()) continue;
    const auto [pipeline, command] = place.mapped();
    turns_.Withdraw(id);
    command->is_fetching = false;
    command->failure = UnavailableError("not executed: other commands use its keys for too long");
    pipeline->has_failed = true;
    Advance(*pipeline);
  }
}

}  // namespace nokv::cluster
