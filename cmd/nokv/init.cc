// The command `nokv init`, which creates a cluster.
#include "cmd/nokv/cluster_flags.h"
#include "cmd/nokv/command.h"
#include "cmd/nokv/layout.h"
#include "cmd/nokv/pd_call.h"
#include "engine/base/call_results.h"
#include "engine/base/clock.h"
#include "engine/base/random.h"
#include "engine/base/retry.h"
#include "lib/net/socket/address.h"
#include "pd/group/wire.h"
#include "pd/rpc/grpc_member_network.h"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdio>
#include <memory>
#include <utility>
#include <vector>

namespace nokv::cli {
namespace {

constexpr absl::Duration kInitCallTimeout = absl::Seconds(3);
constexpr absl::Duration kInitPause = absl::Milliseconds(10);
constexpr absl::Duration kInitPauseMax = absl::Milliseconds(100);
constexpr absl::Duration kInitQuietTime = absl::Seconds(2);  // Then the command says why it waits.

struct InitFlags : PdFlags {
  bool if_not_exists = false;
};

bool MayPass(const absl::Status& status) {
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status);
}

// The command chooses the cluster's ID. So it knows its own cluster also after a lost reply.
class ClusterCreation {
 public:
  ClusterCreation(std::vector<std::string> addresses, const net::Credentials& credentials)
      : addresses_(std::move(addresses)),
        network_(SystemClock(), net::Poller::OfCalls(), credentials) {}

  uint64_t cluster_id() const { return cluster_id_; }

  // OK once PD has saved the new cluster. AlreadyExists if there is another one. Repeat the call
  // while MayPass() holds for its error.
  absl::Status Advance() {
    pd::v1::MemberRequest request;
    request.mutable_members();
    absl::Status problem;
    for (const std::string& address : addresses_) {
      const absl::StatusOr<pd::v1::MemberResponse> response = Call(address, request);
      const uint64_t found = response.ok() ? response->members().cluster_id() : 0;
      if (found == cluster_id_) return absl::OkStatus();
      if (found != 0) {
        return AlreadyExistsError("cluster {:016x} exists already at {}", found, address);
      }
      if (!response.ok() && (problem.ok() || MayPass(problem))) problem = response.status();
    }
    RETURN_IF_ERROR(problem);  // A PD that doesn't answer may have a cluster.
    request.mutable_init()->set_cluster_id(cluster_id_);
    RETURN_IF_ERROR(Call(addresses_.front(), request).status());
    return UnavailableError("PD has not saved the new cluster yet");
  }

 private:
  absl::StatusOr<pd::v1::MemberResponse> Call(const std::string& address,
                                              const pd::v1::MemberRequest& request) {
    const CallResults<absl::StatusOr<pd::v1::MemberResponse>> answer;
    network_.Call(address, request, kInitCallTimeout, answer.callback());
    absl::StatusOr<pd::v1::MemberResponse> response = answer.Await();
    if (MayPass(response.status())) {
      return UnavailableError("PD at {} does not answer ({})", address,
                              StdView(response.status().message()));
    }
    if (response.ok()) RETURN_IF_ERROR(pd::ErrorOf(*response));
    return response;
  }

  const std::vector<std::string> addresses_;
  const uint64_t cluster_id_ = std::max<uint64_t>(1, Random(EntropySeed()).Next());
  pd::GrpcMemberNetwork network_;
};

absl::Status AwaitCreation(ClusterCreation& creation, absl::Duration timeout) {
  Retry retry(SystemClock(), {.pause = kInitPause, .pause_max = kInitPauseMax, .timeout = timeout});
  bool has_told = false;
  while (true) {
    absl::Status status = creation.Advance();
    if (!MayPass(status)) return status;
    if (!retry.Pause()) {
      return WithHint(status, "start all members of PD, or correct their addresses (--pd-addr)");
    }
    if (retry.elapsed() < kInitQuietTime || std::exchange(has_told, true)) continue;
    std::fputs(fmt::format("nokv: waiting: {}\n", StdView(status.message())).c_str(), stderr);
  }
}

absl::Status InitCluster(const InitFlags& flags) {
  ASSIGN_OR_RETURN(const absl::Duration timeout, TimeOf("--timeout", flags.timeout));
  ASSIGN_OR_RETURN(const std::string addresses, PdAddressOf(flags));
  ASSIGN_OR_RETURN(const net::Credentials credentials,
                   CredentialsOf(flags.credentials, flags.config));
  ClusterCreation creation(net::SplitAddressList(addresses), credentials);
  const absl::Status status = AwaitCreation(creation, timeout);
  if (status.ok()) {
    const std::string id = fmt::format("{:016x}", creation.cluster_id());
    PrintLine(flags.json ? JsonText({{"is_created", true}, {"cluster_id", id}})
                         : "created cluster " + id);
    return absl::OkStatus();
  }
  if (absl::IsUnimplemented(status)) return WithPdHint(status);
  if (!absl::IsAlreadyExists(status)) return status;
  if (!flags.if_not_exists) {
    return WithHint(status, "nothing was changed: a cluster needs `nokv init` only once");
  }
  const std::string reason(StdView(status.message()));
  PrintLine(flags.json ? JsonText({{"is_created", false}, {"reason", reason}}) : reason);
  return absl::OkStatus();
}

}  // namespace

void AddInit(CLI::App& app, Action& chosen) {
  const auto flags = std::make_shared<InitFlags>();
  flags->timeout = "10m";
  CLI::App& command = AddPdCommand(
      app, chosen, flags,
      {.name = "init",
       .description = "Create a cluster, once. It waits for all members of PD, and refuses a "
                      "cluster that exists. With TLS it needs a node's certificate",
       .example = "nokv init --pd-addr 127.0.0.1:2379\n"
                  "  nokv init --config deploy/raft_config.example.json"},
      InitCluster);
  command.get_option("--timeout")->description("How long to wait for PD");
  command.add_flag("--if-not-exists", flags->if_not_exists,
                   "Succeed also if a cluster exists, for a set-up that may be repeated. Never run "
                   "it at each boot");
}

}  // namespace nokv::cli
