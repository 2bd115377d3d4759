// Encodes and decodes the Raft messages of one frame. The metadata of all messages comes first. The
// payloads of their entries and snapshots follow in the same order.
//
//   metadata := count varint | message*
//   message  := type u8 | flags u8 | region_hash u64 | [restore u64] | region | conf_version
//               | version | from | to | term | log_index | log_term | commit | hint | hint_term
//               | round | sent_tick
//               | entries varint | (kind u8 | term varint | size varint)* | [snapshot]
//   snapshot := index | term | highest_id | size | auto_leave u8 | peers x 4
//   peers    := count varint | id varint*          (voters, outgoing, learners, next learners)
//   flags    := 1 reject | 2 force | 4 a snapshot follows | 16 x (signal mod 4)
//               | 64 a restore follows | 128 the signal is 4 or 5
//
// Fields without a type are varints. `size` is the size of a payload. Entries have no index field:
// the first one has the index `log_index` + 1, and there are no gaps.
// Only a signal may have 0 for its region or its peers.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"
#include "raftstore/transport/envelope.h"
#include "raftstore/transport/frame.h"

#include <cstdint>
#include <span>
#include <vector>

namespace nokv::transport {

inline constexpr size_t kBatchMessagesMax = 256;
inline constexpr size_t kBatchEntriesMax = 1 << 16;
inline constexpr uint64_t kBatchBytesMax = 1 << 20;  // A single message may be larger.

// Returns InvalidArgument if the message can't be encoded, or if every store would refuse it. For
// example, it has too many entries or bytes, or gaps between its entries. All other messages can be
// encoded, in any batch within the limits above.
absl::Status CheckSendable(const Envelope& envelope);

FrameBody EncodeBatch(std::span<const Envelope> envelopes);

// Returns DataLoss for malformed bytes, with the number of the message and the problem. Does not
// check whether a correct peer would send such a message.
absl::StatusOr<std::vector<Envelope>> DecodeBatch(const ReceivedFrame& frame);

}  // namespace nokv::transport
