// The state of each other member, and the Raft messages that wait for it.
//
// One call to a member runs at a time. The messages for a member leave with the next call to it, or
// with the response to its next call. A member that has been silent for a moment gets a call
// without messages. So each member knows which others run, and what their clocks show.
//
// Thread-safety: none. Times are those of the monotonic clock.
#pragma once

#include "lib/raft/message.h"
#include "proto/pd_group.pb.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace nokv::pd {

struct Link {
  bool IsHeard(uint64_t now_ms) const;

  std::string address = {};
  uint64_t heard_ms = 0;      // When its last parcel came. Before the first: when the link began.
  bool has_failed = false;    // A call has failed since then.
  bool is_reachable = false;  // Our last call has succeeded. Its own calls don't show that.
  uint64_t returned_ms = 0;   // When a parcel last ended a silence.
  std::optional<uint64_t> failing_since_ms = {};  // All our calls since then have failed.
  // From its last parcel.
  std::optional<int64_t> clock_offset_ms = {};  // Its wall clock minus our monotonic clock.
  raft::Index applied = 0;
  uint64_t write_ms = 0;
  std::optional<meta::v1::ProcessSecurity> security = {};
  std::optional<meta::v1::ScrubStatus> scrub = {};
  std::optional<meta::v1::ProcessHealth> health = {};

  bool is_calling = false;
  uint64_t called_ms = 0;
  std::vector<raft::Message> queue = {};
  uint64_t queue_bytes = 0;
};

class Links {
 public:
  explicit Links(raft::PeerId self) : self_(self) {}

  // Adds links to new members, and drops those to removed ones.
  void Follow(const v1::Roster& roster, uint64_t now_ms);

  // Notes a parcel. Its sender may be newer than the roster. False if there are too many of these.
  bool Hear(const v1::Parcel& parcel, uint64_t now_ms);

  // False if the message was dropped.
  bool Queue(raft::Message message);

  // Returns the members that must be called now. The leader is watched more closely than others.
  std::vector<raft::PeerId> BeginCalls(raft::PeerId leader, uint64_t now_ms);

  // A failure drops the waiting messages.
  void EndCall(raft::PeerId id, bool has_failed);

  // Moves the waiting messages for `parcel.to_id()` into the parcel.
  void Pack(v1::Parcel& parcel);

  // The members that answer, and this one.
  std::set<raft::PeerId> Running(uint64_t now_ms) const;

  // True if the calls to the member have failed for some seconds. Its own calls may still arrive.
  bool IsUnreachable(raft::PeerId id, uint64_t now_ms) const;

  // True if a member is unreachable, or says that this one is.
  bool HasBrokenLink(uint64_t now_ms) const;

  // True just after a silence of the member. Reports about its links may then be outdated.
  bool HasJustReturned(raft::PeerId id, uint64_t now_ms) const;

  // The median of the voters' clocks, as an offset to the monotonic clock. If some are unknown, or
  // their number is even, several could be the median. Then it takes the one that is nearest to
  // `last_ms`, or else the earliest. Without the clocks of a majority it returns `last_ms`.
  std::optional<int64_t> MedianClock(const v1::Roster& roster, int64_t own_ms,
                                     std::optional<int64_t> last_ms, uint64_t now_ms) const;

  // Null if there is none.
  const Link* Find(raft::PeerId id) const;

 private:
  const raft::PeerId self_;
  std::map<raft::PeerId, Link> links_;
};

}  // namespace nokv::pd
