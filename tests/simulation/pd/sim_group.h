// The machines of a simulated PD, and calls to them from outside.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "engine/base/status.h"
#include "pd/storage/pd_storage.h"
#include "tests/simulation/pd/group_world.h"
#include "tests/simulation/pd/member_host.h"

#include <absl/functional/function_ref.h>
#include <absl/time/time.h>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

namespace nokv::simulation {

inline constexpr absl::Duration kClientTimeout = absl::Seconds(2);

// The contents of a member's directory.
struct MemberDirectory {
  pd::SavedState saved = {};
  std::map<std::string, std::string> records = {};
  uint64_t group_rows = 0;  // The Raft log and the member's state.
};

// Reads a copy of the disk.
absl::StatusOr<MemberDirectory> ReadDirectory(const MemberHost& host);

class SimGroup {
 public:
  // No process runs yet.
  explicit SimGroup(const GroupOptions& options);

  GroupWorld& world() { return world_; }

  uint64_t size() const { return hosts_.size(); }

  // Machines are numbered from 1. A member's ID may be another number.
  MemberHost& host(HostId id) { return *hosts_[id - 1]; }

  HostId AnyHost() { return 1 + world_.random().Uniform(size()); }

  std::vector<std::string> Addresses() const;

  // The machine that leads in the highest term; 0 if none does.
  HostId Leader();

  // True if all machines run, have the records, and know that all of them are voters.
  bool IsComplete();

  // Runs the world until `is_done`, for at most `patience`. A violation ends the wait too.
  bool RunUntil(absl::Duration patience, absl::FunctionRef<bool()> is_done);

  // Makes a client's call to the member on machine `to`.
  template <typename Part, typename Request, typename Response>
  void Ask(HostId to, void (Part::*method)(Request, pd::Reply<Response>),
           std::type_identity_t<Request> request, std::type_identity_t<pd::Reply<Response>> done) {
    auto serve = [this, to, method, request = std::move(request)](pd::Reply<Response> answer) {
      if constexpr (std::is_same_v<Request, pd::v1::SetSchedulingRequest>) {
        if (world_.IsObsolete(request)) return;
      }
      if (pd::Member* const member = host(to).member()) {
        member->Call(method, request, std::move(answer));
      }
    };
    world_.calls.Call<Response>(kClientsHost, host(to).address(), kClientTimeout, std::move(serve),
                                std::move(done));
  }

  // Like Ask(), but runs the world until the call has ended.
  template <typename Part, typename Request, typename Response>
  absl::StatusOr<Response> Await(HostId to, void (Part::*method)(Request, pd::Reply<Response>),
                                 std::type_identity_t<Request> request) {
    std::optional<absl::StatusOr<Response>> result;
    Ask(to, method, std::move(request),
        [&result](absl::StatusOr<Response> response) { result.emplace(std::move(response)); });
    while (!result.has_value()) world_.queue.RunOne();
    return *std::move(result);
  }

 private:
  GroupWorld world_;
  std::vector<std::unique_ptr<MemberHost>> hosts_;
};

}  // namespace nokv::simulation
