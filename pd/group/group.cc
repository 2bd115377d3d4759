#include "pd/group/group.h"

#include <utility>

namespace nokv::pd {
namespace {

constexpr absl::Duration kParcelTimeout = absl::Seconds(1);
constexpr absl::Duration kPageTimeout = absl::Seconds(5);
constexpr uint64_t kWriteAgainMs = 200;

Moment MomentOf(Clock& clock) {
  return {.monotonic_ms = clock.MonotonicNanos() / 1'000'000, .wall_ms = clock.WallMillis()};
}

}  // namespace

absl::StatusOr<std::unique_ptr<Group>> Group::Open(const MemberOptions& options,
                                                   const MemberEnvironment& env, PdStorage& storage,
                                                   v1::MemberState state) {
  ASSIGN_OR_RETURN(std::unique_ptr<MemberLog> log, MemberLog::Load(storage.db(), state));
  const v1::Member* const self = FindMember(state.roster(), state.member_id());
  if (self != nullptr && self->address() != options.address) {
    // The directory may be a copy, and the saved addresses those of the original's group.
    if (state.roster().members_size() > 1 || log->HasPendingChange()) {
      return FailedPreconditionError(
          "{0}: belongs to PD member {1} at {2}, not at {3}. If that address still leads here, use "
          "--advertise-addr {2}. If not, see \"If addresses change\" in docs/operate/pd.md, or for "
          "a copy `nokv clone --help`",
          options.placement.directory, self->id(), self->address(), options.address);
    }
    state.mutable_roster()->mutable_members(0)->set_address(options.address);
    ASSIGN_OR_RETURN(log, MemberLog::Load(storage.db(), state));  // Its next write saves the state.
  }
  ASSIGN_OR_RETURN(std::unique_ptr<Replica> replica,
                   Replica::Create({.cluster_id = storage.cluster_id(),
                                    .address = options.address,
                                    .seed = env.random.Next(),
                                    .log_entries_kept = options.log_entries_kept},
                                   std::move(log), MomentOf(env.clock)));
  return std::unique_ptr<Group>(new Group(options, env, storage, std::move(replica)));
}

Group::Group(const MemberOptions& options, const MemberEnvironment& env, PdStorage& storage,
             std::unique_ptr<Replica> replica)
    : options_(options),
      env_(env),
      storage_(storage),
      clock_(env.clock),
      replica_(std::move(replica)),
      writes_(env.log_executor) {}

void Group::Tick(const meta::v1::ProcessSecurity& security,
                 const std::optional<meta::v1::ScrubStatus>& scrub, const HealthFaults& faults) {
  Drive([&](Replica& replica) {
    replica.set_security(security);
    replica.set_scrub(scrub);
    replica.set_faults(faults);
    replica.RunPeriodicTasks();
    clock_.set_offset_ms(replica.clock_offset_ms());
  });
  std::optional<WriteBatch> write;
  {
    MutexLock lock(mutex_);
    if (MomentOf(env_.clock).monotonic_ms >= write_again_ms_) write.swap(failed_write_);
  }
  if (write.has_value()) Write(*std::move(write));
}

void Group::Drive(absl::FunctionRef<void(Replica&)> input) {
  Work work;
  {
    // Read the clock under the lock. Otherwise the time could go back between two inputs.
    MutexLock lock(mutex_);
    replica_->SetTime(MomentOf(env_.clock));
    input(*replica_);
    work = replica_->TakeWork();
  }
  for (Work::Call& call : work.calls) Call(std::move(call));
  if (work.write.has_value()) Write(*std::move(work.write));
  for (const Release& release : work.released) release(absl::OkStatus());
  for (const Release& release : work.cancelled) {
    release(absl::CancelledError("the leader has changed"));
  }
}

void Group::Call(Work::Call call) {
  const bool is_copy = call.request.has_copy();
  env_.network.Call(
      call.address, std::move(call.request), is_copy ? kPageTimeout : kParcelTimeout,
      [this, is_copy, to = call.to](const absl::StatusOr<v1::MemberResponse>& response) {
        Drive([&](Replica& replica) {
          if (is_copy) return replica.OnPage(response);
          replica.OnParcelAnswered(to, response);
        });
      });
}

void Group::Write(WriteBatch write) {
  writes_.Submit(Priority::kHigh, [this, write = std::move(write)]() mutable {
    if (storage_.Write(write).ok()) return Drive([](Replica& replica) { replica.OnWritten(); });
    MutexLock lock(mutex_);
    failed_write_ = std::move(write);
    write_again_ms_ = MomentOf(env_.clock).monotonic_ms + kWriteAgainMs;
  });
}

absl::StatusOr<v1::RecordPage> Group::CopyRecords(const v1::CopyRecordsRequest& request) {
  ASSIGN_OR_RETURN(v1::RecordPage page, Read(&Replica::BeginPage));
  RETURN_IF_ERROR(ReadPage(storage_.db(), request.start_key(), options_.page_bytes, page));
  return page;
}

}  // namespace nokv::pd
