// Simulates hosts, a network and disks in virtual time. The seed determines all events and their
// order.
//
// A host counts its ticks only when it has something to do, so idle ticks cost nothing.
//
// Thread-safety: none.
#pragma once

#include "engine/base/random.h"
#include "lib/raft/testing/invariants.h"
#include "lib/raft/testing/network.h"
#include "lib/raft/testing/node.h"
#include "lib/raft/testing/registers.h"
#include "lib/raft/testing/simulation.h"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace nokv::raft::testing {

struct Host {
  RaftOptions options;
  uint64_t incarnation = 0;     // Increases with every restart.
  std::unique_ptr<Node> node;   // Null while the host is down.
  MemoryDisk disk;              // Used while the host is down.
  Registers registers;          // The applied state.
  Registers flushed_registers;  // The last flushed copy of `registers`.
  uint64_t applied_since_flush = 0;

  uint64_t tick_us = 100'000;  // Length of a tick, which depends on the host's clock.
  uint64_t started_us = 0;
  uint64_t ticks = 0;  // Ticks reported to the core since `started_us`.
  uint64_t wake_us = 0;

  uint64_t sync_us_max = 3'000;
  uint64_t slow_until_us = 0;  // Until this time, a sync takes up to 3 s.
  uint64_t writing = 0;        // The newest write in the current sync; 0 if there is no sync.

  bool is_up() const { return node != nullptr; }

  Raft& raft() { return node->raft(); }
};

// Callbacks for the clients of a world.
class Observer {
 public:
  virtual ~Observer() = default;
  virtual void OnApplied(Host& host, const Entry& entry) = 0;
  virtual void OnRead(Host& host, const ReadState& read) = 0;
  virtual void OnDroppedRead(uint64_t context) = 0;
};

class World {
 public:
  World(uint64_t seed, const NetworkOptions& network);

  void set_observer(Observer* observer) { observer_ = observer; }

  // Adds one of the first peers of the group, or a later peer if `configuration` is empty.
  Host& AddHost(const RaftOptions& options, const Configuration& configuration);

  Host* Find(PeerId id);

  std::map<PeerId, Host>& hosts() { return hosts_; }

  // The host that leads in the highest term; null if none does.
  Host* Leader();

  // Applies `input` to the core of a host that is up, and processes the results.
  template <typename Input>
  auto Do(Host& host, Input input) {
    CatchUp(host);
    auto result = input(host.raft());
    AfterInput(host);
    return result;
  }

  // Calls `action` after `delay_us`.
  void After(uint64_t delay_us, std::function<void()> action);

  // Crashes the host. Only the first `completed` pending writes survive.
  void Crash(Host& host, size_t completed);
  void Restart(Host& host);

  // Runs events until `end_us` or the first violation.
  void RunUntil(uint64_t end_us);

  uint64_t now_us() const { return now_us_; }

  Random& random() { return random_; }

  Network& network() { return network_; }

  SimulationResult& result() { return result_; }

  const std::string& violation() const { return result_.violation; }

  Invariants& invariants() { return invariants_; }

  void Violate(std::string text);

  // Describes the state of all hosts.
  std::string Describe();

 private:
  enum class Kind : uint8_t { kMessage, kWake, kWritten, kAction };

  struct Event {
    uint64_t at_us = 0;
    uint64_t order = 0;
    Kind kind = Kind::kAction;
    PeerId host = kNobody;
    uint64_t argument = 0;  // Slot of a message or action, or the host's incarnation.

    bool operator<(const Event& other) const {  // Reversed: the heap returns the greatest event.
      return at_us != other.at_us ? at_us > other.at_us : order > other.order;
    }
  };

  void Schedule(uint64_t delay_us, Kind kind, PeerId host, uint64_t argument);
  void Happen(const Event& event);
  void Deliver(Host* host, Message message);
  void ReportLater(const Message& message, SnapshotOutcome outcome);
  void CatchUp(Host& host);
  void AfterInput(Host& host);
  void Apply(Host& host);
  void SendAll(std::vector<Message>& messages);
  void StartWrite(Host& host);
  void MaybeFlush(Host& host);
  void Trace(uint64_t value);

  Random random_;
  Network network_;
  Observer* observer_ = nullptr;
  std::map<PeerId, Host> hosts_;
  uint64_t now_us_ = 0;
  uint64_t order_ = 0;
  std::vector<Event> heap_;
  std::vector<Message> messages_;  // In flight, by slot.
  std::vector<uint64_t> free_messages_;
  std::vector<std::function<void()>> actions_;
  std::vector<uint64_t> free_actions_;
  Effects effects_;
  SimulationResult result_;
  Invariants invariants_;
};

}  // namespace nokv::raft::testing
