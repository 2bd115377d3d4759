// Decides which gateways are named to clients: the master for Sentinel, and the owners of the
// slots for Redis Cluster.
//
// Gateways send each other their *cards*. A gateway *serves* while its card keeps arriving, its
// record is in the cluster, and it isn't leaving. The master is the serving gateway with the
// highest term, and among equals the oldest one. Only the master has a term. It takes one above all
// that it has seen, so a gateway that returns finds a higher term than its own.
//
// A gateway that is more impaired than a serving peer for some seconds *steps aside*. It counts as
// leaving until that ends. If all are equally impaired, as in an outage of PD, nothing changes.
//
// This is no consensus. Gateways that can't hear each other name different masters, and that harms
// nobody, because each of them serves all keys.
//
// Thread-safety: none; the event loop's thread owns it.
#pragma once

#include "engine/base/health.h"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace nokv::command {

// Higher values are worse. Cards carry these numbers.
enum class Impairment : uint8_t {
  kNone = 0,
  kNoNewClients = 1,  // The clients that are connected may notice nothing.
  kBadService = 2,    // Commands are slow, or some of them fail.
  kNoCluster = 3,     // The gateway can't read the list of gateways.
};

Impairment ImpairmentOf(const HealthFaults& faults);

struct GatewayCard {
  std::string id = std::string(40, '0');  // The run ID.
  std::string service = "nokv";           // Gateways with different names ignore each other.
  // Where clients reach it. Only the own host can be empty, while it isn't known.
  std::string host = {};
  uint16_t port = 0;
  uint64_t started_ms = 0;  // Unix time. SwitchMaster() moves it forward.
  uint64_t term = 0;        // 0: it doesn't claim to be the master.
  bool is_in_cluster_mode = false;
  bool is_leaving = false;
  bool has_cluster = false;  // It has lately read the list of gateways.
  // `host` is a loopback address, but the gateway listens on all addresses of this machine.
  bool has_any_host = false;
  Impairment by_faults = Impairment::kNone;
  // Where clients reach its other ports (command/endpoints.h); 0 if it lacks one.
  std::string sentinel_host = {};  // Empty if it is `host`.
  uint16_t sentinel_port = 0;
  uint16_t replica_port = 0;

  Impairment impairment() const { return has_cluster ? by_faults : Impairment::kNoCluster; }

  bool HasAddressOf(const GatewayCard& other) const {
    return host == other.host && port == other.port;
  }

  bool operator==(const GatewayCard&) const = default;
};

// The slots [start, end).
struct SlotRange {
  int start = 0;
  int end = 0;

  bool Contains(int slot) const { return start <= slot && slot < end; }

  bool operator==(const SlotRange&) const = default;
};

struct Shard {
  SlotRange slots;
  GatewayCard gateway;
  uint64_t since_version = 0;  // The membership's version when this address got slots. Unique.
};

class GatewayMembership {
 public:
  // A gateway is gone if nothing has come from it for this time.
  static constexpr uint64_t kSilenceMs = 2500;

  // A gateway steps aside after it has been more impaired than a peer for this time.
  // Gateways notice the start and the end of a common outage some seconds apart.
  static constexpr uint64_t kCutOffMs = 5000;

  GatewayMembership() { Decide(); }

  void SetOwn(GatewayCard own);

  // From now on this gateway names others, if there are any.
  void Leave();

  // Takes the master's place, or gives it up. Returns false if that changes nothing.
  bool SwitchMaster();

  // Call this whenever the list of gateways was read from the cluster. `peers` have records there.
  void NoteList(std::set<uint64_t> peers);

  void NoteCard(uint64_t peer, GatewayCard card);

  // Any bytes show that a peer lives. Its card may wait behind many messages.
  void NoteBytes(uint64_t peer);

  void NoteClosed(uint64_t peer);

  void NoteFaults(Impairment impairment) { own_.by_faults = impairment; }

  // Call this several times a second.
  void Advance(uint64_t elapsed_ms);

  const GatewayCard& own() const { return own_; }

  const GatewayCard& master() const { return master_; }

  // The serving gateways, ordered by address, one for each address. Never empty: the last gateway
  // serves until it ends.
  const std::vector<GatewayCard>& serving() const { return serving_; }

  // Equal parts of all slots, in order, for the serving gateways in cluster mode. This gateway has
  // all slots if there are none.
  const std::vector<Shard>& shards() const { return shards_; }

  // Empty if this gateway has left its slots to others.
  SlotRange OwnSlots() const;

  const Shard& ShardOf(int slot) const;

  bool steps_aside() const { return steps_aside_; }

  // True if even the connected clients are better off at another gateway.
  bool is_cut_off() const { return steps_aside() && own_.impairment() >= Impairment::kBadService; }

  // True if a peer is better off, or may be, because this gateway hears none of its peers.
  bool MayBeWorseOff() const { return steps_aside() || HearsNoPeer(); }

  uint64_t highest_term() const { return highest_term_; }

  // Grows whenever the results may have changed.
  uint64_t version() const { return version_; }

 private:
  struct Peer {
    GatewayCard card;
    uint64_t heard_ms = 0;
  };

  void DecideOnSteppingAside();
  void Decide();
  bool Serves(uint64_t id, const Peer& peer) const;
  bool HearsNoPeer() const;
  bool MayClaim() const;
  void DivideSlots();

  GatewayCard own_;
  std::map<uint64_t, Peer> peers_;
  std::set<uint64_t> listed_;
  uint64_t now_ms_ = 0;                    // Stands still while the process does.
  std::optional<uint64_t> first_list_ms_;  // Since the start, or since the cluster is back.
  uint64_t last_list_ms_ = 0;
  uint64_t highest_term_ = 0;
  uint64_t behind_ms_ = 0;  // Time during which another gateway has been healthier than this one.
  bool steps_aside_ = false;
  int returns_ = 0;  // How often it has lately come back after stepping aside.
  uint64_t returned_ms_ = 0;
  bool has_left_ = false;

  GatewayCard master_;
  std::vector<GatewayCard> serving_;
  std::vector<Shard> shards_;
  uint64_t version_ = 0;
};

}  // namespace nokv::command
