// `nokv mvcc`: shows the versions and the lock of a key in a cluster.
#include "cmd/nokv/cluster_flags.h"
#include "cmd/nokv/layout.h"
#include "ops/text/text.h"
#include "percolator/client/blocking_client.h"
#include "proto/kv.pb.h"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <string_view>
#include <utility>

namespace nokv::cli {
namespace {

struct MvccFlags : ClusterFlags {
  uint32_t limit = 20;
};

constexpr size_t kShownVersionBytesMax = 48;

std::string_view NameOf(kv::v1::VersionKind kind) {
  switch (kind) {
    case kv::v1::VERSION_KIND_PUT:
      return "put";
    case kv::v1::VERSION_KIND_DELETE:
      return "delete";
    case kv::v1::VERSION_KIND_LOCK:
      return "read";
    case kv::v1::VERSION_KIND_ROLLBACK:
      return "rollback";
    default:
      return "unknown";
  }
}

std::string_view NameOf(kv::v1::MutationKind kind) {
  if (kind == kv::v1::MUTATION_KIND_PUT) return "put";
  return kind == kv::v1::MUTATION_KIND_DELETE ? "delete" : "read";
}

std::string TimeOfTimestamp(uint64_t timestamp) {
  return ExpiryText(mvcc::Timestamp(timestamp).millis());
}

std::string ShowValue(const MvccFlags& flags, const kv::v1::KeyVersion& version) {
  if (version.kind() != kv::v1::VERSION_KIND_PUT) return "";
  const std::string shown = version.value().substr(0, kShownVersionBytesMax);
  std::string text = flags.hex ? ToHex(shown) : Escape(shown);
  if (shown.size() < version.value_bytes()) {
    text += fmt::format("... ({})", HumanBytes(version.value_bytes()));
  }
  if (version.expiry_ms() != 0) text += "  [until " + ExpiryText(version.expiry_ms()) + "]";
  return text;
}

void PrintText(const MvccFlags& flags, const kv::v1::KeyHistory& history) {
  TextTable table({{"commit_ts"}, {"time"}, {"start_ts"}, {"kind"}, {"value", Align::kLeft}});
  for (const kv::v1::KeyVersion& version : history.versions()) {
    table.AddRow({std::to_string(version.commit_ts()), TimeOfTimestamp(version.commit_ts()),
                  std::to_string(version.start_ts()), std::string(NameOf(version.kind())),
                  ShowValue(flags, version)});
  }
  Print(table.ToString());
  if (history.has_more()) PrintLine("... there are older versions: raise --limit to see them");
  if (!history.has_lock()) return PrintLine("not locked");
  const errors::v1::Locked& lock = history.lock();
  PrintLine(fmt::format("locked for a {} by transaction {} ({}, primary key {}) until {}",
                        NameOf(history.lock_kind()), lock.start_ts(),
                        Counted(lock.txn_size(), "key", "keys"),
                        KeyToText(flags, lock.primary_key()),
                        ExpiryText(mvcc::Timestamp(lock.start_ts()).millis() + lock.ttl_ms())));
}

void PrintJson(const MvccFlags& flags, const kv::v1::KeyHistory& history) {
  nlohmann::ordered_json out;
  PutValue(out, flags, "key", flags.key);
  out["versions"] = nlohmann::ordered_json::array();
  for (const kv::v1::KeyVersion& version : history.versions()) {
    nlohmann::ordered_json& row = out["versions"].emplace_back();
    row["kind"] = NameOf(version.kind());
    row["start_ts"] = version.start_ts();
    row["commit_ts"] = version.commit_ts();
    if (version.kind() != kv::v1::VERSION_KIND_PUT) continue;
    PutValue(row, flags, "value", version.value());
    row["value_bytes"] = version.value_bytes();
    row["expiry_ms"] = version.expiry_ms();
  }
  out["has_more"] = history.has_more();
  out["gc_limit_ts"] = history.gc_limit_ts();
  out["lock"] = nullptr;
  if (history.has_lock()) {
    const errors::v1::Locked& lock = history.lock();
    out["lock"] = {{"kind", NameOf(history.lock_kind())},
                   {"start_ts", lock.start_ts()},
                   {"primary", KeyToText(flags, lock.primary_key())},
                   {"ttl_ms", lock.ttl_ms()},
                   {"min_commit_ts", lock.min_commit_ts()},
                   {"txn_size", lock.txn_size()}};
  }
  PrintLine(JsonText(out));
}

absl::Status Mvcc(const MvccFlags& flags) {
  ASSIGN_OR_RETURN(const std::string key, KeyFromText(flags, flags.key));
  return WithCluster(
      flags, [&](client::Connection& connection, absl::Duration timeout) -> absl::Status {
        ASSIGN_OR_RETURN(const kv::v1::KeyHistory history,
                         client::Await<kv::v1::KeyHistory>(connection.executor(), [&](auto done) {
                           connection.client().InspectKey(
                               {.key = key, .versions_max = flags.limit, .timeout = timeout},
                               std::move(done));
                         }));
        MvccFlags shown = flags;
        shown.key = key;
        flags.json ? PrintJson(shown, history) : PrintText(shown, history);
        return absl::OkStatus();
      });
}

}  // namespace

void AddMvcc(CLI::App& app, Action& chosen) {
  const auto flags = std::make_shared<MvccFlags>();
  CLI::App& command =
      AddBareCommand(app,
                     {.name = "mvcc",
                      .description = "Print the versions and the lock of a key in a cluster",
                      .example = "nokv mvcc user:1"},
                     [flags, &chosen] { chosen = [flags] { return Mvcc(*flags); }; });
  AddClusterFlags(command, *flags);
  AddJsonFlag(command, *flags);
  command.add_option("--limit", flags->limit, "Largest number of versions to print, newest first")
      ->capture_default_str()
      ->check(CLI::Range(1, 1000))
      ->type_name("N");
  AddKeyArgument(command, *flags);
}

}  // namespace nokv::cli
