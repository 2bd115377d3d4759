// XCLAIM and XAUTOCLAIM, which give pending entries to another consumer.
#include "gateway/command/arguments.h"
#include "gateway/command/streams/stream_commands.h"

#include <algorithm>

namespace nokv::command {
namespace {

using types::PendingEntry;
using types::Stream;
using types::StreamEntry;
using types::StreamGroup;
using types::StreamId;

struct ClaimRequest {
  std::vector<StreamId> ids;
  int64_t idle_ms = 0;  // Entries that have been idle for a shorter time are skipped.
  std::optional<int64_t> delivered_ms = {};
  std::optional<int64_t> deliveries = {};
  StreamId last_id;
  bool is_forced = false;  // Also claims entries that are not pending.
  bool wants_ids = false;  // Replies only with the IDs.
};

// Reads an option of XCLAIM with a value. Returns false after an error reply.
bool ReadClaimValue(Call& call, std::string_view option, std::string_view value,
                    ClaimRequest* request) {
  const auto now_ms = static_cast<int64_t>(call.keyspace.now_ms());
  if (IsWord(option, "lastid")) {
    const std::optional<StreamId> id = ReadStreamId(call, value);
    if (id) request->last_id = *id;
    return id.has_value();
  }
  const std::string error =
      fmt::format("ERR Invalid {} option argument for XCLAIM", Uppered(option));
  const std::optional<int64_t> number = ReadInteger(call, value, error);
  if (!number) return false;
  if (IsWord(option, "retrycount")) {
    request->deliveries = *number >= 0 ? number : std::nullopt;
  } else {
    const bool is_idle = IsWord(option, "idle");
    int64_t delivered_ms = *number;
    if (is_idle && __builtin_sub_overflow(now_ms, *number, &delivered_ms)) delivered_ms = now_ms;
    request->delivered_ms = delivered_ms < 0 || delivered_ms > now_ms ? now_ms : delivered_ms;
  }
  return true;
}

// Returns nothing after an error reply.
std::optional<ClaimRequest> ReadClaimRequest(Call& call) {
  const auto& words = call.arguments;
  ClaimRequest request;
  const std::optional<int64_t> idle_ms =
      ReadInteger(call, words[4], "ERR Invalid min-idle-time argument for XCLAIM");
  if (!idle_ms) return std::nullopt;
  request.idle_ms = std::max<int64_t>(*idle_ms, 0);
  size_t i = 5;
  for (; i < words.size(); ++i) {
    const std::optional<StreamId> id = ParseStreamId(words[i]);
    if (!id) break;
    request.ids.push_back(*id);
  }
  for (; i < words.size(); ++i) {
    const std::string_view option = words[i];
    const bool has_value =
        i + 1 < words.size() && (IsWord(option, "idle") || IsWord(option, "time") ||
                                 IsWord(option, "retrycount") || IsWord(option, "lastid"));
    if (IsWord(option, "force")) {
      request.is_forced = true;
    } else if (IsWord(option, "justid")) {
      request.wants_ids = true;
    } else if (has_value) {
      if (!ReadClaimValue(call, option, words[++i], &request)) return std::nullopt;
    } else {
      call.reply.Error(fmt::format("ERR Unrecognized XCLAIM option '{}'", Printed(option)));
      return std::nullopt;
    }
  }
  return request;
}

// The entries with these IDs. Their words are empty if they don't exist. Without `wants_words`, the
// others have one word, which is empty.
absl::StatusOr<std::vector<StreamEntry>> ReadEntries(Stream& stream, std::span<const StreamId> ids,
                                                     bool wants_words) {
  if (wants_words) return stream.Read(ids);
  ASSIGN_OR_RETURN(const std::vector<bool> contains, stream.Contains(ids));
  std::vector<StreamEntry> entries(ids.size());
  for (size_t i = 0; i < ids.size(); ++i) {
    entries[i].id = ids[i];
    if (contains[i]) entries[i].words.emplace_back();
  }
  return entries;
}

// A claim of entries by a consumer, and the reply with them.
class Claim {
 public:
  Claim(Call& call, Stream& stream, StreamGroup& group, const ClaimRequest& request)
      : call_(call), stream_(stream), group_(group), request_(request), answer_(call, call.reply) {}

  uint64_t now_ms() const { return call_.keyspace.now_ms(); }

  bool is_idle(const PendingEntry& entry) const {
    const auto idle_ms = static_cast<int64_t>(now_ms() - entry.delivered_ms);
    return request_.idle_ms == 0 || idle_ms >= request_.idle_ms;
  }

  bool has_room() const { return answer_.has_room(); }

  // `before` is empty if the entry is not pending.
  absl::Status Take(const StreamEntry& entry, const std::optional<PendingEntry>& before) {
    const std::string_view name = call_.arguments[3];
    RETURN_IF_ERROR(UseConsumer(call_, call_.arguments[1], group_, name).status());
    PendingEntry after{.id = entry.id, .consumer = std::string(name)};
    after.delivered_ms =
        request_.delivered_ms ? static_cast<uint64_t>(*request_.delivered_ms) : now_ms();
    after.deliveries = before ? before->deliveries : 1;
    if (request_.deliveries) {
      after.deliveries = static_cast<uint64_t>(*request_.deliveries);
    } else if (!request_.wants_ids) {
      ++after.deliveries;
    }
    RETURN_IF_ERROR(group_.Assign(before, std::move(after)));
    if (request_.wants_ids) {
      ReplyId(answer_.Next(), entry.id);
    } else {
      ReplyEntry(answer_.Next(), entry);
    }
    has_changed_ = true;
    return absl::OkStatus();
  }

  // Ends the pending state of an entry that was deleted from the stream.
  absl::Status Drop(const PendingEntry& entry) {
    has_changed_ = true;
    return group_.Release(entry);
  }

  void NoteChange() { has_changed_ = true; }

  // Writes the array of the claimed entries, and stores the changes.
  absl::Status Finish() {
    RETURN_IF_ERROR(answer_.Finish());
    if (!has_changed_) return absl::OkStatus();
    RETURN_IF_ERROR(group_.Store());
    return stream_.StoreQuietly();
  }

 private:
  Call& call_;
  Stream& stream_;
  StreamGroup& group_;
  const ClaimRequest& request_;
  OpenArray answer_;
  bool has_changed_ = false;
};

void AnswerNoGroup(Call& call) {
  call.reply.Error(fmt::format("NOGROUP No such key '{}' or consumer group '{}'",
                               Printed(call.arguments[1]), Printed(call.arguments[2])));
}

}  // namespace

absl::Status XClaim(Call& call) {
  ASSIGN_OR_RETURN(std::optional<Stream> stream, FindStream(call, call.arguments[1]));
  if (!stream) return absl::OkStatus();
  ASSIGN_OR_RETURN(std::optional<StreamGroup> group, StreamGroup::Find(*stream, call.arguments[2]));
  if (!group) {
    AnswerNoGroup(call);
    return absl::OkStatus();
  }
  const std::optional<ClaimRequest> request = ReadClaimRequest(call);
  if (!request || !CheckMemberFits(call, call.arguments[3])) return absl::OkStatus();
  Claim claim(call, *stream, *group, *request);
  if (request->last_id > group->state().last_id) {
    group->mutable_state().last_id = request->last_id;
    claim.NoteChange();
  }
  RETURN_IF_ERROR(group->LoadPending(request->ids));
  ASSIGN_OR_RETURN(const std::vector<StreamEntry> entries,
                   ReadEntries(*stream, request->ids, !request->wants_ids));
  for (const StreamEntry& entry : entries) {
    ASSIGN_OR_RETURN(const std::optional<PendingEntry> before, group->FindPending(entry.id));
    if (entry.words.empty()) {
      if (before) RETURN_IF_ERROR(claim.Drop(*before));
      continue;
    }
    const bool is_taken = before ? claim.is_idle(*before) : request->is_forced;
    if (is_taken && claim.has_room()) RETURN_IF_ERROR(claim.Take(entry, before));
  }
  return claim.Finish();
}

namespace {

struct AutoClaimRequest {
  ClaimRequest claim;
  StreamId start;
  uint64_t count = 100;
};

// Returns nothing after an error reply.
std::optional<AutoClaimRequest> ReadAutoClaimRequest(Call& call) {
  const auto& words = call.arguments;
  AutoClaimRequest request;
  const std::optional<int64_t> idle_ms =
      ReadInteger(call, words[4], "ERR Invalid min-idle-time argument for XAUTOCLAIM");
  if (!idle_ms) return std::nullopt;
  request.claim.idle_ms = std::max<int64_t>(*idle_ms, 0);
  const std::optional<StreamId> start = ReadIntervalStart(call, words[5]);
  if (!start) return std::nullopt;
  request.start = *start;
  for (size_t i = 6; i < words.size(); ++i) {
    if (IsWord(words[i], "justid")) {
      request.claim.wants_ids = true;
    } else if (IsWord(words[i], "count") && i + 1 < words.size()) {
      constexpr std::string_view kNoCount = "ERR COUNT must be > 0";
      constexpr int64_t kCountMax = INT64_MAX / 16;
      const std::optional<int64_t> count =
          ReadCount(call, words[++i], {.least = 1, .error = kNoCount});
      if (!count) return std::nullopt;
      if (*count > kCountMax) {
        call.reply.Error(kNoCount);
        return std::nullopt;
      }
      request.count = static_cast<uint64_t>(*count);
    } else {
      call.reply.Error(kSyntaxError);
      return std::nullopt;
    }
  }
  return request;
}

// Looks through pending entries from `start` on, and claims those that are idle. Returns the ID of
// the next entry, or 0-0 after the last one.
absl::StatusOr<StreamId> ClaimIdle(const AutoClaimRequest& request, Stream& stream,
                                   StreamGroup& group, Claim& claim,
                                   std::vector<StreamId>* deleted) {
  constexpr uint64_t kAttemptsPerEntry = 10;
  constexpr uint64_t kEntriesPerStep = 1000;
  uint64_t attempts = request.count * kAttemptsPerEntry;
  uint64_t left = request.count;
  StreamId start = request.start;
  while (true) {
    // One more than may be claimed, because the reply has the ID of the next one.
    const uint64_t step = std::min({attempts, left, kEntriesPerStep});
    ASSIGN_OR_RETURN(const std::vector<PendingEntry> pending,
                     group.ReadPending({.start = start, .count = step + 1}));
    std::vector<StreamId> ids;
    for (const PendingEntry& entry : pending) ids.push_back(entry.id);
    if (ids.size() > step) ids.pop_back();
    RETURN_IF_ERROR(group.LoadPending(ids));
    ASSIGN_OR_RETURN(const std::vector<StreamEntry> entries,
                     ReadEntries(stream, ids, !request.claim.wants_ids));
    for (size_t i = 0; i < entries.size(); ++i, --attempts) {
      if (entries[i].words.empty()) {
        RETURN_IF_ERROR(claim.Drop(pending[i]));
        deleted->push_back(ids[i]);
        --left;
      } else if (claim.is_idle(pending[i])) {
        RETURN_IF_ERROR(claim.Take(entries[i], pending[i]));
        --left;
      }
    }
    if (pending.size() <= step) return StreamId();
    start = pending.back().id;
    if (attempts == 0 || left == 0 || !claim.has_room()) return start;
  }
}

}  // namespace

absl::Status XAutoClaim(Call& call) {
  const std::optional<AutoClaimRequest> request = ReadAutoClaimRequest(call);
  if (!request) return absl::OkStatus();
  ASSIGN_OR_RETURN(std::optional<Stream> stream, FindStream(call, call.arguments[1]));
  if (!stream) return absl::OkStatus();
  ASSIGN_OR_RETURN(std::optional<StreamGroup> group, StreamGroup::Find(*stream, call.arguments[2]));
  if (!group) {
    AnswerNoGroup(call);
    return absl::OkStatus();
  }
  if (!CheckMemberFits(call, call.arguments[3])) return absl::OkStatus();
  std::vector<StreamId> deleted;
  Claim claim(call, *stream, *group, request->claim);
  ASSIGN_OR_RETURN(const StreamId next, ClaimIdle(*request, *stream, *group, claim, &deleted));
  call.reply.Array(3);
  ReplyId(call.reply, next);
  RETURN_IF_ERROR(claim.Finish());
  call.reply.Array(deleted.size());
  for (const StreamId& id : deleted) ReplyId(call.reply, id);
  return absl::OkStatus();
}

}  // namespace nokv::command
