// `nokv watch`: prints the changes of the keys with a prefix, as they are committed.
#include "cmd/nokv/cluster_flags.h"
#include "cmd/nokv/layout.h"
#include "ops/daemon/signals.h"
#include "ops/text/text.h"
#include "pd/timestamp.h"
#include "percolator/client/blocking_client.h"
#include "percolator/client/cause.h"

#include <CLI/CLI.hpp>
#include <absl/strings/numbers.h>
#include <nlohmann/json.hpp>

#include <atomic>
#include <cstdio>

namespace nokv::cli {
namespace {

struct KeyWatchFlags : ClusterFlags {
  std::string from;
  uint64_t until = 0;
  std::string history_id;
  bool keys_only = false;
  bool previous = false;
};

uint64_t ResumeTimestamp(const client::WatchBatch& batch) {
  return batch.resolved.bits() - batch.resolved.bits() % pd::ExactStep(batch.resolved.bits());
}

nlohmann::ordered_json KeyChangeJson(const KeyWatchFlags& flags, const client::KeyChange& change) {
  nlohmann::ordered_json json = {{"key", KeyToText(flags, change.key)},
                                 {"is_delete", change.is_delete}};
  if (!change.is_delete) {
    if (!flags.keys_only) PutValue(json, flags, "value", change.value);
    json["expiry_ms"] = change.expiry_ms;
  }
  if (change.previous) {
    nlohmann::ordered_json& previous = json["previous"];
    if (!flags.keys_only) PutValue(previous, flags, "value", change.previous->bytes);
    previous["version"] = change.previous->commit.bits();
    previous["expiry_ms"] = change.previous->expiry_ms;
  }
  return json;
}

void PrintChangesAsJson(const KeyWatchFlags& flags, const client::WatchBatch& batch) {
  for (const client::CommittedChanges& part : batch.transactions) {
    auto changes = nlohmann::ordered_json::array();
    for (const client::KeyChange& change : part.changes)
      changes.push_back(KeyChangeJson(flags, change));
    PrintLine(JsonText({{"commit_ts", part.commit.bits()},
                        {"start_ts", part.start.bits()},
                        {"changes", std::move(changes)},
                        {"has_more", part.has_more}},
                       -1));
  }
  PrintLine(JsonText({{"resolved_ts", ResumeTimestamp(batch)},
                      {"resolved_ms", batch.resolved.millis()},
                      {"history_id", batch.history_id}},
                     -1));
}

void PrintChangesAsText(const KeyWatchFlags& flags, const client::WatchBatch& batch) {
  const auto text_of = flags.hex ? ToHex : Escape;
  for (const client::CommittedChanges& part : batch.transactions) {
    for (const client::KeyChange& change : part.changes) {
      std::string line =
          fmt::format("{}  {}  {}", part.commit.bits(), change.is_delete ? "del" : "put",
                      KeyToText(flags, change.key));
      if (!change.is_delete && !flags.keys_only) line += "  " + text_of(change.value);
      if (change.expiry_ms != 0) line += "  (expires " + ExpiryText(change.expiry_ms) + ")";
      if (change.previous && !flags.keys_only)
        line += "  (was " + text_of(change.previous->bytes) + ")";
      PrintLine(line);
    }
  }
}

absl::Status FollowKeys(const KeyWatchFlags& flags, client::Connection& connection,
                        client::WatchRequest request) {
  ASSIGN_OR_RETURN(client::Watcher watcher, connection.Watch(std::move(request)));
  static std::atomic<bool> is_stopped = false;
  daemon::SetUpSignals([] { is_stopped = true; });
  const auto note = [](const std::string& text) {
    std::fputs(("nokv: " + text + "\n").c_str(), stderr);
  };
  std::string obstacle;
  mvcc::Timestamp printed;
  for (bool is_first = true;; is_first = false) {
    ASSIGN_OR_RETURN(const client::WatchBatch batch, watcher.Next());
    if (is_first && !flags.json)
      note(fmt::format("watching the changes after {}", batch.resolved.bits()));
    flags.json ? PrintChangesAsJson(flags, batch) : PrintChangesAsText(flags, batch);
    // The program reports a failed output when it ends.
    if (std::fflush(stdout) != 0 || std::ferror(stdout) != 0 || batch.is_last) break;
    if (std::exchange(obstacle, batch.obstacle) != batch.obstacle) {
      note(obstacle.empty() ? "the watch goes on" : "the watch waits: " + obstacle);
    }
    if (!batch.transactions.empty()) printed = batch.transactions.back().commit;
    if (is_stopped && printed <= batch.resolved) {  // Otherwise a part would come twice.
      note(fmt::format("continue with --from {}", ResumeTimestamp(batch)));
      break;
    }
  }
  return absl::OkStatus();
}

absl::Status WatchKeys(const KeyWatchFlags& flags) {
  ASSIGN_OR_RETURN(const std::string prefix, KeyFromText(flags, flags.key));
  if (!prefix.empty()) RETURN_IF_ERROR(mvcc::CheckKey(prefix, mvcc::KeyOwner::kClient));
  client::WatchRequest request{.ranges = {client::PrefixRange(prefix)},
                               .until = mvcc::Timestamp(flags.until),
                               .history_id = flags.history_id,
                               .is_keys_only = flags.keys_only,
                               .with_previous = flags.previous};
  uint64_t age_ms = 0;
  if (uint64_t from_ts = 0; absl::SimpleAtoi(flags.from, &from_ts)) {
    request.after = mvcc::Timestamp(from_ts);
  } else if (!flags.from.empty()) {
    ASSIGN_OR_RETURN(const absl::Duration age, TimeOf("--from", flags.from));
    age_ms = static_cast<uint64_t>(absl::ToInt64Milliseconds(age));
  }
  return WithCluster(
      flags, [&](client::Connection& connection, absl::Duration timeout) -> absl::Status {
        request.timeout = timeout;
        if (age_ms != 0) {
          client::BlockingClient client(connection.client(), connection.executor());
          ASSIGN_OR_RETURN(const mvcc::Timestamp now, client.GetTimestamp(timeout));
          request.after =
              mvcc::Timestamp::FromParts(now.millis() - std::min(age_ms, now.millis() - 1), 0);
        }
        absl::Status status = FollowKeys(flags, connection, std::move(request));
        const client::Cause cause = client::CauseOf(status);
        if (cause != client::Cause::kSnapshotTooOld && cause != client::Cause::kOtherHistory)
          return status;
        return WithHint(status,
                        "start a watch without --from, and then read the keys with `nokv kv scan`");
      });
}

}  // namespace

void AddWatch(CLI::App& app, Action& chosen) {
  const auto flags = std::make_shared<KeyWatchFlags>();
  CLI::App& command =
      AddBareCommand(app,
                     {.name = "watch",
                      .description = "Print each change of the keys with a prefix",
                      .example = "nokv watch --from 5m user:"},
                     [flags, &chosen] { chosen = [flags] { return WatchKeys(*flags); }; });
  AddClusterFlags(command, *flags);
  command.get_option("--timeout")
      ->description("Stop with an error if the watch has not begun after this time");
  AddJsonFlag(command, *flags);
  command.add_option("prefix", flags->key, "Prefix of the keys; '' for all, except Redis keys")
      ->required()
      ->type_name("");
  command
      .add_option("--from", flags->from,
                  "Begin after this timestamp, or this long ago, such as 5m. Default: now")
      ->type_name("TS|TIME");
  command.add_option("--until", flags->until, "End after the changes at this timestamp")
      ->check(CheckWhole)
      ->type_name("TS");
  command
      .add_option("--history-id", flags->history_id,
                  "Fail unless the cluster has this history, which --json prints")
      ->type_name("ID");
  command.add_flag("--keys-only", flags->keys_only, "Print only keys, no values");
  command.add_flag("--previous", flags->previous, "Also print the value before each change");
}

}  // namespace nokv::cli
