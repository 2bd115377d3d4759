// A simulated network: streams between hosts in virtual time, with the faults of real networks.
//
// A stream keeps the promise of transport::Network: frames arrive in order and once, or the stream
// ends. The seed decides the rest: latency, bandwidth, streams that break (both ends learn of it,
// or only one: half-open), and cuts in one or both directions. During a cut, frames wait as in TCP.
// These frames arrive after the cut heals, or are lost when keep-alive gives up. Two more faults
// imitate broken middleboxes: damaged bytes, and frames of an earlier stream that are repeated on
// the next one. Frames of different streams may overtake each other.
//
// Invariants: no callback runs inside a call of transport::Network or Connection. A stream holds no
// more frames than its buffer grants.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "raftstore/transport/network.h"
#include "tests/simulation/event_queue.h"

#include <absl/time/time.h>

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace nokv::simulation {

struct NetworkOptions {
  absl::Duration latency_min = absl::Microseconds(100);
  absl::Duration latency_max = absl::Milliseconds(2);
  uint32_t late_per_mille = 0;  // Frames that take up to `late_max`.
  absl::Duration late_max = absl::Milliseconds(800);

  uint32_t break_per_mille = 0;      // Frames that break their stream.
  uint32_t half_open_per_mille = 0;  // Broken streams of which one end learns only by keep-alive.
  uint32_t damage_per_mille = 0;     // Frames in which one bit is flipped.
  uint32_t repeat_per_mille = 0;     // Streams that repeat the last frames of the previous one.

  uint64_t bytes_per_second = 0;  // From one host to another; 0: no limit.
  // A direction of a stream stops being writable when it buffers this many bytes.
  uint64_t buffer_bytes = 256 << 10;
  absl::Duration keepalive = absl::Seconds(13);
};

struct NetworkCounters {
  uint64_t opened = 0;
  uint64_t broken = 0;
  uint64_t half_open = 0;
  uint64_t damaged = 0;
  uint64_t repeated = 0;
  uint64_t sent = 0;       // Frames that senders gave to the network.
  uint64_t delivered = 0;  // Frames that the network gave to receivers.
};

class SimNetwork {
 public:
  SimNetwork(EventQueue& queue, const NetworkOptions& options) : queue_(queue), options_(options) {}

  // The network as a process on `host` sees it.
  std::unique_ptr<transport::Network> ViewOf(HostId host);

  // `acceptor` gets the streams that are opened to the address, until the host dies.
  void Listen(HostId host, const std::string& address, std::weak_ptr<transport::Acceptor> acceptor);

  // From now on nothing from `from` reaches `to`. A full cut needs a call for each direction.
  void Cut(HostId from, HostId to);

  // Each frame from `from` to `to` takes this much longer.
  void Delay(HostId from, HostId to, absl::Duration delay) { delays_[{from, to}] = delay; }

  // Ends the streams between the two hosts, and both learn of it.
  void Reset(HostId a, HostId b) { EndStreams(a, b, "connection reset"); }

  // Ends all cuts and delays of the network.
  void Heal();

  // The process dies. Its machine closes the streams, so the other ends learn of it.
  void Kill(HostId host) { EndHost(host, /*is_silent=*/false); }

  // The machine dies. The other ends learn of it only by keep-alive.
  void Vanish(HostId host) { EndHost(host, /*is_silent=*/true); }

  void set_options(const NetworkOptions& options) { options_ = options; }

  const NetworkOptions& options() const { return options_; }

  const NetworkCounters& counters() const { return counters_; }

  bool IsCut(HostId from, HostId to) const { return cuts_.contains({from, to}); }

  // Bytes in flight to `host` from all other hosts.
  uint64_t BytesTo(HostId host) const;

 private:
  class View;
  class StreamConnection;

  struct Item {
    transport::Frame frame = {};
    bool is_end = false;  // The sender has closed.
  };

  // One end of a stream.
  struct End {
    HostId host = kWorld;
    std::shared_ptr<transport::ConnectionEvents> events;  // Null once this end is closed.
    std::deque<Item> out;                                 // Sent and not delivered.
    uint64_t out_bytes = 0;
    uint64_t last_arrival = 0;   // The next frame arrives no earlier.
    size_t held = 0;             // Arrivals that a cut has stopped.
    bool owes_writable = false;  // The buffer was full: OnWritable() is due later.
    bool is_unwanted = false;    // Close() was called, perhaps during Accept().
  };

  struct Stream {
    uint64_t id = 0;
    transport::Lane lane = transport::Lane::kControl;
    bool is_dead = false;  // No frame arrives any more.
    bool is_open = false;
    std::array<End, 2> ends;  // The caller and the called host.
    std::vector<transport::Frame> to_repeat;
  };

  using StreamPtr = std::shared_ptr<Stream>;

  struct Listener {
    HostId host = kWorld;
    std::weak_ptr<transport::Acceptor> acceptor;
    bool is_silent = false;  // The machine is dead, so callers get no refusal.
  };

  std::shared_ptr<transport::Connection> Open(HostId from, const std::string& address,
                                              transport::Lane lane,
                                              std::shared_ptr<transport::ConnectionEvents> events);
  void Connect(const StreamPtr& stream, const std::string& address);
  void Send(const StreamPtr& stream, size_t end, transport::Frame frame);
  void Push(const StreamPtr& stream, size_t end, Item item);
  void Arrive(const StreamPtr& stream, size_t end);
  void Deliver(const StreamPtr& stream, size_t end, const transport::Frame& frame);
  void Close(const StreamPtr& stream, size_t end);
  void GrantWritable(const StreamPtr& stream, size_t end);
  void Break(const StreamPtr& stream);
  void Tell(const StreamPtr& stream, size_t end, absl::Duration delay, const char* why);
  void GiveUp(HostId from, HostId to, uint64_t cut);
  void EndStreams(HostId one, HostId other, const char* why);
  void EndHost(HostId host, bool is_silent);
  void Forget(const StreamPtr& stream);
  absl::Duration Latency();

  EventQueue& queue_;
  NetworkOptions options_;
  NetworkCounters counters_;
  uint64_t next_id_ = 0;
  std::map<uint64_t, StreamPtr> streams_;
  std::map<std::string, Listener> listeners_;
  std::map<std::pair<HostId, HostId>, uint64_t> cuts_;  // The value identifies the cut.
  std::map<std::pair<HostId, HostId>, uint64_t> busy_until_;
  std::map<std::pair<HostId, HostId>, absl::Duration> delays_;

  // The last frames that arrived, by caller, called host and lane. `repeat_per_mille` repeats them.
  std::map<std::tuple<HostId, HostId, transport::Lane>, std::deque<transport::Frame>> past_;
};

}  // namespace nokv::simulation
