// Clients of a simulated cluster, which check that reads and writes are linearizable. Each client
// runs one operation at a time.
//
// Thread-safety: none.
#pragma once

#include "lib/raft/testing/world.h"

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

namespace nokv::raft::testing {

class Clients : public Observer {
 public:
  Clients(World& world, size_t count, uint64_t think_us);

  void Start();

  // From now on, two of three writes are proposed with CommitNotice::kLater.
  void UseLateNotices() { has_late_notices_ = true; }

  void Stop() { is_stopped_ = true; }

  void OnApplied(Host& host, const Entry& entry) override;
  void OnRead(Host& host, const ReadState& read) override;
  void OnDroppedRead(uint64_t context) override;

 private:
  struct Client {
    PeerId host = 1;         // The host that the client tries first.
    uint64_t operation = 0;  // The pending operation; 0 if there is none.
    Index floor = 0;         // The pending read must see all writes up to this index.
    PeerId asked = kNobody;  // The host that got the operation.
  };

  struct Latch {
    Term term = 0;
    uint64_t number = 0;
  };

  void Act(size_t client);
  void Think(size_t client);
  void GiveUpLater(size_t client, uint64_t operation);
  void Read(size_t client, Host& host);
  void EvaluateWrite(size_t client, Host& host);
  void ProposeWrite(size_t client, PeerId host, uint64_t incarnation, Term term,
                    const Write& write);
  Client* Waiting(uint64_t operation);
  void Done(size_t client);
  void AskStaleLeaders();

  World& world_;
  uint64_t think_us_;
  bool is_stopped_ = false;
  bool has_late_notices_ = false;
  uint64_t operations_ = 0;
  Index completed_ = 0;          // The highest index that an acknowledged operation wrote or saw.
  std::vector<Client> clients_;  // The last client only writes, right after elections.
  std::map<uint64_t, Index> stale_reads_;  // By operation: the index that the read must include.
  std::map<std::pair<PeerId, uint64_t>, Latch> latches_;  // Key: host and register.
};

}  // namespace nokv::raft::testing
