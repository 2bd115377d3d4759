#include "tests/checker/transactions/calls.h"

#include "tests/checker/words.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <set>
#include <string_view>
#include <utility>

namespace nokv::transactions {
namespace {

std::string DescribeCall(const Call& call) {
  const auto show = [](const Span& span) {
    return checker::Quote(span.start) + " to " + checker::Quote(span.end);
  };
  std::string text = fmt::format("{} after {}, read_ts {}, commit_ts {}", NameOf(call.outcome),
                                 call.earliest_ts, call.read_ts, call.commit_ts);
  for (const SpanRead& read : call.reads) {
    text += "; read " + show(read.span);
    if (read.count) text += fmt::format(", count {}", *read.count);
    for (const SeenRow& row : read.rows) text += fmt::format(", {} at {}", row.key, row.commit_ts);
  }
  for (const auto& [key, version] : call.checks) text += fmt::format("; check {} {}", key, version);
  if (call.deleted) text += "; delete " + show(*call.deleted);
  for (const Change& change : call.changes) {
    text += fmt::format("; {} = '{}', delta {}, ttl {}", change.key, change.value, change.delta,
                        change.ttl_ms);
  }
  return text;
}

const Change* ChangeOf(const Call& call, const std::string& key) {
  const auto found = std::find_if(call.changes.begin(), call.changes.end(),
                                  [&key](const Change& change) { return change.key == key; });
  return found == call.changes.end() ? nullptr : &*found;
}

bool Deletes(const Call& call, const std::string& key) {
  if (const Change* change = ChangeOf(call, key)) return change->kind == Change::Kind::kDelete;
  return call.deleted && call.deleted->Contains(key);
}

bool DependsOn(const Call& call, const std::string& key) {
  const auto has_key = [&key](const SpanRead& read) { return read.span.Contains(key); };
  return call.checks.contains(key) || Deletes(call, key) ||
         (call.is_serializable && std::any_of(call.reads.begin(), call.reads.end(), has_key));
}

class CallChecker {
 public:
  CallChecker(std::vector<Call> calls, const VersionLog& log, const CallRules& rules)
      : calls_(std::move(calls)), log_(log), rules_(rules) {}

  std::string Run() {
    std::map<Timestamp, std::vector<const Call*>> commits;
    for (Call& call : calls_) {
      CheckReads(call);
      if (call.has_failed_check) CheckRefusal(call);
      if (!call.is_atomic && call.outcome == Outcome::kCommitted) CheckResumableDelete(call);
      if (call.outcome == Outcome::kUnknown) call.commit_ts = FindCommit(call);
      if (call.commit_ts == 0) continue;
      CheckConditions(call);
      CheckEffects(call);
      commits[call.commit_ts].push_back(&call);
    }
    for (const auto& [at, calls] : commits) CheckOrder(calls);
    CheckOtherVersions();
    return violation_;
  }

 private:
  uint64_t MillisOf(Timestamp at) const { return at >> rules_.counter_bits; }

  const std::map<Timestamp, StoredVersion>& VersionsOf(const std::string& key) const {
    const auto found = log_.find(key);
    return found == log_.end() ? no_versions_ : found->second;
  }

  // Returns the newest values up to `newest`, without those that have expired at `now`.
  std::vector<SeenRow> Rows(const Span& span, Timestamp newest, Timestamp now) const {
    std::vector<SeenRow> rows;
    for (auto key = log_.lower_bound(span.start); key != log_.lower_bound(span.end); ++key) {
      const auto after = key->second.upper_bound(newest);
      if (after == key->second.begin()) continue;
      const auto& [at, version] = *std::prev(after);
      const bool has_expired = version.expiry_ms != 0 && version.expiry_ms <= MillisOf(now);
      if (version.value && !has_expired) rows.push_back({key->first, at, version});
    }
    return rows;
  }

  // Returns the value that a commit at `at` finds, or an empty row.
  SeenRow RowBefore(const std::string& key, Timestamp at) const {
    const std::vector<SeenRow> rows = Rows(Span::Of(key), at - 1, at);
    return rows.empty() ? SeenRow{} : rows.front();
  }

  // Whether the key has a version in (after, until].
  bool HasChanged(const std::string& key, Timestamp after, Timestamp until) const {
    const auto next = VersionsOf(key).upper_bound(after);
    return next != VersionsOf(key).end() && next->first <= until;
  }

  // Whether the key's version at `at` is the result of this put or addition.
  bool HasWritten(const Change& change, Timestamp at) const {
    const auto found = VersionsOf(change.key).find(at);
    if (found == VersionsOf(change.key).end()) return false;
    const StoredVersion& version = found->second;
    if (!change.value.empty() && version.value != change.value) return false;
    if (change.kind == Change::Kind::kPut) return true;
    const StoredVersion old = RowBefore(change.key, at).version;
    int64_t number = 0;
    return checker::Words(old.value.value_or("0")).TakeNumber(&number) &&
           version == StoredVersion{std::to_string(number + change.delta), old.expiry_ms};
  }

  Timestamp FindCommit(const Call& call) const {
    for (const Change& change : call.changes) {
      if (change.kind == Change::Kind::kDelete) continue;
      for (const auto& [at, version] : VersionsOf(change.key)) {
        if (HasWritten(change, at)) return at;
      }
    }
    return 0;
  }

  void CheckReads(const Call& call) {
    if (call.read_ts != 0 && call.read_ts < call.earliest_ts) Blame(call, "stale snapshot");
    for (const SpanRead& read : call.reads) {
      const std::vector<SeenRow> rows = Rows(read.span, call.read_ts, call.read_ts);
      if (read.count ? *read.count != rows.size() : read.rows != rows) {
        Blame(call, "wrong read", read.span.start);
      }
    }
  }

  void CheckRefusal(const Call& call) {
    for (const auto& [key, version] : call.checks) {
      if (HasChanged(key, call.earliest_ts, call.latest_ts)) return;
      for (const Timestamp at : {call.earliest_ts, call.latest_ts}) {
        const std::vector<SeenRow> rows = Rows(Span::Of(key), at, at);
        if ((rows.empty() ? 0 : rows.front().commit_ts) != version) return;
      }
    }
    Blame(call, "true check refused");
  }

  void CheckResumableDelete(const Call& call) {
    for (const SeenRow& row : Rows(*call.deleted, call.latest_ts, call.latest_ts)) {
      if (row.commit_ts <= call.earliest_ts) Blame(call, "missed row", row.key);
    }
  }

  void CheckConditions(const Call& call) {
    const Timestamp at = call.commit_ts;
    if (at < call.earliest_ts || at <= call.read_ts) Blame(call, "commit in the past");
    if (at > call.latest_ts) Blame(call, "late commit");
    for (const auto& [key, version] : call.checks) {
      if (RowBefore(key, at).commit_ts != version) Blame(call, "skipped check", key);
    }
    if (call.read_ts == 0) return;
    for (const Change& change : call.changes) {
      if (HasChanged(change.key, call.read_ts, at - 1)) Blame(call, "lost update", change.key);
    }
    if (!call.is_serializable) return;
    for (const SpanRead& read : call.reads) {
      if (Rows(read.span, at - 1, at) != Rows(read.span, call.read_ts, call.read_ts)) {
        Blame(call, "outdated read", read.span.start);
      }
    }
  }

  void CheckEffects(const Call& call) {
    const Timestamp at = call.commit_ts;
    for (const auto& [key, versions] : log_) {
      if (!Deletes(call, key)) continue;
      if (versions.contains(at) && !versions.at(at).value) {
        explained_.emplace(key, at);
      } else if (RowBefore(key, at).commit_ts != 0) {
        Blame(call, "missed row", key);
      }
    }
    for (const Change& change : call.changes) {
      if (change.kind == Change::Kind::kDelete) continue;
      if (!HasWritten(change, at)) return Blame(call, "wrong write", change.key);
      explained_.emplace(change.key, at);
      if (change.kind == Change::Kind::kPut && !HasRightExpiry(call, change)) {
        Blame(call, "wrong expiry", change.key);
      }
    }
  }

  bool HasRightExpiry(const Call& call, const Change& put) const {
    const uint64_t expiry_ms = log_.at(put.key).at(call.commit_ts).expiry_ms;
    if (put.ttl_ms == 0 || expiry_ms == 0) return put.ttl_ms == expiry_ms;
    if (!rules_.ttl_error_ms) return true;
    return MillisOf(call.earliest_ts) + put.ttl_ms <= expiry_ms + *rules_.ttl_error_ms &&
           expiry_ms <= MillisOf(call.commit_ts) + put.ttl_ms + *rules_.ttl_error_ms;
  }

  // Whether `writer` changes a key on which `reader` depends.
  bool Disturbs(const Call& writer, const Call& reader) const {
    return &writer != &reader && std::any_of(log_.begin(), log_.end(), [&](const auto& entry) {
      const std::string& key = entry.first;
      if (!DependsOn(reader, key)) return false;
      return Deletes(writer, key) ? RowBefore(key, writer.commit_ts).commit_ts != 0
                                  : ChangeOf(writer, key) != nullptr;
    });
  }

  // Calls with the same commit timestamp need an order in which none disturbs a later one.
  void CheckOrder(std::vector<const Call*> left) {
    while (left.size() > 1) {
      const auto next = std::find_if(left.begin(), left.end(), [&](const Call* writer) {
        return std::none_of(left.begin(), left.end(),
                            [&](const Call* reader) { return Disturbs(*writer, *reader); });
      });
      if (next == left.end()) return Blame(*left.front(), "cycle at one timestamp");
      left.erase(next);
    }
  }

  // Versions that no commit explains must be deletes by calls without a known commit timestamp.
  // Each of these calls deletes a key at most once.
  void CheckOtherVersions() {
    for (const auto& [key, versions] : log_) {
      std::multimap<Timestamp, Timestamp> deleters;  // Their earliest timestamps, by their latest.
      for (const Call& call : calls_) {
        const bool only_deletes =
            std::all_of(call.changes.begin(), call.changes.end(),
                        [](const Change& change) { return change.kind == Change::Kind::kDelete; });
        const bool is_open = call.commit_ts == 0 && call.outcome != Outcome::kAborted;
        if (is_open && only_deletes && Deletes(call, key)) {
          deleters.emplace(call.latest_ts, call.earliest_ts);
        }
      }
      for (const auto& [at, version] : versions) {
        if (explained_.contains({key, at})) continue;
        auto deleter = deleters.lower_bound(at);
        while (deleter != deleters.end() && deleter->second > at) ++deleter;
        if (version.value || deleter == deleters.end()) return BlameVersion(key, at);
        deleters.erase(deleter);
      }
    }
  }

  void BlameVersion(const std::string& key, Timestamp at) {
    if (!violation_.empty()) return;
    violation_ = fmt::format("extra write: key {} gets {} at {}", key,
                             log_.at(key).at(at).value.value_or("deleted"), at);
    for (const Call& call : calls_) {
      const Change* const change = ChangeOf(call, key);
      if (change == nullptr || change->kind == Change::Kind::kDelete) continue;
      Change again = *change;
      if (again.kind == Change::Kind::kAdd) again.value.clear();
      if (HasWritten(again, at)) violation_ += ", from a call that is " + DescribeCall(call);
    }
  }

  void Blame(const Call& call, std::string_view anomaly, const std::string& key = {}) {
    if (!violation_.empty()) return;
    violation_ = fmt::format("{}: key '{}' of a call that is {}", anomaly, key, DescribeCall(call));
    const auto& versions = VersionsOf(key);
    auto version = versions.upper_bound(std::max({call.earliest_ts, call.read_ts, call.commit_ts}));
    for (int shown = 0; shown < 3 && version != versions.begin(); ++shown) {
      --version;
      violation_ +=
          fmt::format("\n  at {}: {}, expiry_ms {}", version->first,
                      version->second.value.value_or("deleted"), version->second.expiry_ms);
    }
  }

  std::vector<Call> calls_;
  const VersionLog& log_;
  const CallRules rules_;
  const std::map<Timestamp, StoredVersion> no_versions_ = {};
  std::set<std::pair<std::string, Timestamp>>
      explained_;  // The versions that commits have written.
  std::string violation_;
};

}  // namespace

std::string CheckCalls(std::vector<Call> calls, const VersionLog& log, const CallRules& rules) {
  return CallChecker(std::move(calls), log, rules).Run();
}

}  // namespace nokv::transactions
