#include "gateway/cluster/cluster_backend.h"

#include "gateway/backend/key_encoding.h"

namespace nokv::cluster {
namespace {

// Continue() returns after this time, even if more commands could run without waiting.
constexpr uint64_t kContinueNanosMax = 10'000'000;

}  // namespace

ClusterBackend::ClusterBackend(client::Client& client, Executor& executor, Clock& clock,
                               const ClusterOptions& options)
    : executor_(executor),
      context_{.client = client, .clock = clock, .options = options},
      tasks_(client.timer(), clock, executor),
      scheduler_(context_, tasks_, [this](Pipeline& pipeline) {
        backend::CommandBatch* const batch = &pipeline.batch();
        if (--batches_.at(batch).unfinished == 0) finished_.push_back(batch);
      }) {}

void ClusterBackend::Execute(backend::CommandBatch& commands, std::function<void()> done) {
  if (commands.size() == 0) return done();
  Batch& batch = batches_.emplace(&commands, Batch{.done = std::move(done)}).first->second;
  std::vector<Pipeline*> in_order;
  for (size_t i = 0; i < commands.size(); ++i) {
    const backend::Traits traits = commands.TraitsOf(i);
    const auto [found, is_new] =
        batch.pipelines.try_emplace(traits.client, context_, commands, traits.follows_failure);
    if (is_new) in_order.push_back(&found->second);
    found->second.Add(i);
  }
  batch.unfinished = in_order.size();
  for (Pipeline* const pipeline : in_order) scheduler_.Add(*pipeline);
}

void ClusterBackend::Continue() {
  const uint64_t end_nanos = context_.clock.MonotonicNanos() + kContinueNanosMax;
  bool has_ticked = tasks_.Run();
  while (scheduler_.StartTransactions(has_ticked)) {
    has_ticked = tasks_.Run();
    if (context_.clock.MonotonicNanos() < end_nanos) continue;
    tasks_.inbox().Post([] {});
    break;
  }
  for (backend::CommandBatch* const batch : std::exchange(finished_, {})) {
    const std::function<void()> done = std::move(batches_.at(batch).done);
    batches_.erase(batch);
    done();
  }
}

void ClusterBackend::HintChanges(int database, std::string_view key,
                                 const std::weak_ptr<backend::KeyHint>& hint) {
  const auto post = [inbox = tasks_.inbox().shared_from_this(), hint](bool is_watched) {
    inbox->Post([hint, is_watched] {
      if (const auto alive = hint.lock()) (*alive)(is_watched);
    });
  };
  context_.client.HintChanges(backend::EncodeObjectKey(database, key), hint, post);
}

void ClusterBackend::Finish() {
  while (true) {
    Continue();
    if (batches_.empty()) return;
    if (tasks_.inbox().empty() && !executor_.HelpOnce()) tasks_.inbox().AwaitAnswer();
  }
}

}  // namespace nokv::cluster
