// A client's network to the stores, which shows each command to World::on_command before it sends
// it.
//
// This lets a fault hit a transaction between a prewrite and its commit.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "percolator/client/routing/kv_network.h"
#include "tests/simulation/cluster/world.h"

#include <absl/time/time.h>

#include <string>
#include <utility>

namespace nokv::simulation {

class WatchedNetwork final : public client::KvNetwork {
 public:
  WatchedNetwork(World& world, HostId host)
      : world_(world), host_(host), network_(world.calls, world.services, host) {}

  void Call(const std::string& address, kv::v1::Command command, absl::Duration timeout,
            Done done) override {
    if (const kv::v1::CommandResult* const refusal = RefusalOf(command)) {
      world_.queue.After(host_, absl::Milliseconds(1), [done, result = *refusal] { done(result); });
      return;
    }
    if (world_.on_one_phase && command.has_prewrite()) {
      done = [&world = world_, request = command.prewrite(),
              answer = std::move(done)](absl::StatusOr<kv::v1::CommandResult> result) {
        if (result.ok() && result->prewrite().done().one_phase_commit_ts() != 0)
          world.on_one_phase(request);
        answer(std::move(result));
      };
    }
    const absl::Duration delay =
        world_.on_command ? world_.on_command(host_, address, command) : absl::ZeroDuration();
    if (delay == absl::ZeroDuration()) {
      return network_.Call(address, std::move(command), timeout, std::move(done));
    }
    world_.queue.After(
        host_, delay,
        [this, address, command = std::move(command), timeout, done = std::move(done)]() mutable {
          network_.Call(address, std::move(command), timeout, std::move(done));
        });
  }

 private:
  const kv::v1::CommandResult* RefusalOf(const kv::v1::Command& command) const {
    const size_t index = command.has_prewrite() ? 0 : 1;
    const auto& refusals = world_.services.refusals;
    const auto found = refusals.find(index == 0 ? command.prewrite().start_ts()
                                                : command.batch_rollback().start_ts());
    return found != refusals.end() && index < found->second.size() ? &found->second[index]
                                                                   : nullptr;
  }

  World& world_;
  const HostId host_;
  SimKvNetwork network_;
};

}  // namespace nokv::simulation
