// Simulates a Raft group with faults in virtual time. The seed determines the whole run.
//
// Clocks run at different rates, and disks take time. Messages are lost, repeated, delayed and
// reordered. Links fail in one or both directions. Peers crash with or without their pending
// writes, join, leave, and transfer leadership. Meanwhile clients read and write registers: the
// leader evaluates a write against its applied state and proposes it a moment later. At the end the
// faults stop, and the group must recover.
//
// Checks the Invariants after every step. Also checks what clients see:
//   - a read sees every write that was acknowledged before the read began, and everything that an
//     earlier completed read saw;
//   - a register does not change between the evaluation of a write and its application.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <string>

namespace nokv::raft::testing {

struct SimulationOptions {
  uint64_t seed = 0;
  uint64_t seconds = 300;           // The last 30 s are without faults.
  bool with_leases = false;         // If false, the seed decides whether leases are used.
  bool without_membership = false;  // If false, the seed decides whether the members change.
  bool with_late_notices = false;   // Most writes are proposed with CommitNotice::kLater.
};

struct SimulationResult {
  std::string violation = {};  // Empty if there is none.
  uint64_t trace = 0;          // Digest of all events. Equal options give equal digests.
  uint64_t events = 0;
  uint64_t messages = 0;
  uint64_t elections = 0;
  uint64_t crashes = 0;
  uint64_t partitions = 0;
  uint64_t config_changes = 0;
  uint64_t snapshots = 0;
  uint64_t writes = 0;  // Acknowledged writes.
  uint64_t reads = 0;   // Completed reads.
  uint64_t lease_reads = 0;

  void Add(const SimulationResult& other);
};

SimulationResult Simulate(const SimulationOptions& options);

std::string ToString(const SimulationResult& result);

}  // namespace nokv::raft::testing
