// The clients of a simulated PD, and a store. Each call goes to a random member, and the oracle
// gets its answer.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "tests/simulation/pd/sim_group.h"

#include <absl/time/time.h>

#include <cstdint>
#include <deque>
#include <functional>
#include <set>
#include <string>

namespace nokv::simulation {

class GroupClients {
 public:
  explicit GroupClients(SimGroup& group) : group_(group), world_(group.world()) {}

  GroupClients(const GroupClients&) = delete;
  GroupClients& operator=(const GroupClients&) = delete;

  void Begin();

  // No further call begins.
  void End() { is_over_ = true; }

 private:
  using Operation = void (GroupClients::*)();

  // Starts `operation` again and again, without waiting for its answers.
  void Repeat(Operation operation, absl::Duration pause_max);

  // Calls a random member. `done` gets a response, and the promises from before the call.
  template <typename Request, typename Response, typename Done>
  void Ask(const char* what, void (pd::Service::*method)(Request, pd::Reply<Response>),
           Request request, Done done);

  bool MayWrite() const;
  void GetTimestamps();
  void GetIds();
  void Heartbeat();
  void WriteCopyRate();
  void ReadCopyRate();
  void WriteHold();
  void ReadHolds();
  void WriteBoundary();
  void EditUsers();
  void ChangeUsers(uint64_t version, std::set<std::string> names);

  SimGroup& group_;
  GroupWorld& world_;
  bool is_over_ = false;
  uint64_t writes_ = 0;  // Makes each value and name new.
  uint64_t next_rate_write_ms_ = 0;
  std::deque<std::string> holds_;  // Those that were not released yet, oldest first.
};

}  // namespace nokv::simulation
