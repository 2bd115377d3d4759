#include "pd/group/joiner.h"

#include "pd/group/membership_plan.h"
#include "pd/group/wire.h"
#include "pd/injected_fault.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace nokv::pd {
namespace {

constexpr absl::Duration kJoinTimeout = absl::Seconds(2);
constexpr uint64_t kJoinAgainNanos = 100'000'000;
// A group calls each of its members within this time, and so stops one that has lost its directory.
constexpr uint64_t kListenNanos = 300'000'000;
constexpr uint64_t kStoreGoneNanos = 5'000'000'000;  // A store asks at least once a second.

}  // namespace

Joiner::Joiner(const MemberOptions& options, const MemberEnvironment& env)
    : options_(options),
      env_(env),
      identity_(NewIdentity(env.random)),
      started_nanos_(env.clock.MonotonicNanos()) {
  for (const std::string& address : options.join) {
    if (address != options.address) targets_.try_emplace(address);
  }
}

bool Joiner::IsFirst() const {
  return options_.join.empty() || options_.join.front() == options_.address;
}

bool Joiner::MayBeginLocked() const {
  if (options_.expected_cluster_id != 0 || !IsFirst()) return false;
  if (targets_.empty()) return env_.clock.MonotonicNanos() - started_nanos_ >= kListenNanos;
  return std::all_of(targets_.begin(), targets_.end(),
                     [](const auto& item) { return item.second.is_empty; });
}

void Joiner::BeginLocked(uint64_t cluster_id) { admission_.emplace().set_cluster_id(cluster_id); }

bool Joiner::HasStoreLocked() const { return env_.clock.MonotonicNanos() < store_until_nanos_; }

void Joiner::Init(const v1::InitRequest& request, Reply<v1::InitResponse> reply) {
  if (IsFirst() || request.is_forwarded()) {
    const absl::Status status = AcceptInit(request);
    return status.ok() ? reply(v1::InitResponse()) : reply(status);
  }
  v1::MemberRequest forwarded;
  forwarded.mutable_init()->set_cluster_id(request.cluster_id());
  forwarded.mutable_init()->set_is_forwarded(true);
  env_.network.Call(
      options_.join.front(), std::move(forwarded), kJoinTimeout,
      [this, reply = std::move(reply)](const absl::StatusOr<v1::MemberResponse>& response) {
        const absl::Status status = response.ok() ? ErrorOf(*response) : Explain();
        return status.ok() ? reply(v1::InitResponse()) : reply(status);
      });
}

absl::Status Joiner::AcceptInit(const v1::InitRequest& request) {
  if (request.cluster_id() == 0) return InvalidArgumentError("a new cluster needs an ID");
  if (options_.required_cluster_id() != 0) {
    return AlreadyExistsError("the flags of the PD at {} name cluster {:016x}", options_.address,
                              options_.required_cluster_id());
  }
  if (!IsFirst()) {
    return FailedPreconditionError(
        "the PD at {} can't create a cluster, because its --join list begins with {}; give all "
        "members the same list, with their advertised addresses",
        options_.address, options_.join.front());
  }
  {
    MutexLock lock(mutex_);
    RETURN_IF_ERROR(failure_);
    if (admission_.has_value()) return absl::OkStatus();  // The caller sees which cluster it is.
    if (HasStoreLocked()) {
      return AlreadyExistsError(
          "cluster {:016x} exists already: its store {} calls the empty PD at {}. Mount PD's "
          "volume, or see docs/operate/disaster-recovery.md. For a new cluster, stop the old "
          "stores",
          store_.store_cluster_id(), store_.store_id(), options_.address);
    }
    if (MayBeginLocked()) {
      BeginLocked(request.cluster_id());
      return absl::OkStatus();
    }
  }
  return Explain();
}

void Joiner::NoteAsked(const v1::MembersRequest& request) {
  if (request.store_cluster_id() == 0) return;
  MutexLock lock(mutex_);
  store_ = request;
  store_until_nanos_ = env_.clock.MonotonicNanos() + kStoreGoneNanos;
}

void Joiner::Tick() {
  std::vector<std::string> due;
  {
    MutexLock lock(mutex_);
    if (admission_.has_value() || !failure_.ok()) return;
    if (options_.expected_cluster_id != 0 && targets_.empty()) {
      failure_ = FailedPreconditionError(
          "{0} is empty, and a PD with --expect-cluster-id never bootstraps. Is its volume "
          "mounted? If the directory is lost, --join the other members, or if there are none, use "
          "--cluster-id {1:016x} instead, as in docs/operate/disaster-recovery.md",
          options_.placement.directory, options_.expected_cluster_id);
      return;
    }
    const uint64_t named = options_.placement.cluster_id;
    if (options_.skips_init) return BeginLocked(named != 0 ? named : NewIdentity(env_.random));
    if (named != 0 && MayBeginLocked()) return BeginLocked(named);
    for (auto& [address, target] : targets_) {
      if (target.is_calling || env_.clock.MonotonicNanos() < target.next_call_nanos) continue;
      target.is_calling = true;
      due.push_back(address);
    }
  }
  v1::MemberRequest request;
  request.mutable_join()->set_cluster_id(options_.required_cluster_id());
  request.mutable_join()->set_identity(identity_);
  request.mutable_join()->set_address(options_.address);
  for (const std::string& address : due) {
    env_.network.Call(address, request, kJoinTimeout,
                      std::bind_front(&Joiner::OnAnswer, this, address));
  }
}

void Joiner::OnAnswer(const std::string& address,
                      const absl::StatusOr<v1::MemberResponse>& response) {
  const absl::Status status = response.ok() ? ErrorOf(*response) : response.status();
  MutexLock lock(mutex_);
  if (admission_.has_value() || !failure_.ok()) return;
  if (status.ok() && response->join().cluster_id() != 0) {
    admission_ = response->join();
  } else if (absl::IsUnimplemented(status)) {
    failure_ = FailedPreconditionError(
        "can't join {}: it is no PD, or its program is too old for a group; upgrade it first",
        address);
  } else if (absl::IsFailedPrecondition(status) || absl::IsInvalidArgument(status)) {
    failure_ = FailedPreconditionError("can't join {}: {}", address, StdView(status.message()));
  } else if (Injected(Fault::kJoinerInventsCluster) && !response.ok()) {
    BeginLocked(identity_);
  }
  targets_[address] = {.next_call_nanos = env_.clock.MonotonicNanos() + kJoinAgainNanos,
                       .is_empty = status.ok(),
                       .problem = std::string(StdView(status.message()))};
}

void Joiner::NoteCalled(const v1::Parcel& parcel) {
  MutexLock lock(mutex_);
  // With targets, the caller may just have admitted this process. If not, it refuses the join.
  if (!targets_.empty() || admission_.has_value()) return;
  failure_.Update(FailedPreconditionError(
      "{0} is empty, but {1} is the address of PD member {2} of cluster {3:016x}. Is its volume "
      "mounted? If its directory "
      "is lost, run `nokv pd-member remove {2} --pd-addr {4}`, and start this one with --join {4}",
      options_.placement.directory, options_.address, parcel.to_id(), parcel.cluster_id(),
      parcel.from_address()));
}

void Joiner::NoteOwnGroup(const v1::Parcel& parcel) {
  const auto is_from_leader = [](const v1::RaftMessage& message) {
    return FromWire(message).type == raft::MessageType::kHeartbeat;
  };
  if (std::none_of(parcel.messages().begin(), parcel.messages().end(), is_from_leader)) return;
  MutexLock lock(mutex_);
  failure_.Update(FailedPreconditionError(
      "{0} belongs to a single PD, but its cluster has a group with a leader at {1}. Start this PD "
      "with the directory of member {2} (is the volume mounted?). If that is lost, run `nokv "
      "pd-member remove {2} --pd-addr {1}`, and --join with an empty directory",
      options_.placement.directory, parcel.from_address(), parcel.to_id()));
}

absl::Status Joiner::CheckTargets(uint64_t cluster_id, const v1::Roster& roster) {
  const auto refuse = [this, cluster_id](const std::string& address, const std::string& whose) {
    return FailedPreconditionError(
        "can't join {}{}: {} belongs to cluster {:016x}; only an empty directory can join", address,
        whose, options_.placement.directory, cluster_id);
  };
  const std::vector<std::string>& join = options_.join;
  // A single PD has joined nobody. But it may have created its cluster with this list.
  if (roster.highest_id() == 1 && !join.empty() &&
      std::find(join.begin(), join.end(), options_.address) == join.end()) {
    return refuse(join.front(), "");
  }
  const v1::Member* const self = FindMemberAt(roster, options_.address);
  if (self == nullptr || !self->is_learner()) return absl::OkStatus();
  v1::MemberRequest request;
  request.mutable_members();
  for (const std::string& address : join) {
    if (FindMemberAt(roster, address) != nullptr) continue;
    env_.network.Call(
        address, request, kJoinTimeout,
        [this, refuse, address, cluster_id](const absl::StatusOr<v1::MemberResponse>& response) {
          const uint64_t theirs = response.ok() ? response->members().cluster_id() : 0;
          if (theirs == 0 || theirs == cluster_id) return;
          MutexLock lock(mutex_);
          failure_.Update(refuse(address, fmt::format(" of cluster {:016x}", theirs)));
        });
  }
  return absl::OkStatus();
}

std::optional<v1::JoinGroupResponse> Joiner::admission() {
  MutexLock lock(mutex_);
  return admission_;
}

std::string Joiner::WaitsFor() {
  MutexLock lock(mutex_);
  if (admission_.has_value()) return "its disk";
  std::string text;
  for (const auto& [address, target] : targets_) {
    if (!target.is_empty) text += fmt::format("{} ({}), and then for ", address, target.problem);
  }
  if (options_.required_cluster_id() != 0) {
    return fmt::format("{}cluster {:016x}", text, options_.required_cluster_id());
  }
  if (!HasStoreLocked()) return text + "`nokv init` if the cluster is new, or else for its volume";
  return fmt::format(
      "{}its volume, because stores of cluster {:016x} call it; if that is lost, see "
      "docs/operate/disaster-recovery.md",
      text, store_.store_cluster_id());
}

absl::Status Joiner::Explain() {
  if (admission().has_value()) return UnavailableError("PD is starting");
  return UnavailableError("the PD at {} belongs to no cluster yet, and waits for {}",
                          options_.address, WaitsFor());
}

absl::Status Joiner::failure() {
  MutexLock lock(mutex_);
  return failure_;
}

}  // namespace nokv::pd
