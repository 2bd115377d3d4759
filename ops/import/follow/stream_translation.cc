// Translates the stream commands of Redis 8.2 and later, which can consider consumer groups.
#include "gateway/command/streams/stream_commands.h"
#include "gateway/resp/integer.h"
#include "gateway/text/words.h"
#include "ops/import/follow/translation.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

namespace nokv::backup {
namespace {

using command::IsWord;
using types::Stream;
using types::StreamGroup;
using types::StreamId;

constexpr std::string_view kProducerIds = "the IDs that a stream remembers for XADD IDMP";
constexpr std::string_view kInexactTrim =
    "the exact result of a trim with ACKED or DELREF; the stream is kept";

// The effect of an entry's removal on the groups.
enum class References : uint8_t {
  kKeep,   // It stays pending, as in Redis 7.0.
  kDrop,   // It is no longer pending.
  kAvoid,  // It is removed only if all groups have acknowledged it.
};

std::optional<References> ReferencesOf(std::string_view word) {
  if (IsWord(word, "keepref")) return References::kKeep;
  if (IsWord(word, "delref")) return References::kDrop;
  if (IsWord(word, "acked")) return References::kAvoid;
  return std::nullopt;
}

absl::StatusOr<Stream> OpenStream(CommandRunner& runner, std::string_view key) {
  ASSIGN_OR_RETURN(const backend::Object* const object,
                   runner.Find(key, backend::ObjectType::kStream));
  return Stream::Open(runner.keyspace(), runner.database(), key, object);
}

absl::StatusOr<std::vector<StreamGroup>> GroupsOf(Stream& stream) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, types::GroupNames(stream));
  std::vector<StreamGroup> groups;
  for (const std::string& name : names) {
    ASSIGN_OR_RETURN(std::optional<StreamGroup> group, StreamGroup::Find(stream, name));
    if (group) groups.push_back(*std::move(group));
  }
  return groups;
}

// True if a group has not got or not acknowledged the entry.
absl::StatusOr<bool> IsReferenced(std::span<StreamGroup> groups, const StreamId& id) {
  for (StreamGroup& group : groups) {
    if (id > group.state().last_id) return true;
    ASSIGN_OR_RETURN(const std::optional<types::PendingEntry> pending, group.FindPending(id));
    if (pending) return true;
  }
  return false;
}

// Runs the command that begins with `words`, and ends with the IDs.
absl::Status RunWithIds(CommandRunner& runner, std::vector<std::string_view> words,
                        std::span<const StreamId> ids) {
  if (ids.empty()) return absl::OkStatus();
  std::vector<std::string> texts;
  for (const StreamId& id : ids) texts.push_back(fmt::format("{}-{}", id.ms, id.number));
  words.insert(words.end(), texts.begin(), texts.end());
  return runner.Run(words);
}

absl::Status AcknowledgeInAll(CommandRunner& runner, std::string_view key,
                              std::span<const StreamId> ids) {
  ASSIGN_OR_RETURN(Stream stream, OpenStream(runner, key));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, types::GroupNames(stream));
  for (const std::string& name : names) {
    RETURN_IF_ERROR(RunWithIds(runner, {"xack", key, runner.keyspace().Keep(name)}, ids));
  }
  return absl::OkStatus();
}

struct EntryRemoval {
  References references = References::kKeep;
  std::vector<StreamId> ids = {};
};

// options = [KEEPREF | DELREF | ACKED] IDS count id..., in any order
absl::StatusOr<EntryRemoval> ReadEntryRemoval(Words options) {
  EntryRemoval removal;
  for (size_t i = 0; i < options.size(); ++i) {
    if (IsWord(options[i], "ids")) {
      ++i;
    } else if (const std::optional<References> references = ReferencesOf(options[i])) {
      removal.references = *references;
    } else if (const std::optional<StreamId> id = command::ParseStreamId(options[i])) {
      removal.ids.push_back(*id);
    } else {
      return SyntaxFailure();
    }
  }
  return removal;
}

absl::Status RemoveEntries(CommandRunner& runner, std::string_view key,
                           const EntryRemoval& removal) {
  if (removal.references == References::kDrop) {
    RETURN_IF_ERROR(AcknowledgeInAll(runner, key, removal.ids));
  }
  if (removal.references != References::kAvoid) {
    return RunWithIds(runner, {"xdel", key}, removal.ids);
  }
  ASSIGN_OR_RETURN(Stream stream, OpenStream(runner, key));
  ASSIGN_OR_RETURN(std::vector<StreamGroup> groups, GroupsOf(stream));
  std::vector<StreamId> unreferenced;
  for (const StreamId& id : removal.ids) {
    ASSIGN_OR_RETURN(const bool is_referenced, IsReferenced(groups, id));
    if (!is_referenced) unreferenced.push_back(id);
  }
  return RunWithIds(runner, {"xdel", key}, unreferenced);
}

// Returns the first `count` entries of the range that no group of `groups` refers to.
absl::StatusOr<std::vector<StreamId>> FindTrimmed(Stream& stream, std::span<StreamGroup> groups,
                                                  types::EntryRange range) {
  constexpr uint64_t kPageEntries = 256;
  const uint64_t count = range.count;
  for (const StreamGroup& group : groups) range.end = std::min(range.end, group.state().last_id);
  std::vector<StreamId> trimmed;
  while (trimmed.size() < count && range.start <= range.end) {
    range.count = std::min(kPageEntries, count - trimmed.size());
    std::vector<StreamId> page;
    RETURN_IF_ERROR(stream.Visit(range, [&](const types::StreamEntry& entry) {
      page.push_back(entry.id);
      return true;
    }));
    for (const StreamId& id : page) {
      ASSIGN_OR_RETURN(const bool is_referenced, IsReferenced(groups, id));
      if (!is_referenced) trimmed.push_back(id);
    }
    if (page.size() < range.count || page.back() == types::kLastStreamId) break;
    range.start = *types::After(page.back());
  }
  return trimmed;
}

// Redis ends a trim with MAXLEN and ACKED at the end of one of its nodes, which we don't know. So
// the result is certain only if no entry stays before a removed one.
absl::Status CheckTrimByLength(CommandRunner& runner, Stream& stream,
                               std::span<const StreamId> trimmed) {
  ASSIGN_OR_RETURN(const std::vector<StreamId> first,
                   FindTrimmed(stream, {}, {.count = trimmed.size()}));
  if (first.back() != trimmed.back()) runner.NoteDifference(kInexactTrim);
  return absl::OkStatus();
}

// Redis sends "MINID ~" as "MINID =" with the first ID of its first node. With ACKED or DELREF it
// may have removed later entries too, and its own replicas keep them.
absl::Status CheckTrimById(CommandRunner& runner, std::string_view key, References references) {
  ASSIGN_OR_RETURN(Stream stream, OpenStream(runner, key));
  std::vector<StreamGroup> groups;
  if (references == References::kAvoid) {
    ASSIGN_OR_RETURN(groups, GroupsOf(stream));
  }
  ASSIGN_OR_RETURN(const std::vector<StreamId> removable,
                   FindTrimmed(stream, groups, {.count = 1}));
  if (!removable.empty()) runner.NoteDifference(kInexactTrim);
  return absl::OkStatus();
}

// rule = (MAXLEN | MINID) threshold
absl::Status TrimWithGroups(CommandRunner& runner, std::string_view key, Words rule,
                            References references) {
  ASSIGN_OR_RETURN(Stream stream, OpenStream(runner, key));
  types::EntryRange range;
  if (IsWord(rule[0], "maxlen")) {
    const int64_t size_max = resp::ParseInteger(rule[1]).value_or(-1);
    if (size_max < 0) return SyntaxFailure();
    const uint64_t size = stream.state().size;
    range.count = size - std::min(size, static_cast<uint64_t>(size_max));
  } else {
    const std::optional<StreamId> start = command::ParseStreamId(rule[1]);
    if (!start) return SyntaxFailure();
    range.end = types::Before(*start).value_or(StreamId());
  }
  if (references == References::kDrop) {
    ASSIGN_OR_RETURN(const std::vector<StreamId> ids, FindTrimmed(stream, {}, range));
    RETURN_IF_ERROR(AcknowledgeInAll(runner, key, ids));
    return runner.Run({"xtrim", key, rule[0], rule[1]});
  }
  ASSIGN_OR_RETURN(std::vector<StreamGroup> groups, GroupsOf(stream));
  ASSIGN_OR_RETURN(const std::vector<StreamId> ids, FindTrimmed(stream, groups, range));
  if (ids.empty()) return absl::OkStatus();
  if (IsWord(rule[0], "maxlen")) RETURN_IF_ERROR(CheckTrimByLength(runner, stream, ids));
  const StreamId max_deleted_id = stream.state().max_deleted_id;  // Trimming doesn't change it.
  RETURN_IF_ERROR(stream.Remove(ids).status());
  stream.mutable_state().max_deleted_id = max_deleted_id;
  return stream.Store();
}

struct Release {
  std::vector<StreamId> ids = {};
  std::optional<uint64_t> count = {};
  bool is_forced = false;
};

absl::StatusOr<Release> ReadRelease(Words options) {
  Release release;
  for (size_t i = 0; i < options.size(); ++i) {
    if (IsWord(options[i], "ids")) {
      ++i;
    } else if (IsWord(options[i], "force")) {
      release.is_forced = true;
    } else if (IsWord(options[i], "retrycount") && i + 1 < options.size()) {
      release.count = static_cast<uint64_t>(resp::ParseInteger(options[++i]).value_or(0));
    } else if (const std::optional<StreamId> id = command::ParseStreamId(options[i])) {
      release.ids.push_back(*id);
    } else {
      return SyntaxFailure();
    }
  }
  return release;
}

// Redis 7.0 sends only XCLAIM for a read of new entries, and so not the number of entries read.
absl::Status CountDelivery(CommandRunner& runner, Words claim) {
  const std::optional<StreamId> id = command::ParseStreamId(claim[5]);
  if (!id || !IsWord(claim[claim.size() - 2], "lastid") || claim.back() != claim[5]) {
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(Stream stream, OpenStream(runner, claim[1]));
  ASSIGN_OR_RETURN(const std::optional<StreamGroup> group, StreamGroup::Find(stream, claim[2]));
  if (!group || *id <= group->state().last_id) return absl::OkStatus();
  std::optional<uint64_t> read = group->state().entries_read;
  read = read && !types::HasGaps(stream.state(), *id) ? *read + 1
                                                      : types::CountAdded(stream.state(), *id);
  const std::string count = read ? std::to_string(*read) : "-1";
  return runner.Run({"xgroup", "setid", claim[1], claim[2], claim[5], "entriesread", count});
}

}  // namespace

// XDELEX key options
absl::Status TranslateXDelEx(CommandRunner& runner, Words words) {
  ASSIGN_OR_RETURN(const EntryRemoval removal, ReadEntryRemoval(words.subspan(2)));
  return RemoveEntries(runner, words[1], removal);
}

// XACKDEL key group options. It ignores entries that are not pending in the group.
absl::Status TranslateXAckDel(CommandRunner& runner, Words words) {
  ASSIGN_OR_RETURN(const EntryRemoval asked, ReadEntryRemoval(words.subspan(3)));
  ASSIGN_OR_RETURN(Stream stream, OpenStream(runner, words[1]));
  ASSIGN_OR_RETURN(std::optional<StreamGroup> group, StreamGroup::Find(stream, words[2]));
  if (!group) return absl::OkStatus();
  EntryRemoval removal{.references = asked.references};
  for (const StreamId& id : asked.ids) {
    ASSIGN_OR_RETURN(const std::optional<types::PendingEntry> pending, group->FindPending(id));
    if (pending) removal.ids.push_back(id);
  }
  RETURN_IF_ERROR(RunWithIds(runner, {"xack", words[1], words[2]}, removal.ids));
  return RemoveEntries(runner, words[1], removal);
}

absl::Status TranslateXIdmpRecord(CommandRunner& runner, Words) {
  runner.NoteDifference(kProducerIds);
  return absl::OkStatus();
}

// XNACK key group (SILENT | FAIL | FATAL) IDS count id... [RETRYCOUNT count] [FORCE]
// As in an imported file, the released entries go to a consumer with an empty name.
absl::Status TranslateXNack(CommandRunner& runner, Words words) {
  ASSIGN_OR_RETURN(const Release release, ReadRelease(words.subspan(4)));
  ASSIGN_OR_RETURN(Stream stream, OpenStream(runner, words[1]));
  ASSIGN_OR_RETURN(std::optional<StreamGroup> group, StreamGroup::Find(stream, words[2]));
  if (!group) return InvalidArgumentError("NOGROUP No such key or consumer group");
  ASSIGN_OR_RETURN(const std::vector<bool> exists, stream.Contains(release.ids));
  ASSIGN_OR_RETURN(const types::ConsumerState* const nobody, group->FindConsumer(""));
  if (nobody == nullptr) group->AddConsumer("", runner.real_time_ms());
  for (size_t i = 0; i < release.ids.size(); ++i) {
    ASSIGN_OR_RETURN(const auto before, group->FindPending(release.ids[i]));
    if (!before && !(release.is_forced && exists[i])) continue;
    uint64_t deliveries = before ? before->deliveries : 0;
    if (IsWord(words[3], "silent") && deliveries > 0) --deliveries;
    if (IsWord(words[3], "fatal")) deliveries = INT64_MAX;
    RETURN_IF_ERROR(group->Assign(
        before,
        {.id = release.ids[i], .consumer = "", .deliveries = release.count.value_or(deliveries)}));
  }
  RETURN_IF_ERROR(group->Store());
  return stream.Store();
}

// XADD key options id (field value)...
// XTRIM key options
// The master has made an approximate trim exact, so its LIMIT no longer counts.
absl::Status TranslateXAddOrXTrim(CommandRunner& runner, Words words) {
  std::vector<std::string_view> rule;
  References references = References::kKeep;
  bool may_be_rewritten = false;
  bool has_producer = false;
  size_t i = 2;
  for (; i < words.size(); ++i) {
    const size_t left = words.size() - 1 - i;
    if (const std::optional<References> named = ReferencesOf(words[i])) {
      references = *named;
    } else if (left >= 1 && (IsWord(words[i], "maxlen") || IsWord(words[i], "minid"))) {
      const size_t step = left >= 2 && (words[i + 1] == "=" || words[i + 1] == "~") ? 2 : 1;
      rule = {words[i], words[i + step]};
      may_be_rewritten = step == 2;
      i += step;
    } else if (left >= 1 && IsWord(words[i], "limit")) {
      ++i;
    } else if (left >= 2 && (IsWord(words[i], "idmp") || IsWord(words[i], "idmpauto"))) {
      has_producer = true;
      i += IsWord(words[i], "idmp") ? 2U : 1U;
    } else if (!IsWord(words[i], "nomkstream")) {
      break;
    }
  }
  // The master has replaced the * by an ID, unless IDMP has found a duplicate and added nothing.
  if (i < words.size() && words[i] == "*") return absl::OkStatus();
  if (has_producer) runner.NoteDifference(kProducerIds);
  std::vector<std::string_view> plain = {words[0], words[1]};
  const bool is_plain = references == References::kKeep || rule.empty();
  if (is_plain) plain.insert(plain.end(), rule.begin(), rule.end());
  const Words rest = words.subspan(i);
  plain.insert(plain.end(), rest.begin(), rest.end());
  if (is_plain || plain.size() > 2) RETURN_IF_ERROR(runner.Run(plain));
  if (is_plain) return absl::OkStatus();
  RETURN_IF_ERROR(TrimWithGroups(runner, words[1], rule, references));
  if (!may_be_rewritten || !IsWord(rule[0], "minid")) return absl::OkStatus();
  return CheckTrimById(runner, words[1], references);
}

// XCLAIM key group consumer 0 id TIME time RETRYCOUNT count FORCE JUSTID LASTID id
absl::Status TranslateXClaim(CommandRunner& runner, Words words) {
  RETURN_IF_ERROR(CountDelivery(runner, words));
  const bool has_time = words.size() > 7 && IsWord(words[6], "time");
  const int64_t time_ms = has_time ? resp::ParseInteger(words[7]).value_or(0) : 0;
  // The command would replace a time in its future. The source's clock may be ahead of ours.
  return runner.Run(words, std::max(runner.real_time_ms(), static_cast<uint64_t>(time_ms)));
}

}  // namespace nokv::backup
