// The parts of a leading member: a `PlacementDriver` that was loaded from the records, and the
// calls on it. Nothing of it is used in another term.
//
// A single PD has one term, whose driver writes to the disk itself.
//
// Thread-safety: safe. The destructor waits for the driver's tasks, so they must not call it.
#pragma once

#include "pd/group/group.h"
#include "pd/group/member_options.h"
#include "pd/group/membership.h"
#include "pd/group/term_writer.h"
#include "pd/service/service.h"

#include <atomic>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>

namespace nokv::pd {

// The terms of a group's leaders are higher.
inline constexpr raft::Term kSingleTerm = raft::kBootstrapTerm;

class LeaderState {
 public:
  // All must outlive this object.
  struct Parts {
    const MemberOptions& options;
    const MemberEnvironment& env;
    std::shared_ptr<PdStorage> storage;
    Group* group;  // Null for a single PD.
    std::atomic<bool>& wants_group;
  };

  // Reads all records.
  static absl::StatusOr<std::unique_ptr<LeaderState>> Open(const Parts& parts, raft::Term number);

  // Calls that still wait for the executor are never answered.
  ~LeaderState();

  raft::Term number() const { return number_; }

  PlacementDriver& driver() { return *driver_; }

  // Answers Cancelled if the call should be repeated: the term has ended before the answer may be
  // sent, or it is too early for timestamps.
  template <typename Request, typename Response>
  void Serve(void (Service::*method)(Request, Reply<Response>), Request request,
             std::type_identity_t<Reply<Response>> reply) {
    // Timestamps continue at the time mark. If the cluster's time jumped there, keys and locks
    // would expire early.
    if (std::is_same_v<Request, v1::TsoRequest> &&
        parts_.env.clock.MonotonicNanos() < mark_reached_nanos_) {
      return reply(absl::CancelledError("its clock has not reached its last timestamps yet"));
    }
    if (writer_ == nullptr) return ((*service_).*method)(std::move(request), std::move(reply));
    // Errors are held too. A refusal from a deposed leader could stop a store.
    auto hold = [this, reply = std::move(reply)](absl::StatusOr<Response> response) {
      // A repeated call may be refused because of its own first attempt: "the boundary is kept
      // already". So a refusal needs the saves too.
      const bool is_refusal = absl::IsFailedPrecondition(response.status());
      if (is_refusal && writer_->has_unsaved_changes()) {
        return reply(absl::CancelledError("its leader has unsaved changes"));
      }
      // A change of users may be aborted because of another one, which could still be lost.
      const bool needs_saves = is_refusal || absl::IsAborted(response.status());
      const raft::Index index = response.ok() ? IndexNeededBy(*response)
                                : needs_saves ? writer_->last_index()
                                              : 0;
      writer_->Hold(index,
                    [reply, response = std::move(response)](const absl::Status& status) mutable {
                      if (!status.ok()) return reply(status);
                      reply(std::move(response));
                    });
    };
    ((*service_).*method)(std::move(request), std::move(hold));
  }

  template <typename Request, typename Response>
  void Serve(void (Membership::*method)(Request, Reply<Response>), Request request,
             std::type_identity_t<Reply<Response>> reply) {
    (membership_.*method)(std::move(request), std::move(reply));
  }

  // Call this every few seconds in a group. A new leader whose time is far ahead of the mark
  // doesn't trust it, and waits for the stores.
  void RenewTimeMark() { driver_->GetTimestamps(1).IgnoreError(); }

  // Only for injected faults.
  void Renumber(raft::Term number);

 private:
  LeaderState(const Parts& parts, raft::Term number, std::shared_ptr<TermWriter> writer,
              std::unique_ptr<PlacementDriver> driver);

  // The log entry that must be committed before `response` is sent. Routes and reports promise
  // nothing.
  template <typename Response>
  raft::Index IndexNeededBy([[maybe_unused]] const Response& response) {
    if constexpr (std::is_same_v<Response, v1::TsoResponse>) {
      return writer_->IndexCovering(response.first_timestamp());
    } else if constexpr (std::is_same_v<Response, v1::GetRegionByKeyResponse> ||
                         std::is_same_v<Response, v1::ScanRegionsResponse> ||
                         std::is_same_v<Response, v1::RoutesResponse> ||
                         std::is_same_v<Response, v1::StatusResponse> ||
                         std::is_same_v<Response, v1::OverviewResponse> ||
                         std::is_same_v<Response, v1::StoreStopResponse> ||
                         std::is_same_v<Response, v1::GatewayHeartbeatResponse>) {
      return 0;
    } else {
      return writer_->last_index();
    }
  }

  const Parts parts_;
  std::atomic<raft::Term> number_;
  uint64_t mark_reached_nanos_ = 0;           // Constant after Open().
  const std::shared_ptr<TermWriter> writer_;  // Null for a single PD.
  std::unique_ptr<PlacementDriver> driver_;
  std::optional<Service> service_;
  Membership membership_;
};

}  // namespace nokv::pd
