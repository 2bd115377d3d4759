// The handlers of stream commands, and what they share.
//
// Thread-safety: as Call.
#pragma once

#include "gateway/command/command.h"
#include "gateway/command/objects.h"
#include "gateway/types/stream.h"
#include "gateway/types/stream_group.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::command {

// stream_entry_commands.cc
absl::Status XAdd(Call& call);
absl::Status XDel(Call& call);
absl::Status XLen(Call& call);
absl::Status XRange(Call& call);
absl::Status XRevRange(Call& call);
absl::Status XSetId(Call& call);
absl::Status XTrim(Call& call);

// stream_read_commands.cc
absl::Status XRead(Call& call);  // Also XREADGROUP.

// stream_group_commands.cc
absl::Status XAck(Call& call);
absl::Status XGroupCreate(Call& call);
absl::Status XGroupCreateConsumer(Call& call);
absl::Status XGroupDelConsumer(Call& call);
absl::Status XGroupDestroy(Call& call);
absl::Status XGroupSetId(Call& call);
absl::Status XPending(Call& call);

// stream_claim_commands.cc
absl::Status XAutoClaim(Call& call);
absl::Status XClaim(Call& call);

// stream_info_commands.cc
absl::Status XInfoConsumers(Call& call);
absl::Status XInfoGroups(Call& call);
absl::Status XInfoStream(Call& call);

// Returns nothing if the text is not an ID like 5-1 or 5. `missing` is the second number of such an
// ID if the text has only the first.
std::optional<types::StreamId> ParseStreamId(std::string_view text, uint64_t missing = 0);

// Like ParseStreamId(), but replies with an error if the text is not an ID.
std::optional<types::StreamId> ReadStreamId(Call& call, std::string_view text);

// The bounds of an interval. They can be - and +, and a parenthesis before an ID excludes it.
// Returns nothing after an error reply.
std::optional<types::StreamId> ReadIntervalStart(Call& call, std::string_view text);
std::optional<types::StreamId> ReadIntervalEnd(Call& call, std::string_view text);

// Redis prints texts in errors only up to their first zero byte.
inline std::string_view Printed(std::string_view text) { return text.substr(0, text.find('\0')); }

// Returns nothing after replying with WRONGTYPE. If the key is absent, Stream::is_new() is true.
absl::StatusOr<std::optional<types::Stream>> FindStream(Call& call, std::string_view key);

// Writes an entry: its ID, and an array of its fields and values.
void ReplyEntry(resp::Writer& reply, const types::StreamEntry& entry);

void ReplyId(resp::Writer& reply, const types::StreamId& id);

// Finds the consumer, or creates it, and notes that it was active. The caller stores the group.
absl::StatusOr<types::ConsumerState*> UseConsumer(Call& call, std::string_view key,
                                                  types::StreamGroup& group, std::string_view name);

// An array or a map whose size is known only at its end.
class OpenArray {
 public:
  OpenArray(const Call& call, resp::Writer& reply)
      : reply_(reply), bytes_max_(ReplyBytesMax(call)), writer_(&bytes_, reply.protocol()) {}

  OpenArray(const OpenArray&) = delete;
  OpenArray& operator=(const OpenArray&) = delete;

  // Returns the writer for the next element, or for the next key and its value.
  resp::Writer& Next() {
    ++size_;
    return writer_;
  }

  size_t size() const { return size_; }

  // False if the reply is too large. Then stop: Finish() fails.
  bool has_room() const { return bytes_.size() <= bytes_max_; }

  // Both append the collected elements to the reply: as an array, or as a map.
  absl::Status Finish();
  absl::Status FinishMap();

 private:
  absl::Status Append();

  resp::Writer& reply_;
  const size_t bytes_max_;
  std::string bytes_;
  resp::Writer writer_;
  size_t size_ = 0;
};

}  // namespace nokv::command
