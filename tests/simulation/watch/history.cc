#include "tests/simulation/watch/history.h"

#include "percolator/mvcc/record.h"

#include <algorithm>
#include <optional>
#include <tuple>

namespace nokv::simulation {

using client::Mutation;
using mvcc::Timestamp;

namespace {

struct Version {
  Timestamp commit;
  Timestamp start;
  const Mutation* change;
};

bool IsIn(const client::KeyRange& range, const std::string& key) {
  return range.start <= key && (range.end.empty() || key < range.end);
}

std::string ShowChange(const std::string& key, Timestamp commit, Timestamp start) {
  return fmt::format("{} at {} (start {})", key, commit.bits(), start.bits());
}

class CommittedHistory {
 public:
  explicit CommittedHistory(const std::map<Timestamp, WatchHistory::Attempt>& attempts) {
    for (const auto& [start, attempt] : attempts) {
      if (!attempt.commit.is_issued()) continue;
      for (const Mutation& change : attempt.changes) {
        versions_.push_back({attempt.commit, start, &change});
        by_key_[change.key][attempt.commit] = &change;
      }
    }
    std::stable_sort(versions_.begin(), versions_.end(),
                     [](const Version& a, const Version& b) { return a.commit < b.commit; });
  }

  std::optional<client::Value> ValueAt(const std::string& key, Timestamp at) const {
    const auto& versions = by_key_.at(key);
    const auto later = versions.upper_bound(at);
    if (later == versions.begin()) return std::nullopt;
    const auto& [commit, change] = *std::prev(later);
    const bool has_expired = change->expiry_ms != 0 && change->expiry_ms <= at.millis();
    if (change->kind == Mutation::Kind::kDelete || has_expired) return std::nullopt;
    return client::Value{change->value, commit, change->expiry_ms};
  }

  bool IsSnapshot(const SeenRows& seen) const {
    std::vector<std::pair<std::string, Timestamp>> wanted;
    for (const auto& [key, versions] : by_key_) {
      if (!IsIn(seen.range, key)) continue;
      if (const auto value = ValueAt(key, seen.at)) wanted.emplace_back(key, value->commit);
    }
    return wanted == seen.versions;
  }

  const std::vector<Version>& versions() const { return versions_; }

 private:
  std::vector<Version> versions_;  // In the order of delivery.
  std::map<std::string, std::map<Timestamp, const Mutation*>> by_key_;
};

// Follows one stream through the history. Its functions return a violation, or "".
class StreamCheck {
 public:
  StreamCheck(const CommittedHistory& history, const Stream& stream)
      : history_(history),
        request_(stream.request),
        resolved_(request_.after.is_issued() ? request_.after : stream.batches[0].resolved) {
    for (const Version& version : history.versions()) {
      if (version.commit <= resolved_) continue;
      if (request_.until.is_issued() && version.commit > request_.until) break;
      for (const client::KeyRange& range : request_.ranges) {
        if (IsIn(range, version.change->key)) due_.push_back(version);
      }
    }
  }

  std::string Take(const client::WatchBatch& batch) {
    for (const client::CommittedChanges& part : batch.transactions) {
      if (std::string wrong = Take(part); !wrong.empty()) return wrong;
    }
    if (batch.resolved < resolved_) return "progress falls";
    resolved_ = batch.resolved;
    if (batch.is_last && resolved_ != request_.until) return "it ends at another timestamp";
    if (due_.empty() || due_.front().commit > resolved_) return {};
    return fmt::format("progress {} passes {}", resolved_.bits(), ShowDue());
  }

 private:
  std::string Take(const client::CommittedChanges& part) {
    for (const client::KeyChange& change : part.changes) {
      const bool is_due =
          !due_.empty() && std::tie(due_[0].commit, due_[0].start, due_[0].change->key) ==
                               std::tie(part.commit, part.start, change.key);
      if (!is_due) {
        return fmt::format("{} comes instead of {}",
                           ShowChange(change.key, part.commit, part.start), ShowDue());
      }
      if (change != ContentOf(due_.front())) return "wrong values of " + ShowDue();
      due_.pop_front();
    }
    const bool continues = !due_.empty() && due_.front().start == part.start;
    if (part.has_more == continues && !part.changes.empty()) return {};
    return fmt::format("a part of {} has {} changes and has_more {}, before {}", part.start.bits(),
                       part.changes.size(), part.has_more, ShowDue());
  }

  client::KeyChange ContentOf(const Version& version) const {
    const Mutation& written = *version.change;
    client::KeyChange change{.key = written.key,
                             .is_delete = written.kind == Mutation::Kind::kDelete,
                             .value = request_.is_keys_only ? "" : written.value,
                             .expiry_ms = written.expiry_ms};
    if (!request_.with_previous) return change;
    change.previous = history_.ValueAt(written.key, Timestamp(version.commit.bits() - 1));
    if (change.previous && request_.is_keys_only) change.previous->bytes.clear();
    return change;
  }

  std::string ShowDue() const {
    return due_.empty() ? "nothing"
                        : ShowChange(due_[0].change->key, due_[0].commit, due_[0].start);
  }

  const CommittedHistory& history_;
  const client::WatchRequest& request_;
  Timestamp resolved_;
  std::deque<Version> due_;
};

}  // namespace

uint64_t Stream::changes() const {
  uint64_t count = 0;
  for (const client::WatchBatch& batch : batches) {
    for (const client::CommittedChanges& part : batch.transactions) count += part.changes.size();
  }
  return count;
}

void WatchHistory::SearchOutcomes(Cluster& cluster) {
  for (uint64_t store = 1; store <= cluster.stores() && !open_.empty(); ++store) {
    cluster.store(store).WithDatabase([this](DB& db) { SearchIn(db); });
  }
  cluster.world().queue.After(kWorld, absl::Milliseconds(200),
                              [this, &cluster] { SearchOutcomes(cluster); });
}

void WatchHistory::SearchIn(DB& db) {
  const auto records = db.NewIterator({.column_family = *db.FindColumnFamily("write")});
  for (const Timestamp start : std::vector(open_.begin(), open_.end())) {
    const std::string& key = attempts_.at(start).changes.front().key;
    const std::string oldest = mvcc::VersionKey(key, start);
    records->Seek(mvcc::KeyPrefix(key));
    for (; records->Valid() && records->key() <= oldest; records->Next()) {
      const absl::StatusOr<mvcc::WriteHead> head = mvcc::DecodeWriteHead(records->value());
      if (!head.ok() || head->start != start) continue;
      End(start,
          IsVersion(head->kind) ? mvcc::SplitVersionKey(records->key())->timestamp : Timestamp());
    }
  }
}

void WatchHistory::Begin(Timestamp start, std::vector<Mutation> mutations) {
  std::erase_if(mutations, [](const Mutation& m) { return m.kind == Mutation::Kind::kLock; });
  std::sort(mutations.begin(), mutations.end(),
            [](const Mutation& a, const Mutation& b) { return a.key < b.key; });
  attempts_[start].changes = std::move(mutations);
  open_.insert(start);
}

void WatchHistory::End(Timestamp start, Timestamp commit) {
  attempts_.at(start).commit = commit;
  open_.erase(start);
}

void WatchHistory::Commit(client::Client& client, client::CommitRequest request,
                          std::function<void(Timestamp)> done) {
  const Timestamp start = request.start;
  Begin(start, request.mutations);
  client.Commit(std::move(request), [this, start, done = std::move(done)](const auto& outcome) {
    if (absl::IsInvalidArgument(outcome.status())) refusal_.Update(outcome.status());
    if (outcome.ok()) {
      const auto* const committed = std::get_if<client::Committed>(&*outcome);
      End(start, committed != nullptr ? committed->at : Timestamp());
    }
    done(attempts_.at(start).commit);
  });
}

std::string WatchHistory::FindViolation() const {
  if (!refusal_.ok()) return "a valid commit is refused: " + refusal_.ToString();
  const CommittedHistory history(attempts_);
  for (const Stream& stream : streams_) {
    if (stream.batches.empty()) continue;
    StreamCheck check(history, stream);
    for (const client::WatchBatch& batch : stream.batches) {
      if (const std::string wrong = check.Take(batch); !wrong.empty()) {
        return fmt::format("wrong stream after {}: {}", stream.batches[0].resolved.bits(), wrong);
      }
    }
  }
  for (const SeenRows& seen : seen_) {
    if (!history.IsSnapshot(seen)) return fmt::format("wrong rows at {}", seen.at.bits());
  }
  return {};
}

}  // namespace nokv::simulation
