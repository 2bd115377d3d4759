// A client in a TestWorld, for tests.
//
// Thread-safety: none.
#pragma once

#include "percolator/client/blocking_client.h"
#include "percolator/client/client.h"
#include "percolator/client/testing/test_world.h"

#include <catch2/catch.hpp>

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace nokv::client {

struct Fixture {
  explicit Fixture(const std::vector<std::string>& borders = {}, const ClientOptions& options = {})
      : world(borders),
        client({.network = world,
                .pd = world,
                .timer = world.time,
                .clock = world.time,
                .executor = world.time},
               options),
        blocking(client, world.time) {}

  std::string Get(const std::string& key, absl::Duration timeout = kDefaultTimeout) {
    const auto value = blocking.Get({.key = key, .timeout = timeout});
    if (!value.ok()) return std::string(StdView(value.status().message()));
    return *value ? (*value)->bytes : "(absent)";
  }

  mvcc::Timestamp Put(const std::string& key, const std::string& value) {
    const auto outcome = blocking.Write({.key = key, .value = value});
    if (!outcome.ok()) FAIL(StdView(outcome.status().message()));
    return std::get<Committed>(*outcome).at;
  }

  // Returns "committed", "conflict on k", "k exists", "aborted" or the failure's message.
  std::string Commit(mvcc::Timestamp start, std::vector<Mutation> mutations) {
    return Show(blocking.Commit({.start = start, .mutations = std::move(mutations)}));
  }

  static std::string Show(const absl::StatusOr<CommitOutcome>& outcome) {
    if (!outcome.ok()) return std::string(StdView(outcome.status().message()));
    if (const auto* conflict = std::get_if<Conflict>(&*outcome)) {
      return "conflict on " + conflict->key;
    }
    if (const auto* exists = std::get_if<AlreadyExists>(&*outcome)) return exists->key + " exists";
    return std::holds_alternative<Aborted>(*outcome) ? "aborted" : "committed";
  }

  // Commit timestamps of the key's versions.
  std::vector<uint64_t> Commits(const std::string& key) const {
    std::vector<uint64_t> commits;
    for (const TestData::Version& version : world.data.Versions(key)) {
      commits.push_back(version.commit);
    }
    return commits;
  }

  mvcc::Timestamp Now() { return *blocking.GetTimestamp(); }

  TestWorld world;
  Client client;
  BlockingClient blocking;
};

inline const std::vector<Mutation> kAcross = {
    {.key = "z", .value = "3"}, {.key = "a", .value = "1"}, {.key = "m", .value = "2"}};

// A fixture with three regions. The keys a, m and z are in different regions.
struct Wide : Fixture {
  explicit Wide(const ClientOptions& options = {}) : Fixture({"h", "p"}, options) {}

  // Returns the values of a, m and z, with "-" for an absent key.
  std::string All(mvcc::Timestamp at) {
    const auto values = blocking.BatchGet({.keys = {"a", "m", "z"}, .at = at});
    if (!values.ok()) return std::string(StdView(values.status().message()));
    std::string all;
    for (const std::optional<Value>& value : *values) all += value ? value->bytes : "-";
    return all;
  }

  // Commits with a client that dies. The client does not send the first command for which `is_last`
  // returns true, nor any later command.
  void DieAt(const std::function<bool(const kv::v1::Command&)>& is_last,
             const std::vector<Mutation>& mutations = kAcross) {
    const mvcc::Timestamp start = Now();
    bool is_dead = false;
    world.fate = [&](const std::string&, const kv::v1::Command& command) {
      is_dead |= is_last(command);
      return is_dead ? TestWorld::Fate::kLost : TestWorld::Fate::kArrives;
    };
    {
      Client dying({.network = world,
                    .pd = world,
                    .timer = world.time,
                    .clock = world.time,
                    .executor = world.time},
                   {.seed = 7});
      dying.Commit({.start = start, .mutations = mutations}, [](const auto&) {});
      world.time.RunFor(absl::Milliseconds(50));
    }
    world.fate = nullptr;
    REQUIRE(is_dead);
  }

  absl::Duration TimeOf(const std::function<void()>& work) {
    const uint64_t before = world.time.MonotonicNanos();
    work();
    return absl::Nanoseconds(static_cast<int64_t>(world.time.MonotonicNanos() - before));
  }
};

}  // namespace nokv::client
