#include "gateway/cluster/shared/stored_scripts.h"

#include "gateway/backend/big_endian.h"
#include "gateway/backend/key_encoding.h"
#include "gateway/cluster/gateway_list.h"

#include <algorithm>
#include <charconv>
#include <utility>
#include <variant>

namespace nokv::cluster {
namespace {

constexpr int64_t kKeptScriptsBytesMax = 64 << 20;
constexpr size_t kOffersMax = 256;
constexpr absl::Duration kScriptRemovalTimeout = absl::Seconds(1);

std::string StartOfEpoch(uint64_t epoch) {
  std::string number(sizeof(epoch), '\0');
  backend::PutBigEndian(number.data(), epoch, number.size());
  return std::string{backend::kSystemByte, backend::kDueSpace, '\xff'} + number;
}

enum class ScriptLife : char { kKept = 'k', kLong = 'l', kBrief = 'b' };

std::string ScriptKey(const backend::ScriptName& name, ScriptLife life) {
  return StartOfEpoch(name.epoch) + static_cast<char>(life) + name.sha;
}

template <typename T>
absl::StatusOr<T> AwaitAnswer(Fetcher& fetcher, const Future<T>& answer) {
  RETURN_IF_ERROR(fetcher.Await([&answer] { return answer->has_value(); }));
  return std::move(answer->value());
}

}  // namespace

Future<std::optional<client::Value>> StoredScripts::Get(std::string key, absl::Duration timeout) {
  return task_.Ask<std::optional<client::Value>>([&](auto done) {
    context_.client.Get({.key = std::move(key), .timeout = timeout}, std::move(done));
  });
}

Future<client::WriteOutcome> StoredScripts::Put(client::WriteRequest request) {
  request.timeout = deadline_.TimeLeft();
  return task_.Ask<client::WriteOutcome>(
      [&](auto done) { context_.client.Write(std::move(request), std::move(done)); });
}

absl::StatusOr<std::optional<std::string>> StoredScripts::Read(const backend::ScriptName& name) {
  const auto get = [&](ScriptLife life) {
    return Get(ScriptKey(name, life), deadline_.TimeLeft() / 2);
  };
  for (const auto& answer :
       {get(ScriptLife::kKept), get(ScriptLife::kLong), get(ScriptLife::kBrief)}) {
    ASSIGN_OR_RETURN(std::optional<client::Value> value, AwaitAnswer(fetcher_, answer));
    if (value) return std::optional(std::move(value->bytes));
  }
  return std::optional<std::string>();
}

// Many clients load the same script when they start. Only the one whose write wins counts it.
absl::StatusOr<bool> StoredScripts::Keep(const backend::ScriptName& name, std::string_view source) {
  if (source.size() > client::kValueBytesMax) return false;
  const std::string key = ScriptKey(name, ScriptLife::kKept);
  const std::string size_key = StartOfEpoch(name.epoch) + 's';
  const auto sizing = Get(size_key, deadline_.TimeLeft());
  const auto starting = task_.Ask<mvcc::Timestamp>(
      [&](auto done) { context_.client.GetTimestamp(deadline_.TimeLeft(), std::move(done)); });
  ASSIGN_OR_RETURN(const mvcc::Timestamp start, AwaitAnswer(fetcher_, starting));
  ASSIGN_OR_RETURN(const auto known, AwaitAnswer(fetcher_, Get(key, deadline_.TimeLeft())));
  if (known) return true;

  ASSIGN_OR_RETURN(const auto size, AwaitAnswer(fetcher_, sizing));
  int64_t used_bytes = 0;
  if (size)
    std::from_chars(size->bytes.data(), size->bytes.data() + size->bytes.size(), used_bytes);
  const auto bytes = static_cast<int64_t>(source.size() + backend::kStoredScriptBytes);
  if (used_bytes + bytes > kKeptScriptsBytesMax) {
    return ResourceExhaustedError(
        "the scripts of SCRIPT LOAD can have {} MiB together; remove them with SCRIPT FLUSH",
        kKeptScriptsBytesMax >> 20);
  }

  const auto writing = Put({.key = key, .value = std::string(source), .snapshot = start});
  RETURN_IF_ERROR(fetcher_.Await([&writing] { return writing->has_value(); }));
  if (absl::IsResourceExhausted(writing->value().status())) return false;
  ASSIGN_OR_RETURN(const client::WriteOutcome outcome, writing->value());
  if (std::holds_alternative<client::Committed>(outcome)) {
    context_.client.Add({.key = size_key, .delta = bytes}, [](const auto&) {});
  }
  return true;
}

// The command may have to run again afterwards, so the write gets only half of its time.
void StoredScripts::Offer(const backend::ScriptName& name, std::string_view source,
                          uint64_t life_ms, std::function<void(bool is_stored)> done) {
  if (source.size() > client::kValueBytesMax) return;
  const std::string key =
      ScriptKey(name, life_ms > backend::kBriefScriptMs ? ScriptLife::kLong : ScriptLife::kBrief);
  if (!offers_.insert(key).second) return;
  const auto take = [this, key, done = std::move(done)](const auto& outcome) {
    offers_.erase(key);
    done(outcome.ok() && std::holds_alternative<client::Committed>(*outcome));
  };
  context_.client.Write({.key = key,
                         .value = std::string(source),
                         .timeout = deadline_.TimeLeft() / 2,
                         .ttl_ms = life_ms},
                        task_.Expect<client::WriteOutcome>(take));
}

absl::Status StoredScripts::AwaitOffers() {
  const auto has_room = [this] { return offers_.size() < kOffersMax; };
  return has_room() ? absl::OkStatus() : fetcher_.Await(has_room);
}

absl::StatusOr<uint64_t> StoredScripts::Flush() {
  ASSIGN_OR_RETURN(const client::WriteOutcome outcome,
                   AwaitAnswer(fetcher_, Put({.key = GatewayList::FlushKey()})));
  if (const auto* const done = std::get_if<client::Committed>(&outcome)) return done->at.bits();
  return UnavailableError("not executed: another gateway has changed the scripts");
}

absl::Status StoredScripts::Await(absl::FunctionRef<bool()> condition, uint64_t wait_ms) {
  const uint64_t end_nanos = context_.clock.MonotonicNanos() +
                             std::min(wait_ms * 1'000'000, Nanos(deadline_.TimeLeft() * 3 / 4));
  return fetcher_.Await(
      [&] { return condition() || context_.clock.MonotonicNanos() >= end_nanos; });
}

absl::StatusOr<bool> RemoveScriptsBefore(client::BlockingClient& client, uint64_t epoch) {
  ASSIGN_OR_RETURN(const mvcc::Timestamp now, client.GetTimestamp(kScriptRemovalTimeout));
  ASSIGN_OR_RETURN(const client::ScanPage page, client.Scan({.start = StartOfEpoch(0),
                                                             .end = StartOfEpoch(epoch),
                                                             .is_keys_only = true,
                                                             .at = now,
                                                             .timeout = kScriptRemovalTimeout}));
  if (page.rows.empty()) return false;
  client::CommitRequest removal{.start = now, .timeout = kScriptRemovalTimeout};
  for (const client::Row& row : page.rows) {
    removal.mutations.push_back({.kind = client::Mutation::Kind::kDelete, .key = row.key});
  }
  RETURN_IF_ERROR(client.Commit(std::move(removal)).status());
  return true;
}

}  // namespace nokv::cluster
