// One member's part in the Raft group of PD: a state machine without threads, files or network.
//
// Call SetTime() before the other inputs, and TakeWork() after them. `Group` does the work, and
// reports its results.
//
// Thread-safety: none.
#pragma once

#include "engine/base/status.h"
#include "lib/raft/raft.h"
#include "pd/group/fitness.h"
#include "pd/group/held_answers.h"
#include "pd/group/links.h"
#include "pd/group/member_log.h"
#include "pd/group/membership_plan.h"
#include "pd/group/record_copy.h"
#include "proto/pd_group.pb.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace nokv::pd {

inline constexpr uint64_t kMemberTickMs = 10;

struct ReplicaOptions {
  uint64_t cluster_id = 0;
  std::string address = {};
  uint64_t seed = 0;
  uint64_t log_entries_kept = 0;
};

struct Moment {
  uint64_t monotonic_ms = 0;
  uint64_t wall_ms = 0;
};

// The leader that can answer calls, or the reason why there is none.
struct Leadership {
  raft::Term own_term = 0;  // Not 0 if this member leads, and has applied all earlier terms.
  std::string leader_address = {};  // Not empty if another member leads.
  absl::Status refusal = {};        // Not OK if no leader is to be expected soon.
};

struct Work {
  struct Call {
    raft::PeerId to = raft::kNobody;
    std::string address = {};
    v1::MemberRequest request = {};
  };

  std::vector<Call> calls = {};
  std::optional<WriteBatch> write = {};
  std::vector<Release> released = {};
  std::vector<Release> cancelled = {};
};

class Replica {
 public:
  static absl::StatusOr<std::unique_ptr<Replica>> Create(const ReplicaOptions& options,
                                                         std::unique_ptr<MemberLog> log,
                                                         const Moment& now);

  void SetTime(const Moment& now);
  Work TakeWork();

  void set_security(const meta::v1::ProcessSecurity& security) { security_ = security; }

  void set_scrub(const std::optional<meta::v1::ScrubStatus>& scrub) { scrub_ = scrub; }

  void set_faults(HealthFaults faults) { fitness_.set_process_faults(std::move(faults)); }

  // Call this about once a tick.
  void RunPeriodicTasks();

  // Returns the response to another member's parcel.
  absl::StatusOr<v1::Parcel> Receive(const v1::Parcel& parcel);

  // The results of the work. Only one write is under way at a time.
  void OnParcelAnswered(raft::PeerId to, const absl::StatusOr<v1::MemberResponse>& response);
  void OnPage(const absl::StatusOr<v1::MemberResponse>& response);
  void OnWritten();

  // --- For the leader. Cancelled means that it doesn't lead in `term`, or should be asked again.

  absl::StatusOr<raft::Index> Propose(raft::Term term, raft::Payload records);

  // Holds an answer that depends on the entries up to `index`. See `HeldAnswers`.
  void Hold(raft::Term term, raft::Index index, Release release);

  // Begins the next step of `plan`. OK only if there is none.
  absl::Status Change(const Plan& plan);

  // A page without its records, which must be read after this call.
  absl::StatusOr<v1::RecordPage> BeginPage() const;

  // See Member::Leave().
  bool Leave();

  // --- State.

  Leadership leadership() const;
  v1::MembersResponse members() const;

  // The highest version of the users that another member has reported. Unset until this member
  // has heard another one, or leads.
  std::optional<uint64_t> newest_users_version() const;

  raft::Term term() const { return raft_->term(); }

  bool has_records() const { return log_->first_index() > raft::kBootstrapIndex; }

  uint64_t uncommitted_bytes() const { return raft_->uncommitted_bytes(); }

  // PD's time minus the monotonic clock.
  int64_t clock_offset_ms() const { return clock_offset_ms_.value_or(OwnClockOffset()); }

  absl::Status health() const { return failure_.ok() ? raft_->status() : failure_; }

 private:
  Replica(ReplicaOptions options, std::unique_ptr<MemberLog> log, std::unique_ptr<raft::Raft> raft,
          const Moment& now);

  int64_t OwnClockOffset() const { return static_cast<int64_t>(now_.wall_ms - now_.monotonic_ms); }

  uint64_t WriteMs() const { return fitness_.WriteMs(now_.monotonic_ms); }

  bool IsDiskIdle() const { return !fitness_.is_writing() && !has_staged_; }

  bool LeadsIn(raft::Term term) const;
  bool KeepsUp(const raft::Progress& peer) const;
  GroupView View() const;
  v1::Parcel ParcelFor(raft::PeerId to);
  void Unpack(const v1::Parcel& parcel);
  void Send(std::vector<raft::Message>& messages);
  void TakeReadies();
  void Finish(raft::Ready& ready);
  absl::Status ProposeChange(const ChangeMembers& change);
  void StepAsideIfUnfit();
  void DriveCopy(Work& work);

  const ReplicaOptions options_;
  const std::unique_ptr<MemberLog> log_;
  const std::unique_ptr<raft::Raft> raft_;
  Moment now_;
  absl::Status failure_;
  v1::Roster roster_;  // The durable one.
  Links links_;
  Fitness fitness_;
  std::optional<int64_t> clock_offset_ms_;
  std::optional<meta::v1::ProcessSecurity> security_;
  std::optional<meta::v1::ScrubStatus> scrub_;

  HeldAnswers held_;
  raft::Term held_term_ = 0;
  std::vector<Release> cancelled_;

  std::vector<raft::Ready> staged_;   // For the next write.
  std::vector<raft::Ready> writing_;  // In the write that is under way.
  bool has_staged_ = false;

  std::optional<RecordCopy> copy_;
  bool awaits_page_ = false;
  uint64_t next_copy_ms_ = 0;
};

}  // namespace nokv::pd
