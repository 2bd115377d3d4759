#include "tests/checker/transactions/test_store.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

namespace nokv::transactions {
namespace {

constexpr uint64_t kFirstKilledClient = 1'000'000;

using Kind = Operation::Kind;

bool IsWrite(const Operation& operation) {
  return operation.kind != Kind::kRead && operation.kind != Kind::kScan;
}

// Keeps all versions of all keys.
class Store {
 public:
  Content Get(const std::string& key, Timestamp at) const {
    const auto versions = versions_.find(key);
    if (versions == versions_.end()) return {};
    const auto next = std::upper_bound(
        versions->second.begin(), versions->second.end(), at,
        [](Timestamp wanted, const Version& version) { return wanted < version.commit_ts; });
    return next == versions->second.begin() ? Content() : (next - 1)->content;
  }

  std::vector<Row> GetRange(const std::string& start, const std::string& end, Timestamp at) const {
    std::vector<Row> rows;
    for (auto key = versions_.lower_bound(start); key != versions_.end() && key->first < end;
         ++key) {
      Content content = Get(key->first, at);
      if (!content.empty()) rows.push_back({key->first, std::move(content)});
    }
    return rows;
  }

  // Returns false and writes nothing after a conflict.
  bool Commit(const Transaction& transaction, Level level, Timestamp commit_ts) {
    for (const Operation& operation : transaction.operations) {
      if (IsWrite(operation) && LastCommit(operation.key) > transaction.start_ts) return false;
      if (level == Level::kSerializable && HasChanged(operation, transaction.start_ts)) {
        return false;
      }
    }
    std::map<std::string, Content> written;
    for (const Operation& operation : transaction.operations) {
      Apply(operation, transaction.start_ts, written);
    }
    for (auto& [key, content] : written) versions_[key].push_back({commit_ts, std::move(content)});
    return true;
  }

  // Applies the operation to the keys that its transaction has written.
  void Apply(const Operation& operation, Timestamp at,
             std::map<std::string, Content>& written) const {
    if (operation.kind == Kind::kWrite) written[operation.key] = {operation.value};
    if (operation.kind == Kind::kDelete) written[operation.key] = {};
    if (operation.kind == Kind::kAppend) {
      const auto [content, is_new] = written.try_emplace(operation.key);
      if (is_new) content->second = Get(operation.key, at);
      content->second.push_back(operation.value);
    }
  }

 private:
  struct Version {
    Timestamp commit_ts;
    Content content;
  };

  Timestamp LastCommit(const std::string& key) const {
    const auto versions = versions_.find(key);
    return versions == versions_.end() ? 0 : versions->second.back().commit_ts;
  }

  bool HasChanged(const Operation& operation, Timestamp since) const {
    if (operation.kind == Kind::kRead) return LastCommit(operation.key) > since;
    if (operation.kind != Kind::kScan) return false;
    const auto end = versions_.lower_bound(operation.end);
    return std::any_of(versions_.lower_bound(operation.key), end,
                       [&](const auto& key) { return key.second.back().commit_ts > since; });
  }

  std::map<std::string, std::vector<Version>> versions_;
};

class Simulator {
 public:
  Simulator(const Simulation& simulation, Random& random)
      : simulation_(simulation), random_(random), open_(simulation.clients) {}

  History Run() {
    while (history_.size() < simulation_.transactions) {
      const size_t client = random_.Uniform(open_.size());
      std::optional<Transaction>& open = open_[client];
      if (!late_.empty() && random_.OneIn(20)) CommitLate();
      if (!open.has_value()) {
        open = Transaction{.client = client, .begin = ++time_, .start_ts = ++timestamp_};
      } else if (open->operations.size() < 8 && !random_.OneIn(5)) {
        Work(*open);
      } else {
        End(*std::exchange(open, std::nullopt));
      }
    }
    return std::move(history_);
  }

 private:
  static std::string NameOf(uint64_t key) { return fmt::format("key{:06}", key); }

  void Work(Transaction& transaction) {
    const uint64_t draw = random_.Uniform(20);
    const uint64_t key = random_.Uniform(simulation_.keys);
    Operation operation{.kind = draw < 9 ? Kind::kRead : Kind::kWrite, .key = NameOf(key)};
    if (draw >= 17) operation.kind = Kind::kDelete;
    if (simulation_.has_lists && draw >= 9) operation.kind = Kind::kAppend;
    if (draw == 0) {
      operation.kind = Kind::kScan;
      operation.end = NameOf(key + random_.Uniform(10));
    }
    if (operation.kind == Kind::kWrite || operation.kind == Kind::kAppend) {
      operation.value = std::to_string(++value_);
    }
    Read(transaction, operation);
    transaction.operations.push_back(std::move(operation));
  }

  void Read(const Transaction& transaction, Operation& operation) const {
    if (IsWrite(operation)) return;
    std::map<std::string, Content> written;
    for (const Operation& earlier : transaction.operations) {
      store_.Apply(earlier, transaction.start_ts, written);
    }
    if (operation.kind == Kind::kRead) {
      const auto own = written.find(operation.key);
      operation.found =
          own != written.end() ? own->second : store_.Get(operation.key, transaction.start_ts);
      return;
    }
    for (Row& row : store_.GetRange(operation.key, operation.end, transaction.start_ts)) {
      written.try_emplace(row.key, std::move(row.content));
    }
    for (auto& [key, content] : written) {
      const bool is_inside = operation.key <= key && key < operation.end;
      if (is_inside && !content.empty()) operation.rows.push_back({key, std::move(content)});
    }
  }

  void End(Transaction transaction) {
    transaction.end = ++time_;
    const bool writes =
        std::any_of(transaction.operations.begin(), transaction.operations.end(), IsWrite);
    const bool is_known =
        simulation_.one_unknown_in == 0 || !random_.OneIn(simulation_.one_unknown_in);
    if (!is_known) {
      transaction.outcome = Outcome::kUnknown;
      if (random_.OneIn(2)) {  // Its client is killed, so it may commit at any time.
        transaction.client = kFirstKilledClient + history_.size();
        transaction.end = kNever;
        late_.push_back(transaction);
      } else if (random_.OneIn(2)) {
        store_.Commit(transaction, simulation_.level, ++timestamp_);
      }
      if (random_.OneIn(2) && !late_.empty()) CommitLate();
    } else if (!writes) {
      transaction.outcome = Outcome::kCommitted;
    } else {
      const bool committed = store_.Commit(transaction, simulation_.level, ++timestamp_);
      transaction.outcome = committed ? Outcome::kCommitted : Outcome::kAborted;
      transaction.commit_ts = committed ? timestamp_ : 0;
    }
    history_.push_back(std::move(transaction));
  }

  void CommitLate() {
    store_.Commit(late_.back(), simulation_.level, ++timestamp_);
    late_.pop_back();
  }

  const Simulation& simulation_;
  Random& random_;
  Store store_;
  std::vector<std::optional<Transaction>> open_;  // Indexed by client.
  std::vector<Transaction> late_;                 // Unknown outcome; may still commit.
  Time time_ = 0;
  Timestamp timestamp_ = 0;
  uint64_t value_ = 0;
  History history_;
};

bool HasWritten(const Transaction& transaction, const std::string& key) {
  return std::any_of(
      transaction.operations.begin(), transaction.operations.end(),
      [&](const Operation& operation) { return IsWrite(operation) && operation.key == key; });
}

// Marks the transaction that wrote `value` as aborted.
bool Abort(History& history, const std::string& value) {
  for (Transaction& transaction : history) {
    for (const Operation& operation : transaction.operations) {
      if (!IsWrite(operation) || operation.value != value) continue;
      transaction.outcome = Outcome::kAborted;
      transaction.commit_ts = 0;
      return true;
    }
  }
  return false;
}

}  // namespace

History Simulate(const Simulation& simulation, Random& random) {
  return Simulator(simulation, random).Run();
}

std::optional<std::string> Spoil(History& history, Random& random) {
  const size_t start = random.Uniform(history.size());
  for (size_t i = 0; i < history.size(); ++i) {
    Transaction& transaction = history[(start + i) % history.size()];
    for (Operation& operation : transaction.operations) {
      if (HasWritten(transaction, operation.key)) continue;  // It may see its own write.
      if (operation.kind == Kind::kScan && !operation.rows.empty()) {
        operation.rows.erase(operation.rows.begin() +
                             static_cast<ptrdiff_t>(random.Uniform(operation.rows.size())));
        return "a scan lost a row";
      }
      if (operation.kind != Kind::kRead || operation.found.empty()) continue;
      if (random.OneIn(2) && Abort(history, operation.found.back())) return "a writer aborted";
      operation.found.pop_back();
      return "a read lost its last value";
    }
  }
  return std::nullopt;
}

void RemoveTimestamps(History& history) {
  for (Transaction& transaction : history) {
    transaction.start_ts = 0;
    transaction.commit_ts = 0;
  }
}

}  // namespace nokv::transactions
