#include "pd/group/member.h"

#include "pd/group/wire.h"
#include "pd/health_report.h"
#include "pd/injected_fault.h"

#include <functional>

namespace nokv::pd {
namespace {

constexpr absl::Duration kSingleTick = absl::Milliseconds(50);
constexpr uint64_t kRenewMarkNanos = 3'000'000'000;
constexpr size_t kPagesAtOnceMax = kMembersMax;

// A missing file must not look like the removal of the member, after which PD ends with success.
absl::Status UnlikeRemoval(const absl::Status& status) {
  return absl::IsNotFound(status) ? absl::DataLossError(status.message()) : status;
}

// Returns the reply to a call whose result `fill` puts into the response.
template <typename Result, typename Fill>
Reply<Result> Wrap(Reply<v1::MemberResponse> reply, Fill fill) {
  return [reply = std::move(reply), fill](absl::StatusOr<Result> result) {
    v1::MemberResponse response;
    if (result.ok()) {
      *std::invoke(fill, response) = *std::move(result);
    } else {
      SetError(result.status(), response);
    }
    reply(std::move(response));
  };
}

}  // namespace

absl::StatusOr<std::unique_ptr<Member>> Member::Open(const MemberOptions& options,
                                                     const MemberEnvironment& env) {
  RETURN_IF_ERROR(CheckOptions(options.placement));
  ASSIGN_OR_RETURN(
      std::unique_ptr<PdStorage> storage,
      PdStorage::OpenDirectory({.directory = options.placement.directory,
                                .cluster_id = options.required_cluster_id(),
                                .environment = {&env.files, &env.clock, &env.database_executor}}));
  std::unique_ptr<Member> member(new Member(options, env, std::move(storage)));
  RETURN_IF_ERROR(member->Start());
  return member;
}

Member::Member(const MemberOptions& options, const MemberEnvironment& env,
               std::unique_ptr<PdStorage> storage)
    : options_(options),
      env_(env),
      storage_(std::move(storage)),
      users_(*storage_, env.directory),
      joiner_(options_, env_),
      probe_(options_, env_),
      router_(env.clock, env.network),
      tasks_(env.executor) {}

Member::~Member() {
  env_.network.Close();
  tasks_.Close();
  if (Group* const joined = group()) joined->Close();
  router_.SetTarget({});
  {
    MutexLock lock(mutex_);
    leader_state_.reset();
    kept_state_.reset();
  }
  retired_.DestroyAll();
}

absl::Status Member::Start() {
  if (storage_->cluster_id() == 0) {
    if (options_.join.empty()) joiner_.Tick();  // It may decide at once.
    return Step();
  }
  ASSIGN_OR_RETURN(const std::optional<v1::MemberState> state, ReadMemberState(storage_->db()));
  RETURN_IF_ERROR(joiner_.CheckTargets(storage_->cluster_id(),
                                       state ? state->roster() : RosterOfOne(options_.address)));
  if (state.has_value()) {
    if (state->roster().members_size() > 1)
      probe_.Begin(storage_->cluster_id(), state->member_id());
    users_.AwaitComparison();
    RETURN_IF_ERROR(OpenGroup());
  } else {
    is_single_ = true;
  }
  return Step();
}

Group* Member::group() {
  MutexLock lock(mutex_);
  return group_.get();
}

absl::Duration Member::Tick() {
  if (Group* const joined = group(); joined != nullptr && probe_.Tick()) {
    joined->Tick(Security(), env_.scrub ? std::optional(env_.scrub()) : std::nullopt,
                 ProcessFaults());
    users_.Compare(joined->Read(&Replica::newest_users_version),
                   env_.clock.MonotonicNanos() / 1'000'000);
  } else if (storage_->cluster_id() == 0) {
    joiner_.Tick();
  }
  if (FollowLeader() && !is_stepping_.exchange(true)) {
    tasks_.Submit(Priority::kHigh, [this] {
      const absl::Status status = Step();
      // After these two, the next step tries again: the term has ended, or the disk is full.
      if (!absl::IsCancelled(status) && !absl::IsUnavailable(status)) {
        MutexLock lock(mutex_);
        failure_.Update(status);
      }
      is_stepping_ = false;
    });
  }
  router_.Tick();
  return is_single_ && !wants_group_ ? kSingleTick : absl::Milliseconds(kMemberTickMs);
}

meta::v1::ProcessSecurity Member::Security() const {
  meta::v1::ProcessSecurity security;
  if (env_.security) security = env_.security();
  security.set_users_version(users_.version());
  return security;
}

HealthFaults Member::ProcessFaults() const {
  HealthFaults faults = env_.faults ? env_.faults() : HealthFaults();
  if (const absl::Status disk = storage_->health(); !disk.ok()) {
    faults.push_back({HealthCause::kDiskFailed, std::string(StdView(disk.message()))});
  }
  if (storage_->is_full()) faults.push_back({HealthCause::kDiskFull});
  return faults;
}

// A member without records must publish nothing, because no users means that authentication is
// disabled.
bool Member::NeedsUsersLocked() {
  if (!users_.IsLoadDue()) return false;
  return group_ == nullptr ? is_single_.load() : group_->Read(&Replica::has_records);
}

absl::Status Member::LoadUsers() {
  {
    MutexLock lock(mutex_);
    if (!NeedsUsersLocked()) return absl::OkStatus();
  }
  return users_.Load();
}

Leadership Member::LeadershipLocked() {
  if (group_ != nullptr) return group_->Read(&Replica::leadership);
  if (is_single_) return {.own_term = wants_group_ ? 0 : kSingleTerm};
  return {.refusal = joiner_.Explain()};
}

// Ends a term that is over, and tells the router who leads. Returns true if Step() has work.
bool Member::FollowLeader() {
  MutexLock lock(mutex_);
  Leadership leadership = LeadershipLocked();
  if (leader_state_ != nullptr && leader_state_->number() != leadership.own_term) {
    const bool is_kept = Injected(Fault::kOldMemoryUsed) || Injected(Fault::kSaveFromEarlierTerm);
    if (is_kept && leader_state_->number() != kSingleTerm) kept_state_ = leader_state_;
    leader_state_.reset();
  }
  router_.SetTarget({.leader_state = leader_state_,
                     .leader_address = std::move(leadership.leader_address),
                     .refusal = std::move(leadership.refusal)});
  if (!failure_.ok()) return false;
  if (NeedsUsersLocked()) return true;
  if (retired_.HasAny() || (leader_state_ == nullptr && leadership.own_term != 0)) return true;
  if (group_ == nullptr) return is_single_ ? wants_group_.load() : joiner_.admission().has_value();
  return leader_state_ != nullptr && env_.clock.MonotonicNanos() >= next_mark_nanos_;
}

absl::Status Member::Step() {
  const bool has_no_state = retired_.DestroyAll();
  if (is_single_) {
    if (wants_group_ && has_no_state) RETURN_IF_ERROR(FormGroup());
  } else if (storage_->cluster_id() == 0) {
    if (const auto admission = joiner_.admission()) RETURN_IF_ERROR(Enter(*admission));
  }
  RETURN_IF_ERROR(LoadUsers());
  std::shared_ptr<LeaderState> leader_state;
  raft::Term number = 0;
  bool renews_mark = false;
  {
    MutexLock lock(mutex_);
    leader_state = leader_state_;
    number = LeadershipLocked().own_term;
    renews_mark = group_ != nullptr && env_.clock.MonotonicNanos() >= next_mark_nanos_;
    if (renews_mark) next_mark_nanos_ = env_.clock.MonotonicNanos() + kRenewMarkNanos;
  }
  if (leader_state == nullptr && number != 0) {
    ASSIGN_OR_RETURN(leader_state, OpenLeaderState(number));
    MutexLock lock(mutex_);
    leader_state_ = leader_state;
  }
  if (leader_state != nullptr && renews_mark) leader_state->RenewTimeMark();
  FollowLeader();
  router_.Tick();
  return absl::OkStatus();
}

absl::Status Member::Enter(const v1::JoinGroupResponse& admission) {
  if (admission.member_id() == 0) {
    // The stores of an existing cluster may check users. If PD didn't, anybody could reach their
    // data through its relay, or give them new users.
    WriteBatch first;
    if (options_.placement.cluster_id != 0 && Security().tls_mode() == meta::v1::TLS_MODE_REQUIRE) {
      first.Set(kUserSettingsKey, EncodeUserSettings({.is_checking = true}));
    }
    RETURN_IF_ERROR(storage_->SetClusterId(admission.cluster_id(), std::move(first)));
    is_single_ = true;
    return absl::OkStatus();
  }
  v1::MemberState state;
  state.set_member_id(admission.member_id());
  *state.mutable_roster() = admission.roster();
  WriteBatch batch;
  ResetMember(std::move(state), batch);
  RETURN_IF_ERROR(storage_->SetClusterId(admission.cluster_id(), std::move(batch)));
  return OpenGroup();
}

// From here on, programs without groups refuse the directory.
absl::Status Member::FormGroup() {
  WriteBatch batch;
  ResetMember(BootstrapState(RosterOfOne(options_.address), kSingleTerm), batch);
  if (absl::Status status = storage_->Write(batch); !status.ok()) {
    wants_group_ = false;  // With a full disk, it goes on as a single PD.
    return status;
  }
  return OpenGroup();
}

absl::Status Member::OpenGroup() {
  ASSIGN_OR_RETURN(const std::optional<v1::MemberState> state, ReadMemberState(storage_->db()));
  ASSIGN_OR_RETURN(std::unique_ptr<Group> opened, Group::Open(options_, env_, *storage_, *state));
  MutexLock lock(mutex_);
  group_ = std::move(opened);
  is_single_ = false;
  return absl::OkStatus();
}

absl::StatusOr<std::shared_ptr<LeaderState>> Member::OpenLeaderState(raft::Term number) {
  std::shared_ptr<LeaderState> kept;
  {
    MutexLock lock(mutex_);
    kept.swap(kept_state_);
  }
  if (kept != nullptr) kept->Renumber(number);
  if (kept != nullptr && Injected(Fault::kOldMemoryUsed)) return kept;
  ASSIGN_OR_RETURN(std::unique_ptr<LeaderState> leader_state,
                   LeaderState::Open({.options = options_,
                                      .env = env_,
                                      .storage = storage_,
                                      .group = group(),
                                      .wants_group = wants_group_},
                                     number));
  return retired_.Share(std::move(leader_state));
}

void Member::Init(const v1::InitRequest& request, Reply<v1::InitResponse> reply) {
  const uint64_t own = storage_->cluster_id();
  if (own == 0) return joiner_.Init(request, std::move(reply));
  if (own == request.cluster_id()) return reply(v1::InitResponse());
  reply(AlreadyExistsError("cluster {:016x} exists already at {}", own, options_.address));
}

HeartbeatCalls Member::heartbeat_calls() {
  return {.store =
              [this](v1::StoreHeartbeatRequest request, Reply<v1::StoreHeartbeatResponse> reply) {
                Call(&Service::StoreHeartbeat, std::move(request), std::move(reply));
              },
          .regions =
              [this](v1::RegionHeartbeatRequest request, Reply<v1::RegionHeartbeatResponse> reply) {
                Call(&Service::RegionHeartbeat, std::move(request), std::move(reply));
              }};
}

absl::Status Member::CheckCluster(uint64_t cluster_id) const {
  const uint64_t own = storage_->cluster_id();
  if (own == 0 || cluster_id == 0 || cluster_id == own) return absl::OkStatus();
  return FailedPreconditionError("this is cluster {:016x}, not cluster {:016x}", own, cluster_id);
}

absl::StatusOr<v1::MembersResponse> Member::GetMembers(const v1::MembersRequest& request) {
  RETURN_IF_ERROR(CheckCluster(request.cluster_id()));
  if (storage_->cluster_id() == 0) joiner_.NoteAsked(request);
  return View();
}

v1::MembersResponse Member::View() {
  MutexLock lock(mutex_);
  if (group_ != nullptr) return group_->Read(&Replica::members);
  v1::MembersResponse response;
  if (!is_single_) {
    response.set_waits_for(joiner_.WaitsFor());
    return response;
  }
  response.set_cluster_id(storage_->cluster_id());
  response.set_member_id(kFirstMemberId);
  response.set_leader_id(kFirstMemberId);
  response.set_term(kSingleTerm);
  *response.add_members()->mutable_member() = RosterOfOne(options_.address).members(0);
  *response.mutable_members(0)->mutable_security() = Security();
  if (env_.scrub) *response.mutable_members(0)->mutable_scrub() = env_.scrub();
  *response.mutable_members(0)->mutable_health() = HealthReportOf(ProcessFaults());
  return response;
}

void Member::Handle(v1::MemberRequest request, Reply<v1::MemberResponse> reply) {
  using Response = v1::MemberResponse;
  switch (request.call_case()) {
    case v1::MemberRequest::kParcel:
      return Wrap<v1::Parcel>(std::move(reply),
                              &Response::mutable_parcel)(Receive(request.parcel()));
    case v1::MemberRequest::kCopy:
      return CopyRecords(request.copy(),
                         Wrap<v1::RecordPage>(std::move(reply), &Response::mutable_copy));
    case v1::MemberRequest::kForward:
      return router_.ServeForwarded(
          request.forward(), Wrap<std::string>(std::move(reply), &Response::mutable_forward));
    case v1::MemberRequest::kMembers: {
      absl::StatusOr<v1::MembersResponse> view = GetMembers(request.members());
      if (view.ok()) view->set_process(probe_.process());
      return Wrap<v1::MembersResponse>(std::move(reply),
                                       &Response::mutable_members)(std::move(view));
    }
    case v1::MemberRequest::kJoin: {
      auto answer = Wrap<v1::JoinGroupResponse>(std::move(reply), &Response::mutable_join);
      const bool is_empty = storage_->cluster_id() == 0 && !joiner_.admission().has_value();
      // "No cluster" would let the caller create one.
      if (is_empty && options_.expected_cluster_id != 0) {
        return answer(UnavailableError("it is empty, and expects cluster {:016x}",
                                       options_.expected_cluster_id));
      }
      if (is_empty) return answer(v1::JoinGroupResponse());
      return Call(&Membership::Join, std::move(*request.mutable_join()), std::move(answer));
    }
    case v1::MemberRequest::kInit:
      return Init(request.init(),
                  Wrap<v1::InitResponse>(std::move(reply), &Response::mutable_init));
    case v1::MemberRequest::CALL_NOT_SET:
      break;
  }
  Response response;
  SetError(UnimplementedError("this PD doesn't know the call"), response);
  reply(std::move(response));
}

absl::StatusOr<v1::Parcel> Member::Receive(const v1::Parcel& parcel) {
  if (storage_->cluster_id() == 0) joiner_.NoteCalled(parcel);
  if (is_single_ && parcel.cluster_id() == storage_->cluster_id()) joiner_.NoteOwnGroup(parcel);
  Group* const joined = group();
  if (joined == nullptr || parcel.cluster_id() != storage_->cluster_id()) {
    return FailedPreconditionError("this PD is no member of cluster {:016x}", parcel.cluster_id());
  }
  absl::StatusOr<v1::Parcel> response;
  joined->Drive([&](Replica& replica) { response = replica.Receive(parcel); });
  return response;
}

void Member::CopyRecords(const v1::CopyRecordsRequest& request, Reply<v1::RecordPage> reply) {
  Group* const joined = group();
  if (joined == nullptr || request.cluster_id() != storage_->cluster_id()) {
    return reply(
        FailedPreconditionError("this PD is no member of cluster {:016x}", request.cluster_id()));
  }
  if (pages_.fetch_add(1) >= kPagesAtOnceMax) {
    --pages_;
    return reply(UnavailableError("{} pages are already being read", kPagesAtOnceMax));
  }
  tasks_.Submit(Priority::kLow, [this, joined, request, reply = std::move(reply)] {
    reply(joined->CopyRecords(request));
    --pages_;
  });
}

std::shared_ptr<PlacementDriver> Member::driver() {
  MutexLock lock(mutex_);
  if (leader_state_ == nullptr) return nullptr;
  return {leader_state_, &leader_state_->driver()};
}

absl::Status Member::CheckJoined() {
  MutexLock lock(mutex_);
  if (group_ == nullptr) return leader_state_ != nullptr ? absl::OkStatus() : joiner_.Explain();
  if (users_.is_loaded()) return absl::OkStatus();
  return UnavailableError("this PD has joined its group, and copies the records of the leader");
}

absl::Status Member::CheckKnowsUsers() {
  if (users_.is_current()) return absl::OkStatus();
  RETURN_IF_ERROR(CheckJoined());
  if (users_.is_current()) return absl::OkStatus();
  MutexLock lock(mutex_);
  RETURN_IF_ERROR(LeadershipLocked().refusal);
  return UnavailableError(
      "the PD at {} may lack the last change of the users, because it has just started or its disk "
      "is slow; ask another member",
      options_.address);
}

absl::Status Member::CheckServes() {
  RETURN_IF_ERROR(health());
  RETURN_IF_ERROR(CheckJoined());
  RETURN_IF_ERROR(CheckKnowsUsers());
  const v1::MembersResponse view = View();
  RETURN_IF_ERROR(CheckRedundancy(view));
  MutexLock lock(mutex_);
  const Leadership leadership = LeadershipLocked();
  RETURN_IF_ERROR(leadership.refusal);
  RETURN_IF_ERROR(CheckFitness(view));
  if (leader_state_ != nullptr || !leadership.leader_address.empty()) return absl::OkStatus();
  return UnavailableError("PD's members have no leader yet");
}

bool Member::Leave() {
  bool has_left = true;
  if (Group* const joined = group()) {
    joined->Drive([&has_left](Replica& replica) { has_left = replica.Leave(); });
  }
  return has_left;
}

absl::Status Member::health() {
  RETURN_IF_ERROR(UnlikeRemoval(storage_->health()));
  RETURN_IF_ERROR(joiner_.failure());
  RETURN_IF_ERROR(probe_.failure());
  MutexLock lock(mutex_);
  RETURN_IF_ERROR(UnlikeRemoval(failure_));
  return group_ == nullptr ? absl::OkStatus() : group_->Read(&Replica::health);
}

}  // namespace nokv::pd
