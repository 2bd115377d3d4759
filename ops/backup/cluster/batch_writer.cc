#include "ops/backup/cluster/batch_writer.h"

#include "engine/base/call_results.h"
#include "engine/base/mutex.h"
#include "percolator/client/cause.h"
#include "percolator/client/client.h"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

namespace nokv::backup {
namespace {

using client::Mutation;

// A commit counts at least this much in the window, which so limits their number too.
constexpr size_t kCommitMemoryBytesMin = 32 << 10;

// Conflicts come from earlier attempts and from the locks of a killed run.
absl::Status StatusOfCommit(const absl::StatusOr<client::CommitOutcome>& outcome) {
  if (!outcome.ok() || std::holds_alternative<client::Committed>(*outcome)) return outcome.status();
  return absl::AbortedError("another transaction has written the same keys");
}

bool MayCommitLater(const absl::Status& failure) {
  const client::Cause cause = client::CauseOf(failure);
  return IsPassing(failure) || client::IsBeingRestored(failure) ||
         cause == client::Cause::kOutcomeForgotten || cause == client::Cause::kSnapshotTooOld;
}

absl::Status FinalWriteFailure(const absl::Status& failure) {
  const bool is_full = client::CauseOf(failure) == client::Cause::kDiskFull;
  return is_full ? FullStoreError(StdView(failure.message())) : failure;
}

}  // namespace

absl::Status FullStoreError(std::string_view cause) {
  return ResourceExhaustedError(
      "{}\nfree space on this store's disk or add stores, and run this command again: it "
      "continues where it has stopped",
      cause);
}

void Batch::Put(const Row& row) {
  mutations_.push_back(
      {.key = std::string(row.key), .value = std::string(row.value), .expiry_ms = row.expiry_ms});
  bytes_ += row.key.size() + row.value.size();
}

void Batch::Delete(std::string_view key) {
  mutations_.push_back({.kind = Mutation::Kind::kDelete, .key = std::string(key)});
  bytes_ += key.size();
}

// The state that outlives the writer in the client's callbacks.
class BatchWriter::Attempts : public std::enable_shared_from_this<Attempts> {
 public:
  explicit Attempts(client::Client& client) : client_(client) {}

  CallResults<Result>& results() { return results_; }

  void Begin(CommitId id, std::vector<Mutation> mutations) {
    client_.GetTimestamp(
        client::kDefaultTimeout, [self = shared_from_this(), id, mutations = std::move(mutations)](
                                     const absl::StatusOr<mvcc::Timestamp>& start) mutable {
          if (!start.ok()) return self->results_.Put({id, start.status()});
          self->Commit(id,
                       {.start = *start, .mutations = std::move(mutations), .is_only_call = true});
        });
  }

  void Stop() {
    const MutexLock lock(mutex_);
    is_stopped_ = true;
  }

 private:
  // The lock keeps the owner from destroying the client during the call.
  void Commit(CommitId id, client::CommitRequest request) {
    const MutexLock lock(mutex_);
    if (is_stopped_) return;
    client_.Commit(std::move(request), [self = shared_from_this(),
                                        id](const absl::StatusOr<client::CommitOutcome>& outcome) {
      self->results_.Put({id, StatusOfCommit(outcome)});
    });
  }

  client::Client& client_;
  CallResults<Result> results_;
  Mutex mutex_;
  bool is_stopped_ ABSL_GUARDED_BY(mutex_) = false;
};

BatchWriter::BatchWriter(const ClusterCalls& calls, RetryCheck may_retry, size_t window_bytes)
    : calls_(calls),
      may_retry_(std::move(may_retry)),
      window_bytes_(window_bytes),
      attempts_(std::make_shared<Attempts>(calls.access().client)) {}

BatchWriter::~BatchWriter() { attempts_->Stop(); }

absl::Status BatchWriter::Submit(Batch& batch) {
  if (batch.empty()) return absl::OkStatus();
  RETURN_IF_ERROR(Settle(attempts_->results().Take()));
  while (pending_bytes_ >= window_bytes_) RETURN_IF_ERROR(AwaitResults());
  std::vector<Mutation> mutations = std::exchange(batch, {}).mutations_;
  const auto is_before = [](const Mutation& a, const Mutation& b) { return a.key < b.key; };
  if (!std::is_sorted(mutations.begin(), mutations.end(), is_before)) {
    std::sort(mutations.begin(), mutations.end(), is_before);
  }
  Start(submitted_++, std::move(mutations), std::nullopt);
  return absl::OkStatus();
}

absl::Status BatchWriter::Flush() {
  while (!pending_.empty()) RETURN_IF_ERROR(AwaitResults());
  return absl::OkStatus();
}

// If the client doesn't know a boundary yet, the commit across it takes two phases. After that, the
// client knows the boundary.
void BatchWriter::Start(uint64_t batch, std::vector<Mutation> mutations,
                        const std::optional<Stopwatch>& trouble) {
  std::vector<std::string_view> keys;
  keys.reserve(mutations.size());
  for (const Mutation& mutation : mutations) keys.push_back(mutation.key);
  const std::vector<client::KeyPlace> places = calls_.access().client.Locate(keys);
  for (size_t i = 0; i < mutations.size();) {
    Pending part{.mutations = {}, .memory_bytes = 0, .trouble = trouble};
    for (const uint64_t region = places[i].region;
         i < mutations.size() && places[i].region == region; ++i) {
      part.memory_bytes += sizeof(Mutation) + mutations[i].key.size() + mutations[i].value.size();
      part.mutations.push_back(std::move(mutations[i]));
    }
    part.memory_bytes = std::max(part.memory_bytes, kCommitMemoryBytesMin);
    pending_bytes_ += part.memory_bytes;
    const CommitId id{.batch = batch, .number = commits_++};
    attempts_->Begin(id, part.mutations);
    pending_.emplace(id, std::move(part));
  }
}

absl::Status BatchWriter::AwaitResults() {
  const std::vector<Result> results = calls_.Poll(attempts_->results());
  return results.empty() ? calls_.progress().Advance(0) : Settle(results);
}

absl::Status BatchWriter::Settle(const std::vector<Result>& results) {
  std::vector<Result> failed;
  for (const Result& result : results) {
    if (result.status.ok()) {
      pending_bytes_ -= pending_.extract(result.id).mapped().memory_bytes;
    } else {
      failed.push_back(result);
    }
  }
  if (failed.empty()) return absl::OkStatus();
  RETURN_IF_ERROR(may_retry_());
  RETURN_IF_ERROR(calls_.Pause());
  for (const Result& result : failed) {
    if (!MayCommitLater(result.status)) return FinalWriteFailure(result.status);
    const Stopwatch trouble =
        pending_.at(result.id).trouble.value_or(Stopwatch(calls_.access().clock));
    if (trouble.time() >= kTroubleTimeMax) return LastingFailure(result.status, trouble.time());
    Pending pending = std::move(pending_.extract(result.id).mapped());
    pending_bytes_ -= pending.memory_bytes;
    Start(result.id.batch, std::move(pending.mutations), trouble);
  }
  return absl::OkStatus();
}

}  // namespace nokv::backup
