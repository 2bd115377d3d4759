// Frames: the units of data on a stream. The header identifies the frame and its sender.
//
//   frame    := version u8 | kind u8 | crc32c u32 | cluster u64 | store u64 | incarnation u64
//               | sequence u64 | metadata_bytes u32 | payload_bytes u32 | metadata | payloads
//
// All integers are little-endian. The checksum covers the version, the kind and everything after
// the checksum. Payloads come after all metadata. So a frame can refer to large payloads that other
// frames share, and send them without a copy.
//
// Invariants: for each incarnation and lane, `sequence` increases by one from frame to frame, even
// across connections. Replies to a hello have sequence 0. `incarnation` increases with each start
// of a store.
//
// Thread-safety: plain value types and pure functions.
#pragma once

#include "engine/base/status.h"
#include "lib/raft/payload.h"
#include "raftstore/transport/envelope.h"

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::transport {

inline constexpr uint8_t kVersion = 2;           // Format version of batches.
inline constexpr uint8_t kHandshakeVersion = 1;  // Of hello, welcome, refusal. Never changes.
inline constexpr size_t kHeaderBytes = 46;
inline constexpr size_t kMetadataBytesMax = 4 << 20;
inline constexpr size_t kFrameBytesMax = 16 << 20;  // The network must accept frames of this size.

enum class FrameKind : uint8_t {
  kHello = 1,    // The caller's first frame.
  kWelcome = 2,  // Accepts a hello: the caller may send.
  kRefusal = 3,  // Refuses a hello, with the reason.
  kBatch = 4,    // Contains messages.
};

struct FrameHeader {
  FrameKind kind = FrameKind::kBatch;
  uint64_t cluster = 0;
  StoreId store = 0;  // The sender.
  uint64_t incarnation = 0;
  uint64_t sequence = 0;

  friend bool operator==(const FrameHeader&, const FrameHeader&) = default;
};

// The bytes of a frame, in order. Other frames may share the slices.
struct Frame {
  std::vector<raft::Payload> slices = {};
  size_t size_bytes = 0;
};

// A received frame in any number of pieces. Valid only during the call that passes it.
using Pieces = std::span<const std::string_view>;

// The part of a frame after the header.
struct FrameBody {
  std::string metadata = {};
  std::vector<raft::Payload> payloads = {};  // In the order of the metadata. None is empty.
};

// Smaller payloads are copied, because a reference would cost more than the copy.
inline constexpr size_t kCopiedBytesMax = 512;

// InvalidArgument if the frame would be larger than allowed.
absl::StatusOr<Frame> EncodeFrame(const FrameHeader& header, const FrameBody& body);

// A decoded frame. `gathered` holds a copy of the metadata if it spans several pieces.
struct ReceivedFrame {
  FrameHeader header = {};
  std::string gathered = {};
  bool is_gathered = false;
  std::string_view whole = {};
  Pieces pieces = {};
  size_t payloads_at = 0;  // Offset of the payloads in the frame.
  size_t payload_bytes = 0;

  std::string_view metadata() const { return is_gathered ? std::string_view(gathered) : whole; }
};

// Unimplemented for an unknown version, DataLoss if the bytes can't be decoded.
absl::StatusOr<ReceivedFrame> DecodeFrame(Pieces pieces);

// Reads the payloads of a frame one by one, each into its own allocation.
//
// Thread-safety: none.
class PayloadReader {
 public:
  explicit PayloadReader(const ReceivedFrame& frame);

  // Returns false if fewer than `bytes` are left. Earlier payloads stay valid.
  bool Take(size_t bytes, raft::Payload* payload);

  size_t remaining() const { return remaining_; }

 private:
  void Skip(size_t bytes);

  Pieces pieces_;
  size_t piece_ = 0;
  size_t offset_ = 0;  // Offset in the current piece.
  size_t remaining_;
};

}  // namespace nokv::transport
