// Commands for many fields of a hash: HGETALL, HKEYS, HVALS, HSCAN, HRANDFIELD.
#include "gateway/command/elements.h"
#include "gateway/command/hashes/hash_commands.h"
#include "gateway/command/scan_options.h"

namespace nokv::command {
namespace {

using types::Hash;

enum class Parts { kNames, kValues, kBoth };

absl::Status AnswerAll(Call& call, Parts parts) {
  ASSIGN_OR_RETURN(const std::optional<Hash> hash, FindHash(call, call.arguments[1]));
  if (!hash) return absl::OkStatus();
  ASSIGN_OR_RETURN(const uint64_t count, hash->Count());
  const ReplyLimit limit(call);
  parts == Parts::kBoth ? call.reply.Map(count) : call.reply.Array(count);
  uint64_t fields = 0;
  const auto answer = [&](std::string_view name, std::string_view value) {
    if (parts != Parts::kValues) call.reply.Bulk(name);
    if (parts != Parts::kNames) call.reply.Bulk(value);
    ++fields;
    return !limit.is_exceeded();
  };
  RETURN_IF_ERROR(hash->VisitAll(answer));
  RETURN_IF_ERROR(limit.status());
  if (fields == count) return absl::OkStatus();
  return DataLossError("a hash has {} fields, but {} in its header", fields, count);
}

// Calls `use` with an ElementSource for the fields of the hash.
template <typename Use>
absl::Status WithFields(const Hash& hash, Use&& use) {
  const auto visit_all = [&](ElementSource::Visitor visit) { return hash.VisitAll(visit); };
  ASSIGN_OR_RETURN(const uint64_t count, hash.Count());
  return use(ElementSource{.size = count,
                           .object = hash.object(),
                           .visit_all = visit_all,
                           .partly_expired = count < hash.size() ? &hash : nullptr});
}

}  // namespace

absl::Status HGetAll(Call& call) { return AnswerAll(call, Parts::kBoth); }

absl::Status HKeys(Call& call) { return AnswerAll(call, Parts::kNames); }

absl::Status HVals(Call& call) { return AnswerAll(call, Parts::kValues); }

absl::Status HScan(Call& call) {
  const std::optional<uint64_t> cursor = ReadCursor(call, call.arguments[2]);
  if (!cursor) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::optional<Hash> hash, FindHash(call, call.arguments[1]));
  if (!hash) return absl::OkStatus();
  const auto answer = [&](std::string_view name, std::string_view value) {
    call.reply.Bulk(name);
    call.reply.Bulk(value);
  };
  return WithFields(*hash, [&](const ElementSource& fields) {
    return AnswerScan(call, *cursor, fields, {.parts = 2, .answer = answer});
  });
}

absl::Status HRandField(Call& call) {
  const bool has_count = call.arguments.size() > 2;
  std::optional<RandomRequest> request = RandomRequest{};
  if (has_count) request = ReadRandomRequest(call, "withvalues");
  if (!request) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::optional<Hash> hash, FindHash(call, call.arguments[1]));
  if (!hash) return absl::OkStatus();
  return WithFields(*hash, [&](const ElementSource& fields) {
    if (!has_count) return AnswerOneRandom(call, fields);
    return AnswerRandom(call, fields, *request,
                        [&](std::string_view value) { call.reply.Bulk(value); });
  });
}

}  // namespace nokv::command
