// A machine with a client process: the client library, and users that work with it.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "tests/simulation/cluster/machine.h"
#include "tests/simulation/cluster/user.h"

#include <absl/time/time.h>

#include <cstdint>
#include <memory>

namespace nokv::simulation {

struct ClientHostOptions {
  uint64_t users = 2;
  absl::Duration attempt_timeout = absl::Seconds(3);  // For each attempt of the client library.
  NewUser new_user = {};
  bool is_restricted = false;  // The client is a user with all keys, so locks are hidden from it.
};

class ClientHost {
 public:
  // The clients of a world are numbered from 1.
  ClientHost(World& world, uint64_t number, ClientHostOptions options);
  ~ClientHost();

  // Starts the users. After Stop(), creates a new process first.
  void Start();
  void Stop(Death death);

  void PauseMachine(absl::Duration duration);

  bool is_up() const { return running_ != nullptr; }

  // From now on the users start no new operations, not even after a restart of the process.
  void Rest();

  // True if no user has an operation in progress.
  bool is_idle() const;

  // Reads every key once.
  void ReadAll();

 private:
  // The parts of the process, in the order of their construction.
  struct Process;

  void Make();

  Machine machine_;
  const uint64_t number_;
  const ClientHostOptions options_;
  bool rests_ = false;
  std::unique_ptr<Process> running_;
};

}  // namespace nokv::simulation
