// Runs random transactions under faults: commands and replies are lost or late, regions split,
// leaders change and clients die. Every snapshot must show each transaction completely or not at
// all, and the outcomes that clients received must stay true.
#include "percolator/client/testing/test_fixture.h"

#include <catch2/catch.hpp>

#include <algorithm>
#include <array>
#include <memory>
#include <set>

namespace nokv::client {
namespace {

using Fate = TestWorld::Fate;

struct Attempt {
  CommitRequest request;
  std::set<uint64_t> committed = {};  // Commit timestamps that clients received.
  bool has_failed = false;            // A client received a final failure.
};

struct Reading {
  uint64_t at;
  std::vector<std::string> values;  // One for each key.
};

class Chaos {
 public:
  explicit Chaos(uint64_t seed) : random_(seed), world_({"f", "m", "t"}) {
    for (char c = 'a'; c <= 'z'; ++c) {
      for (char d = '0'; d < '3'; ++d) keys_.push_back({c, d});
    }
    for (std::unique_ptr<Client>& client : clients_) client = NewClient();
    world_.fate = [this](const std::string&, const kv::v1::Command&) {
      if (is_calm_ || !random_.OneIn(20)) return Fate::kArrives;
      return std::array{Fate::kLost, Fate::kReplyLost, Fate::kUnknown,
                        Fate::kLate}[random_.Uniform(4)];
    };
  }

  void Run() {
    for (int i = 0; i < 150; ++i) {
      Step();
      world_.time.RunFor(absl::Milliseconds(static_cast<int64_t>(random_.Uniform(100))));
    }
    world_.time.RunFor(absl::Seconds(4));  // By now every call has ended.
    is_calm_ = true;
    for (TestWorld::Region& region : world_.regions) region.leader_store = 1;
    world_.time.RunFor(absl::Seconds(5));  // By now every lock has expired.
    Read();
    world_.time.RunFor(absl::Seconds(5));
    REQUIRE(under_way_ == 0);
  }

  void Check() {
    CheckAttempts();
    CheckReadings();
  }

  int committed = 0;  // Number of committed attempts.

 private:
  std::unique_ptr<Client> NewClient() {
    return std::make_unique<Client>(
        Dependencies{.network = world_,
                     .pd = world_,
                     .timer = world_.time,
                     .clock = world_.time,
                     .executor = world_.time},
        ClientOptions{.seed = random_.Next(), .attempt_timeout = absl::Milliseconds(300)});
  }

  Client& AnyClient() { return *clients_[random_.Uniform(clients_.size())]; }

  void Step() {
    for (uint64_t i = random_.Uniform(3); i > 0; --i) Begin();
    if (random_.OneIn(3)) Read();
    if (random_.OneIn(4)) Repeat();
    if (random_.OneIn(12)) KillClient();
    if (random_.OneIn(12)) MoveLeader();
    if (random_.OneIn(6)) world_.Split(keys_[random_.Uniform(keys_.size())]);
    if (random_.OneIn(7)) world_.Merge(keys_[random_.Uniform(keys_.size())]);
  }

  // Leaves a random region without a leader for a while.
  void MoveLeader() {
    world_.regions[random_.Uniform(world_.regions.size())].leader_store = 0;
    const auto gap = absl::Milliseconds(static_cast<int64_t>(random_.Uniform(600)));
    world_.time.After(gap, [this] {
      for (TestWorld::Region& region : world_.regions) {
        if (region.leader_store == 0) region.leader_store = 1 + random_.Uniform(3);
      }
    });
  }

  // Replaces a client with a new one. The old client's operations never call `done`.
  void KillClient() {
    const size_t dead = random_.Uniform(clients_.size());
    clients_[dead] = NewClient();
    under_way_ -= calls_[dead];
    calls_[dead] = 0;
    ++lives_[dead];
  }

  void Begin() {
    Attempt attempt{.request = {.timeout = absl::Seconds(3)}};
    CommitRequest& request = attempt.request;
    const size_t first = random_.Uniform(keys_.size());
    // With 3, all keys are often in one region.
    const size_t near = random_.OneIn(2) ? keys_.size() : 3;
    for (size_t i = 0; i < 4; ++i) {
      const std::string& key = keys_[(first + random_.Uniform(near)) % keys_.size()];
      const bool is_there =
          std::any_of(request.mutations.begin(), request.mutations.end(),
                      [&](const Mutation& mutation) { return mutation.key == key; });
      if (is_there) continue;
      const bool is_delete = random_.OneIn(8);
      request.mutations.push_back(
          {.kind = is_delete ? Mutation::Kind::kDelete : Mutation::Kind::kPut,
           .key = key,
           .value = is_delete ? std::string() : fmt::format("{}", attempts_.size())});
    }
    request.is_serializable = random_.OneIn(3);
    request.is_only_call = random_.OneIn(3);
    request.read_keys.push_back(keys_[random_.Uniform(keys_.size())]);
    attempts_.push_back(std::move(attempt));
    // Gets the timestamp directly from the world, without a call to PD.
    attempts_.back().request.start = mvcc::Timestamp(world_.NextTimestamp());
    Commit(attempts_.size() - 1);
  }

  // A random client commits one of the latest transactions again.
  void Repeat() {
    if (attempts_.empty()) return;
    const size_t latest = std::min<size_t>(attempts_.size(), 10);
    const size_t index = attempts_.size() - 1 - random_.Uniform(latest);
    if (!attempts_[index].request.is_only_call) Commit(index);
  }

  void Commit(size_t index) {
    const size_t who = random_.Uniform(clients_.size());
    ++under_way_;
    ++calls_[who];
    const int life = lives_[who];
    clients_[who]->Commit(attempts_[index].request, [=, this](const auto& outcome) {
      REQUIRE(life == lives_[who]);
      --under_way_;
      --calls_[who];
      if (!outcome.ok()) {
        INFO(outcome.status());
        REQUIRE((IsUndetermined(outcome.status()) || absl::IsUnavailable(outcome.status())));
        attempts_[index].has_failed |=
            attempts_[index].request.is_only_call && !IsUndetermined(outcome.status());
        return;
      }
      const auto* done = std::get_if<Committed>(&*outcome);
      if (done != nullptr) attempts_[index].committed.insert(done->at.bits());
      attempts_[index].has_failed |= done == nullptr;
    });
  }

  void Read() {
    // A timestamp up to 64 ms old.
    const uint64_t at = world_.NextTimestamp() - random_.Uniform(1 << 24);
    const size_t who = random_.Uniform(clients_.size());
    ++under_way_;
    ++calls_[who];
    clients_[who]->BatchGet({.keys = keys_, .at = mvcc::Timestamp(at), .timeout = absl::Seconds(3)},
                            [=, this](const auto& values) {
                              --under_way_;
                              --calls_[who];
                              if (!values.ok()) return;
                              Reading reading{.at = at, .values = {}};
                              for (const std::optional<Value>& value : *values) {
                                reading.values.push_back(value ? value->bytes : "-");
                              }
                              readings_.push_back(std::move(reading));
                            });
  }

  void CheckAttempts() {
    for (const Attempt& attempt : attempts_) {
      const uint64_t start = attempt.request.start.bits();
      INFO("transaction " << start);
      std::set<uint64_t> commits;
      for (const Mutation& mutation : attempt.request.mutations) {
        commits.insert(CommitOf(mutation.key, start));
      }
      // All keys were committed at the same timestamp, or no key was committed.
      REQUIRE(commits.size() == 1);
      const uint64_t commit = *commits.begin();
      committed += commit != 0;
      if (!attempt.committed.empty()) REQUIRE(attempt.committed == commits);
      if (attempt.has_failed) REQUIRE(commit == 0);
      if (commit == 0) continue;
      // Between the transaction's start and its commit, no other transaction wrote the same keys.
      // For a serializable transaction this is also true for the keys that it read.
      for (const Mutation& mutation : attempt.request.mutations) {
        REQUIRE(OthersBetween(mutation.key, start, commit) == 0);
      }
      if (!attempt.request.is_serializable) continue;
      REQUIRE(OthersBetween(attempt.request.read_keys[0], start, commit) == 0);
    }
  }

  uint64_t CommitOf(const std::string& key, uint64_t start) const {
    for (const TestData::Version& version : world_.data.Versions(key)) {
      if (version.start == start) return version.commit;
    }
    return 0;
  }

  int64_t OthersBetween(const std::string& key, uint64_t start, uint64_t commit) const {
    const std::vector<TestData::Version> versions = world_.data.Versions(key);
    return std::count_if(versions.begin(), versions.end(), [&](const TestData::Version& version) {
      return version.start != start && version.commit > start && version.commit <= commit;
    });
  }

  // Every read must show exactly what was committed at or before its timestamp, no matter when the
  // read was made.
  void CheckReadings() {
    REQUIRE(readings_.size() > 10);
    for (const Reading& reading : readings_) {
      INFO("read at " << reading.at);
      for (size_t i = 0; i < keys_.size(); ++i) {
        std::string expected = "-";
        for (const TestData::Version& version : world_.data.Versions(keys_[i])) {
          if (version.commit <= reading.at) expected = version.value.value_or("-");
        }
        INFO("key " << keys_[i]);
        REQUIRE(reading.values[i] == expected);
      }
    }
  }

  Random random_;
  TestWorld world_;
  std::vector<std::string> keys_;
  bool is_calm_ = false;
  std::vector<Attempt> attempts_;
  std::vector<Reading> readings_;
  int under_way_ = 0;
  std::array<int, 3> calls_{};  // Calls in flight, by client.
  std::array<int, 3> lives_{};
  std::array<std::unique_ptr<Client>, 3> clients_;
};

TEST_CASE("transactions are whole whatever is lost and whoever dies", "[client][txn]") {
  const uint64_t seed = GENERATE(range(1u, 41u));
  INFO("seed " << seed);
  Chaos chaos(seed);
  chaos.Run();
  chaos.Check();
  REQUIRE(chaos.committed > 40);
}

}  // namespace
}  // namespace nokv::client
