#include "gateway/cluster/shared/absent_keys.h"

#include "gateway/cluster/stored_object.h"
#include "proto/kv.pb.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

namespace nokv::cluster {
namespace {

constexpr size_t kHistoriesAtOnce = 128;

// A transaction that only reads a key leaves a record too. So a short history may not be enough.
constexpr uint32_t kShortHistory = 4;
constexpr uint32_t kLongHistory = 1000;

// Returns nothing if the history is too short.
std::optional<bool> HasVersionAfter(const kv::v1::KeyHistory& history, uint64_t timestamp) {
  if (history.gc_limit_ts() > timestamp) return true;
  for (const kv::v1::KeyVersion& version : history.versions()) {
    if (version.commit_ts() <= timestamp) return false;
    const kv::v1::VersionKind kind = version.kind();
    if (kind == kv::v1::VERSION_KIND_PUT || kind == kv::v1::VERSION_KIND_DELETE) return true;
  }
  return history.has_more() ? std::nullopt : std::optional(false);
}

}  // namespace

absl::StatusOr<bool> HaveNewVersions(client::Client& client, Task& task, Deadline& deadline,
                                     Fetcher& fetcher, std::span<const backend::AbsentKey> keys) {
  const auto ask = [&](const backend::AbsentKey& key, uint32_t versions) {
    return task.Ask<kv::v1::KeyHistory>([&](auto done) {
      client.InspectKey({.key = StoredKey(key.database, key.key),
                         .versions_max = versions,
                         .timeout = deadline.TimeLeft()},
                        std::move(done));
    });
  };
  const auto judge = [&](const Future<kv::v1::KeyHistory>& answer,
                         uint64_t timestamp) -> absl::StatusOr<std::optional<bool>> {
    RETURN_IF_ERROR(fetcher.Await([&answer] { return answer->has_value(); }));
    RETURN_IF_ERROR(answer->value().status());
    return HasVersionAfter(*answer->value(), timestamp);
  };
  while (!keys.empty()) {
    std::vector<Future<kv::v1::KeyHistory>> answers(std::min(keys.size(), kHistoriesAtOnce));
    for (size_t i = 0; i < answers.size(); ++i) answers[i] = ask(keys[i], kShortHistory);
    for (size_t i = 0; i < answers.size(); ++i) {
      ASSIGN_OR_RETURN(std::optional<bool> has_version, judge(answers[i], keys[i].absent_at));
      if (!has_version.has_value()) {
        ASSIGN_OR_RETURN(has_version, judge(ask(keys[i], kLongHistory), keys[i].absent_at));
      }
      if (has_version.value_or(true)) return true;
    }
    keys = keys.subspan(answers.size());
    if (!keys.empty()) deadline.Extend();
  }
  return false;
}

}  // namespace nokv::cluster
