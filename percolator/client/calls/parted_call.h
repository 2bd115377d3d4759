// Splits an operation on many sorted keys into commands. Each command is for one region and has a
// limited size. Several commands are sent at a time.
//
// A region can split or merge at any time. A command contains the keys that the region holds when
// the command is sent. The remaining keys go into new commands at once. But after an attempt to
// write that got no reply, they wait for the answer, which tells whether that attempt wrote them.
//
// Thread-safety: none; used only under the client's lock (gate.h). A call keeps itself alive until
// it has ended.
#pragma once

#include "percolator/client/calls/region_call.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>

namespace nokv::client {

class PartedCall : public std::enable_shared_from_this<PartedCall> {
 public:
  class Part;

  virtual ~PartedCall() = default;

  PartedCall(const PartedCall&) = delete;
  PartedCall& operator=(const PartedCall&) = delete;

 protected:
  struct Bounds {
    size_t keys = 0;
    uint64_t deadline_nanos = 0;
    // Commands in flight. A command that a border has cut short counts only as a fraction, so that
    // keys in many small regions don't take longer than the same keys in one.
    size_t parts_max = 16;
  };

  PartedCall(Core& core, const Bounds& bounds) : core_(core), bounds_(bounds) {}

  // Starts the call. Use it once.
  void Start() { Add(0, bounds_.keys); }

  // Queues keys [begin, end) to be sent. Also used to send keys again after a failure.
  void Add(size_t begin, size_t end);

  // Stops sending commands. The derived class gets no more answers or failures, only Ended().
  void Stop();

  virtual std::string_view KeyAt(size_t i) const = 0;

  // Returns the end of a command that starts with key `begin`, so that the command does not get too
  // large. The result is above `begin` and at most `end`.
  virtual size_t CommandEnd(size_t begin, size_t end) const = 0;

  // A CommandEnd() for commands that contain only keys: at most `keys_max` of them with about 1
  // MiB.
  size_t EndOfKeys(size_t begin, size_t end, size_t keys_max) const;

  // Builds the command for the keys [begin, end), which are all in one region. Does not set the
  // command's context.
  virtual void Build(size_t begin, size_t end, kv::v1::Command* command) = 0;

  // Same as RegionCall::write_deadline().
  virtual WriteDeadline* write_deadline() { return nullptr; }

  // Handles the answer. Must then call exactly one of Done(), TryAgain() and GiveUp() of the part,
  // immediately or later.
  virtual void Accept(const std::shared_ptr<Part>& part, const Answer& answer) = 0;

  // Called when the part has failed. It may have an open attempt: see RegionCall::GiveUp().
  virtual void Fail(const Part& part, const absl::Status& status) = 0;

  // Called once, when all parts have ended.
  virtual void Ended() = 0;

  virtual std::string Describe() const = 0;

  uint64_t deadline_nanos() const { return bounds_.deadline_nanos; }

  Core& core_;

 private:
  struct Range {
    size_t begin;
    size_t end;
  };

  size_t EndIn(const meta::v1::Region& region, size_t begin, size_t end) const;
  void Leave(const Range& rest, size_t shares);
  void Pump();
  void StartPart();
  void LoadRoutesAhead(const Range& keys);

  const Bounds bounds_;
  std::deque<Range> waiting_;
  size_t shares_ = 0;      // Of the parts in flight.
  size_t keys_ahead_ = 0;  // For so many keys, the next missing route also loads the routes.
  bool is_pumping_ = false;
  bool is_stopped_ = false;
  bool has_ended_ = false;
};

// Keys [begin, end) sent to one region.
class PartedCall::Part final : public RegionCall {
 public:
  Part(std::shared_ptr<PartedCall> whole, const Range& range, size_t shares);

  size_t begin() const { return range_.begin; }

  size_t end() const { return sent_end_; }

  // Ends the part. Queues the keys that were not sent, because another region holds them.
  void Done() { whole_->Leave({sent_end_, range_.end}, shares_); }

  using RegionCall::GiveUp;
  using RegionCall::has_open_attempt;
  using RegionCall::TryAgain;

 private:
  friend class PartedCall;

  void Build(const meta::v1::Region& region, kv::v1::Command* command) override;
  void Sent() override;
  std::optional<Wait> Accept(const Answer& answer) override;
  void Fail(const absl::Status& status) override;

  WriteDeadline* write_deadline() override { return whole_->write_deadline(); }

  bool settles_open_attempts() const override { return true; }

  bool is_wanted() const override { return !whole_->is_stopped_; }

  std::string Describe() const override { return whole_->Describe(); }

  const std::shared_ptr<PartedCall> whole_;
  Range range_;
  size_t sent_end_;
  size_t shares_;
};

}  // namespace nokv::client
