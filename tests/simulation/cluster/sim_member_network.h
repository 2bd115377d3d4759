// The calls between PD's members, on the simulated network.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "pd/group/member.h"
#include "pd/group/member_network.h"
#include "tests/simulation/cluster/call_network.h"
#include "tests/simulation/event_queue.h"

#include <absl/time/time.h>

#include <functional>
#include <map>
#include <string>
#include <utility>

namespace nokv::simulation {

using RunningMembers = std::map<std::string, pd::Member*>;  // By address.

// The connections of one process. Its host must be killed before the process is destroyed.
class SimMemberNetwork final : public pd::MemberNetwork {
 public:
  // Gets each request when it arrives. An error goes to the caller instead of an answer.
  using Screen = std::function<absl::Status(const pd::v1::MemberRequest&, const std::string& to)>;

  SimMemberNetwork(CallNetwork& calls, const RunningMembers& members, HostId host,
                   Screen screen = {})
      : calls_(calls), members_(members), host_(host), screen_(std::move(screen)) {}

  void Call(const std::string& address, pd::v1::MemberRequest request, absl::Duration timeout,
            Done done) override {
    if (is_closed_) return;
    // A request may outlive this object.
    auto serve = [&members = members_, screen = screen_, address,
                  request = std::move(request)](Done answer) mutable {
      const absl::Status status = screen ? screen(request, address) : absl::OkStatus();
      if (!status.ok()) return answer(status);
      const auto member = members.find(address);
      if (member != members.end()) member->second->Handle(std::move(request), std::move(answer));
    };
    calls_.Call<pd::v1::MemberResponse>(host_, address, timeout, std::move(serve), std::move(done));
  }

  void Close() override { is_closed_ = true; }

 private:
  CallNetwork& calls_;
  const RunningMembers& members_;
  const HostId host_;
  const Screen screen_;
  bool is_closed_ = false;
};

}  // namespace nokv::simulation
