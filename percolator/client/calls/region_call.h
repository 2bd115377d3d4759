// Sends one command to the store that leads a key's region, and retries until the command is
// answered or its deadline has passed. All operations on keys use this loop.
//
//   locate ─► send ─► answer: accepted, done
//     ▲        │
//     └ wait ◄─┴── refused, silent, or not accepted yet
//
// A derived class builds the command and handles the answer. The loop ends when Accept() returns
// nullopt, or with Fail(). Accept() can also pause the loop, for example to find out the status of
// a lock. For this it returns nullopt, keeps the call alive in a callback, and calls TryAgain()
// there.
//
// Thread-safety: none; used only under the client's lock (gate.h). A call keeps itself alive until
// it has ended.
#pragma once

#include "percolator/client/backoff.h"
#include "percolator/client/calls/core.h"
#include "percolator/client/calls/write_deadline.h"
#include "percolator/client/routing/region_cache.h"
#include "proto/kv.pb.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace nokv::client {

struct Answer {
  kv::v1::CommandResult& result;  // Has the response type of the command, and no region error.
  const meta::v1::Region& region;
};

class RegionCall : public LeaderSearch::Caller, public std::enable_shared_from_this<RegionCall> {
 public:
  struct Goal {
    std::string key;  // The command goes to the region that holds this key.
    // If true, the command goes to the region just before `key` instead. If `key` is empty, the
    // command goes to the last region.
    bool is_before = false;
    uint64_t deadline_nanos = 0;
    // A store that does not answer within this time counts as dead. 0: use the client's option.
    absl::Duration attempt_timeout = absl::ZeroDuration();
  };

  ~RegionCall() override = default;

  RegionCall(const RegionCall&) = delete;
  RegionCall& operator=(const RegionCall&) = delete;

 protected:
  RegionCall(Core& core, Goal goal) : core_(core), goal_(std::move(goal)) {}

  // Builds the command for the region, without its context. Called for each attempt.
  virtual void Build(const meta::v1::Region& region, kv::v1::Command* command) = 0;

  // Called after each attempt was sent. It may start other calls.
  virtual void Sent() {}

  // Handles the answer. Returns nullopt to end the call, or the kind of wait before a retry.
  virtual std::optional<Wait> Accept(const Answer& answer) = 0;

  // Ends the call with a failure.
  virtual void Fail(const absl::Status& status) = 0;

  // Null unless the last command can commit data. Then an attempt without a reply is open.
  virtual WriteDeadline* write_deadline() { return nullptr; }

  // Whether Fail() finds out the outcome of open attempts itself. Then GiveUp() passes its status
  // to Fail() unchanged.
  virtual bool settles_open_attempts() const { return false; }

  // False if nobody needs the answer any more. Then Fail() is called instead of the next attempt.
  virtual bool is_wanted() const { return true; }

  // Describes the call in error messages, such as "get of key abc".
  virtual std::string Describe() const = 0;

  // Starts the call. Derived classes use it once.
  void Locate();

  // Sends the command again after a wait of the kind `wait`.
  void TryAgain(Wait wait);

  // Ends the call with `status`. If an attempt is open, ends it with Unknown instead.
  void GiveUp(const absl::Status& status);

  const Goal& goal() const { return goal_; }

  // Whether an attempt to write got no reply. The store may have executed the command, or may still
  // execute it.
  bool has_open_attempt() const { return has_open_attempt_; }

  // Call this if an earlier call has sent the same write.
  void NoteOpenAttempt() { has_open_attempt_ = true; }

  Core& core_;

 private:
  void LookUp(const std::optional<Target>& known);
  void Send(const Target& target);
  void TakeReply(const Target& target, absl::StatusOr<kv::v1::CommandResult> reply);
  void Abandon(uint64_t store_id) override;
  void NoteNoAnswer();

  const std::string& key_in_region() const override { return goal_.key; }

  std::optional<Target> CachedTarget();
  void NoteOldRoute();
  void FollowBusy(const errors::v1::RegionError& error, const Target& target);
  void Pause(Wait wait, absl::Duration delay_min = absl::ZeroDuration());
  absl::Duration WaitLimit(Wait wait);
  void TimeIsUp();
  absl::Duration TimeLeft() const;

  const Goal goal_;
  Backoff backoff_;
  kv::v1::Command::RequestCase sent_ = kv::v1::Command::REQUEST_NOT_SET;
  std::optional<uint64_t> searching_nanos_;  // When the call first had to look for the leader.
  int attempts_ = 0;
  int busy_in_a_row_ = 0;
  int old_routes_ = 0;
  bool has_looked_up_ = false;  // PD was asked for the route since the last attempt.
  bool has_open_attempt_ = false;
  std::string last_failure_ = "no store was asked";
};

}  // namespace nokv::client
