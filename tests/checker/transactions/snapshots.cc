#include "tests/checker/transactions/snapshots.h"

#include "tests/checker/words.h"

#include <algorithm>
#include <numeric>
#include <utility>

namespace nokv::transactions {
namespace {

// Counts the keys of a range that have a value, with a tree by Fenwick (1994).
class LiveKeys {
 public:
  explicit LiveKeys(size_t keys) : sums_(keys + 1) {}

  void Add(uint32_t key, int change) {
    for (size_t i = key + 1; i < sums_.size(); i += i & -i) sums_[i] += change;
  }

  int Count(uint32_t begin, uint32_t end) const { return CountTo(end) - CountTo(begin); }

 private:
  int CountTo(uint32_t end) const {
    int count = 0;
    for (size_t i = end; i > 0; i -= i & -i) count += sums_[i];
    return count;
  }

  std::vector<int> sums_;
};

// Goes through all snapshots and commits in the order of their timestamps, with the state of every
// key at that moment.
class Replay {
 public:
  Replay(const Observations& observations, const CommitOrder& commits, Sightings& sightings)
      : observations_(observations),
        history_(*observations.history),
        commits_(commits),
        sightings_(sightings),
        current_(observations.keys.size(), kNone),
        sizes_(observations.keys.size()),
        live_(observations.keys.size()) {
    FindOpenDeletes();
  }

  // False if the time was up.
  bool Run(const std::function<bool()>& has_time) {
    constexpr size_t kAskEvery = 1 << 14;
    std::vector<uint32_t> readers;
    for (uint32_t i = 0; i < history_.size(); ++i) {
      if (!observations_.ReadsOf(i).empty() || !observations_.ScansOf(i).empty()) {
        readers.push_back(i);
      }
    }
    std::sort(readers.begin(), readers.end(), [&](uint32_t a, uint32_t b) {
      return std::pair(history_[a].start_ts, a) < std::pair(history_[b].start_ts, b);
    });
    size_t next = 0;  // Index in the writers.
    for (size_t i = 0; i < readers.size() && !violation_.has_value(); ++i) {
      if (i % kAskEvery == 0 && !has_time()) return false;
      while (next < commits_.writers.size() &&
             commits_.commits[commits_.writers[next]] <= history_[readers[i]].start_ts) {
        Commit(commits_.writers[next++]);
      }
      CheckReads(readers[i]);
    }
    while (next < commits_.writers.size()) Commit(commits_.writers[next++]);
    return true;
  }

  std::optional<Violation>& violation() { return violation_; }

  bool is_serial() const { return is_serial_; }

  // True if `sightings` have changed, because a transaction of unknown outcome must have committed.
  bool has_news() const { return has_news_; }

 private:
  bool IsLive(uint32_t key) const {
    return current_[key] != kNone && !observations_.writes[current_[key]].is_delete;
  }

  void Set(uint32_t key, uint32_t write) {
    const bool was_live = IsLive(key);
    current_[key] = write;
    if (IsLive(key) != was_live && !observations_.scans.empty()) live_.Add(key, was_live ? -1 : 1);
  }

  void Commit(uint32_t transaction) {
    is_serial_ = is_serial_ && HasSameReads(transaction);
    uint32_t number = observations_.begins[transaction].write;
    for (const Write& write : observations_.WritesOf(transaction)) {
      Set(write.key, number++);
      ++sizes_[write.key];
    }
  }

  bool IsCurrent(const Read& read) const {
    if (read.write == kNone) return !IsLive(read.key);
    return read.write == current_[read.key] &&
           (!observations_.is_list[read.key] || read.size == sizes_[read.key]);
  }

  // How many rows the scan should have found.
  uint32_t CountRows(const Scan& scan) const {
    int count = live_.Count(scan.first_key, scan.end_key);
    for (uint32_t i = scan.hidden_begin; i < scan.hidden_end; ++i) {
      if (IsLive(observations_.hidden_keys[i])) --count;
    }
    return static_cast<uint32_t>(count);
  }

  bool HasSameReads(uint32_t transaction) const {
    const auto reads = observations_.ReadsOf(transaction);
    const auto scans = observations_.ScansOf(transaction);
    return std::all_of(reads.begin(), reads.end(), [&](auto& read) { return IsCurrent(read); }) &&
           std::all_of(scans.begin(), scans.end(),
                       [&](const Scan& scan) { return CountRows(scan) == scan.rows; });
  }

  void CheckReads(uint32_t transaction) {
    const Timestamp at = history_[transaction].start_ts;
    for (const Read& read : observations_.ReadsOf(transaction)) {
      if (IsCurrent(read)) continue;
      if (read.write == kNone && IsDeleted(read.key, at)) continue;
      BlameRead(read);
      return;
    }
    for (const Scan& scan : observations_.ScansOf(transaction)) {
      if (CountRows(scan) != scan.rows && !ExplainMissingRows(scan)) return;
    }
  }

  // Called if a row is missing. True if deletes of unknown outcome explain it.
  bool ExplainMissingRows(const Scan& scan) {
    std::vector<uint32_t> known(observations_.hidden_keys.begin() + scan.hidden_begin,
                                observations_.hidden_keys.begin() + scan.hidden_end);
    for (const Read& read : observations_.ReadsOf(scan.transaction)) known.push_back(read.key);
    std::sort(known.begin(), known.end());
    for (uint32_t key = scan.first_key; key < scan.end_key; ++key) {
      if (!IsLive(key) || std::binary_search(known.begin(), known.end(), key)) continue;
      if (IsDeleted(key, history_[scan.transaction].start_ts)) continue;
      BlameScan(scan, key);
      return false;
    }
    return true;
  }

  // Finds the deletes by transactions of unknown outcome.
  void FindOpenDeletes() {
    const std::vector<Write>& writes = observations_.writes;
    for (uint32_t i = 0; i < writes.size(); ++i) {
      const uint32_t writer = writes[i].transaction;
      const bool is_open = history_[writer].outcome == Outcome::kUnknown;
      if (is_open && writes[i].is_delete && writes[i].is_final) open_deletes_.push_back(i);
    }
    std::stable_sort(open_deletes_.begin(), open_deletes_.end(),
                     [&](uint32_t a, uint32_t b) { return writes[a].key < writes[b].key; });
  }

  // Whether a transaction of unknown outcome can have deleted the key between its current version
  // and `at`. If only one can, it must have committed by then.
  bool IsDeleted(uint32_t key, Timestamp at) {
    const Transaction& last = history_[observations_.writes[current_[key]].transaction];
    const Timestamp since = std::max(last.start_ts, last.commit_ts);  // The earliest possible time.
    const auto first = std::lower_bound(
        open_deletes_.begin(), open_deletes_.end(), key,
        [&](uint32_t write, uint32_t wanted) { return observations_.writes[write].key < wanted; });
    std::vector<uint32_t> able;
    for (auto i = first; i != open_deletes_.end() && observations_.writes[*i].key == key; ++i) {
      const uint32_t writer = observations_.writes[*i].transaction;
      const Timestamp start = history_[writer].start_ts;
      const Timestamp commit = commits_.commits[writer];
      if (since <= start && start < at && (commit == 0 || commit > at)) able.push_back(writer);
    }
    if (able.empty()) return false;
    if (able.size() == 1) {
      sightings_[able[0]] = std::min(sightings_[able[0]], at);
      has_news_ = true;
    }
    Set(key, kNone);
    return true;
  }

  std::string DescribeCurrent(uint32_t key) const {
    const uint32_t write = current_[key];
    if (write == kNone) return "the key was absent";
    const uint32_t writer = observations_.writes[write].transaction;
    return fmt::format("the newest version was {}, committed at {}",
                       observations_.DescribeVersion(write), commits_.commits[writer]);
  }

  void BlameRead(const Read& read) {
    std::vector<size_t> others = {read.transaction};
    for (const uint32_t write : {read.write, current_[read.key]}) {
      if (write == kNone) continue;
      const uint32_t writer = observations_.writes[write].transaction;
      if (std::find(others.begin(), others.end(), writer) == others.end()) others.push_back(writer);
    }
    violation_ =
        Explain(history_, Anomaly::kWrongSnapshot, std::move(others),
                fmt::format("T{} reads {} in key {}. At its start_ts {} {}{}", read.transaction,
                            observations_.DescribeVersion(read.write),
                            checker::Quote(observations_.keys[read.key]),
                            history_[read.transaction].start_ts, DescribeCurrent(read.key),
                            read.write == current_[read.key]
                                ? fmt::format(", and the list had {} elements", sizes_[read.key])
                                : ""));
  }

  void BlameScan(const Scan& scan, uint32_t key) {
    violation_ = Explain(history_, Anomaly::kPhantom,
                         {scan.transaction, observations_.writes[current_[key]].transaction},
                         fmt::format("T{} scans and does not find key {}. At its start_ts {} {}",
                                     scan.transaction, checker::Quote(observations_.keys[key]),
                                     history_[scan.transaction].start_ts, DescribeCurrent(key)));
  }

  const Observations& observations_;
  const History& history_;
  const CommitOrder& commits_;
  Sightings& sightings_;

  std::vector<uint32_t> current_;  // For each key: the write of its current version, or kNone.
  std::vector<uint32_t> sizes_;    // For each key: the length of a list.
  LiveKeys live_;
  std::vector<uint32_t> open_deletes_;  // Sorted by key.

  std::optional<Violation> violation_;
  bool is_serial_ = true;
  bool has_news_ = false;
};

// Checks that a transaction that began after another's end has a later snapshot.
std::optional<Violation> CheckTimes(const History& history, Order order) {
  const auto moment_of = [&](uint32_t i) {
    return std::max(history[i].start_ts, history[i].commit_ts);
  };
  const TimeOrder times = OrderByTime(history, order);
  // For each index in `ended`: the transaction with the latest timestamp up to there.
  std::vector<uint32_t> latest(times.ended.size());
  for (size_t i = 0; i < latest.size(); ++i) {
    latest[i] = times.ended[i];
    if (!times.is_first[i] && moment_of(latest[i - 1]) > moment_of(latest[i])) {
      latest[i] = latest[i - 1];
    }
  }
  for (uint32_t i = 0; i < history.size(); ++i) {
    const Timestamp own = history[i].start_ts != 0 ? history[i].start_ts : history[i].commit_ts;
    if (own == 0 || times.before[i] == kNone) continue;
    const uint32_t other = latest[times.before[i]];
    if (own >= moment_of(other)) continue;
    return Explain(history, Anomaly::kWrongTimestamp, {other, i},
                   fmt::format("T{} began after T{} had ended, but its timestamp {} is below {}", i,
                               other, own, moment_of(other)));
  }
  return std::nullopt;
}

// Returns, for each transaction, the first snapshot that began after its end, or kNever.
std::vector<Timestamp> FindNextSnapshots(const History& history, Order order) {
  const TimeOrder times = OrderByTime(history, order);
  std::vector<Timestamp> next(history.size(), kNever);
  for (uint32_t i = 0; i < history.size(); ++i) {
    if (history[i].start_ts == 0 || times.before[i] == kNone) continue;
    Timestamp& first = next[times.ended[times.before[i]]];
    first = std::min(first, history[i].start_ts);
  }
  for (size_t i = times.ended.size(); i-- > 1;) {
    Timestamp& first = next[times.ended[i - 1]];
    if (!times.is_first[i]) first = std::min(first, next[times.ended[i]]);
  }
  return next;
}

// Checks that lists have their elements in the order of the commits.
std::optional<Violation> CheckLists(const Observations& observations, const CommitOrder& commits) {
  for (uint32_t key = 0; key < observations.keys.size(); ++key) {
    const std::vector<uint32_t>& list = observations.lists[key];
    for (size_t i = 1; i < list.size(); ++i) {
      const uint32_t a = observations.writes[list[i - 1]].transaction;
      const uint32_t b = observations.writes[list[i]].transaction;
      if (commits.commits[a] <= commits.commits[b]) continue;
      return Explain(*observations.history, Anomaly::kIncompatibleOrder, {a, b},
                     fmt::format("the list of key {} has {} before {}, which committed earlier",
                                 checker::Quote(observations.keys[key]),
                                 observations.DescribeVersion(list[i - 1]),
                                 observations.DescribeVersion(list[i])));
    }
  }
  return std::nullopt;
}

}  // namespace

SnapshotResult CompareSnapshots(const Observations& observations, Order order,
                                const std::function<bool()>& has_time) {
  std::optional<Violation> wrong_time = CheckTimes(*observations.history, order);
  Sightings sightings = FindSightings(observations);
  const std::vector<Timestamp> next = FindNextSnapshots(*observations.history, order);
  while (true) {
    // A transaction that was ever seen had committed when its unknown outcome was reported.
    for (size_t i = 0; i < sightings.size(); ++i) {
      if (sightings[i] != kNever) sightings[i] = std::min(sightings[i], next[i]);
    }
    SnapshotResult result{.commits = OrderCommits(observations, sightings)};
    result.violation = std::move(wrong_time);
    if (!result.violation.has_value()) result.violation = std::move(result.commits.violation);
    if (!result.violation.has_value()) result.violation = CheckLists(observations, result.commits);
    if (result.violation.has_value()) return result;

    Replay replay(observations, result.commits, sightings);
    result.is_undecided = !replay.Run(has_time);
    result.violation = std::move(replay.violation());
    result.is_serial = replay.is_serial();
    if (result.is_undecided || result.violation.has_value() || !replay.has_news()) return result;
  }
}

}  // namespace nokv::transactions
