// Sends one command for the beginning of a range: the part that the first region holds when the
// command is sent. The rest of the range is handed on at that moment, so that other calls can work
// on it at the same time.
//
// Thread-safety: none; used only under the client's lock (gate.h). A call keeps itself alive until
// it has ended.
#pragma once

#include "percolator/client/calls/region_call.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace nokv::client {

class RangeCall : public RegionCall {
 public:
  // Starts the call. The more calls the operation has made before, the more routes are loaded if
  // this one's is missing.
  void Start(size_t earlier_calls);

 protected:
  struct Span {
    KeyRange range = {};      // Not empty.
    bool is_reverse = false;  // The range begins at its end.
    uint64_t deadline_nanos = 0;
  };

  RangeCall(Core& core, Span span);

  // Builds the command for range(), without its context. Called for each attempt.
  virtual void BuildForRange(kv::v1::Command* command) = 0;

  // Takes the keys that follow range(), because they are in other regions. Each split can cause
  // another call, with keys that come before those of the earlier calls.
  virtual void TakeRest(KeyRange rest) = 0;

  const KeyRange& range() const { return range_; }

  // Returns the keys of range() that the store has left for another command, if there are any.
  // Internal if `next_key` from its answer means no progress.
  absl::StatusOr<std::optional<KeyRange>> LeftAfter(const std::string& next_key) const;

 private:
  void Build(const meta::v1::Region& region, kv::v1::Command* command) final;
  void Sent() final;

  const std::string& key_in_region() const final { return range_.start; }

  // Cuts `range` at `key`, and returns the part that comes later. Returns nullopt and changes
  // nothing if that part would be empty.
  std::optional<KeyRange> CutAt(const std::string& key, KeyRange& range) const;

  KeyRange range_;
  std::optional<KeyRange> rest_;  // Set between Build() and Sent().
};

}  // namespace nokv::client
