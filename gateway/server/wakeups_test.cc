// Tests Wakeups, ReadyClients and KeyPolls without sockets.
#include "gateway/server/wakeups.h"

#include "gateway/server/key_polls.h"

#include <catch2/catch.hpp>

#include <array>

namespace nokv::server::wakeups_test {
namespace {

using Ids = std::vector<uint64_t>;

class IdleBackend final : public backend::Backend {
 public:
  void Execute(backend::CommandBatch&, std::function<void()> done) override { done(); }

  bool may_overlap() const override { return overlaps; }

  backend::KeyCounts Counts(int) const override { return {}; }

  uint64_t expired_keys() const override { return 0; }

  void HintChanges(int, std::string_view, const std::weak_ptr<backend::KeyHint>& given) override {
    hint = given;
  }

  bool overlaps = false;
  std::weak_ptr<backend::KeyHint> hint;
};

// Has the clients 1 to 3.
struct Loop {
  Loop() {
    for (uint64_t id = 1; id < sessions.size(); ++id) {
      sessions[id].id = id;
      host.clients.sessions[id] = &sessions[id];
    }
  }

  void Block(command::Session& session, uint64_t deadline_ms = 0) {
    host.clients.waiters.Sleep(session.id, deadline_ms, {command::WaitedKey{.key = "k"}});
    session.is_asleep = true;
  }

  void EndBatchOf(uint64_t client) {
    const Ids clients = {client};
    const Wakeups::Woken woken = wakeups.WakeAfterBatch(clients, clock.MonotonicNanos());
    wakeups.QueueFirst(woken);
    wakeups.EndHandovers(clients, woken);
  }

  ManualClock clock;
  IdleBackend idle;
  command::Host host{clock, idle};
  std::array<command::Session, 4> sessions;
  ReadyClients ready;
  Wakeups wakeups{host, ready, [this](uint64_t client) { ready.Add(client); }};
};

TEST_CASE("a woken client runs before the clients that were ready", "[server]") {
  Loop loop;
  loop.Block(loop.sessions[2]);
  loop.ready.Add(3);
  loop.host.clients.waiters.Wake(0, "k", 1);
  loop.EndBatchOf(1);
  CHECK_FALSE(loop.sessions[2].is_asleep);
  CHECK(loop.sessions[2].was_woken);
  CHECK_FALSE(loop.wakeups.IsDelayed(loop.sessions[1]));
  CHECK(loop.ready.TakeWokenOrAll() == Ids{2});
  CHECK(loop.ready.TakeWokenOrAll() == Ids{3});
}

TEST_CASE("a timeout wakes a client between batches", "[server]") {
  Loop loop;
  loop.Block(loop.sessions[2], loop.host.now_ms() + 10);
  loop.wakeups.WakeBetweenBatches();
  CHECK(loop.ready.empty());
  loop.clock.Advance(absl::Milliseconds(10));
  loop.wakeups.WakeBetweenBatches();
  CHECK(loop.ready.TakeAll() == Ids{2});
}

TEST_CASE("where batches overlap, a writer waits for the client that it has woken", "[server]") {
  Loop loop;
  loop.idle.overlaps = true;
  loop.Block(loop.sessions[2]);
  loop.host.clients.waiters.Wake(0, "k", 1);
  loop.EndBatchOf(1);
  CHECK(loop.ready.TakeAll() == Ids{2});
  CHECK(loop.wakeups.IsDelayed(loop.sessions[1]));

  SECTION("until that client's batch ends") { loop.EndBatchOf(2); }
  SECTION("until that client is gone") { loop.wakeups.NoteGone(2); }
  SECTION("until the time is up") {
    loop.wakeups.EndLateHandovers(loop.clock.MonotonicNanos() + Handovers::kNanosMax);
  }
  CHECK_FALSE(loop.wakeups.IsDelayed(loop.sessions[1]));
  CHECK(loop.ready.TakeAll() == Ids{1});
}

TEST_CASE("a watched key is read after a hint, and otherwise rarely", "[server]") {
  Loop loop;
  command::Waiters& waiters = loop.host.clients.waiters;
  loop.Block(loop.sessions[2]);
  KeyPolls polls;
  uint64_t now_ms = 0;
  const auto reads_after = [&](uint64_t wait_ms) {
    const std::vector<KeyPolls::Poll> due = polls.TakeDue(waiters, now_ms += wait_ms);
    for (const KeyPolls::Poll& poll : due) polls.End(poll.group);
    return !due.empty();
  };
  polls.Watch(loop.idle, {.key = "k"});
  (*loop.idle.hint.lock())(true);
  CHECK(polls.HasHints(waiters));
  CHECK(reads_after(0));
  CHECK_FALSE(polls.HasHints(waiters));
  CHECK_FALSE(reads_after(KeyPolls::kPeriodMs));
  CHECK(reads_after(KeyPolls::kWatchedPeriodMs));

  polls.ReadAgain({.key = "k"});
  CHECK(reads_after(KeyPolls::kPeriodMs));
  CHECK_FALSE(reads_after(KeyPolls::kPeriodMs));

  (*loop.idle.hint.lock())(false);
  CHECK(reads_after(KeyPolls::kPeriodMs));
  CHECK(reads_after(KeyPolls::kPeriodMs));

  waiters.Remove(2);
  CHECK_FALSE(reads_after(1000));
  CHECK(loop.idle.hint.expired());
}

TEST_CASE("a waited key is polled once a period, and not while its poll is open", "[server]") {
  Loop loop;
  loop.Block(loop.sessions[2]);
  KeyPolls polls;
  const std::vector<KeyPolls::Poll> first =
      polls.TakeDue(loop.host.clients.waiters, KeyPolls::kPeriodMs);
  REQUIRE(first.size() == 1);
  CHECK(first[0].keys.at(0).key == "k");
  CHECK(polls.TakeDue(loop.host.clients.waiters, 2 * KeyPolls::kPeriodMs).empty());
  polls.End(first[0].group);
  CHECK(polls.TakeDue(loop.host.clients.waiters, 3 * KeyPolls::kPeriodMs - 1).empty());
  CHECK(polls.TakeDue(loop.host.clients.waiters, 3 * KeyPolls::kPeriodMs).size() == 1);
}

}  // namespace
}  // namespace nokv::server::wakeups_test
