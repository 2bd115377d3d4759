// `nokv import --from`: copies a running Redis, and shows how far the copy is behind it.
#include "cmd/nokv/layout.h"
#include "cmd/nokv/transfer/cluster_target.h"
#include "cmd/nokv/transfer/import.h"
#include "cmd/nokv/transfer/progress_line.h"
#include "cmd/nokv/transfer/progress_meter.h"
#include "engine/base/random.h"
#include "ops/import/follow/follower.h"
#include "ops/import/follow/tls_connection.h"
#include "ops/text/text.h"

#include <nlohmann/json.hpp>

#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <utility>

namespace nokv::cli {
namespace {

using backup::FollowState;

constexpr uint64_t kFollowEngineBytes = 256ull << 20;
constexpr uint64_t kStatePeriodNanos = 1'000'000'000;

struct StateText {
  std::string_view name;  // For --json.
  std::string_view text;
};

StateText TextOfState(FollowState state) {
  switch (state) {
    case FollowState::kCopying:
      return {"copying", "copying all data"};
    case FollowState::kBehind:
      return {"behind", "catching up"};
    case FollowState::kCaughtUp:
      return {"caught_up", "caught up"};
    case FollowState::kDisconnected:
      return {"disconnected", "no connection to the source"};
    case FollowState::kFinishing:
      return {"finishing", "applying the last changes"};
  }
  return {};
}

// Prints each change of the state, and keeps the lag in the line of the progress.
class StateDisplay {
 public:
  StateDisplay(const ImportFlags& flags, backup::Progress& progress)
      : flags_(flags), progress_(progress) {}

  void Show(FollowState state, const std::optional<backup::Lag>& lag) {
    const StateText shown = TextOfState(state);
    std::string step(shown.text);
    if (lag && state == FollowState::kFinishing) {
      rest_.Note(lag->bytes, static_cast<double>(SystemClock().MonotonicNanos()) / 1e9);
      step = "finishing: " + rest_.Text();
    } else if (lag) {
      step += fmt::format(", lag {} and {:.1f} s", HumanBytes(lag->bytes), lag->seconds);
    }
    if (state != FollowState::kCopying) progress_.BeginStep(step, 0);
    const std::optional<FollowState> before = std::exchange(state_, state);
    if (flags_.json) {
      if (before != state || SystemClock().MonotonicNanos() >= next_nanos_) PrintJson(shown, lag);
    } else if (before != state && state == FollowState::kCaughtUp) {
      progress_.Say("caught up: to switch over, stop the application's writes, then press Ctrl-C");
    } else if (before == FollowState::kCaughtUp && state != before) {
      progress_.Say(state == FollowState::kFinishing ? step : step + "; don't switch over now");
    }
  }

 private:
  void PrintJson(const StateText& shown, const std::optional<backup::Lag>& lag) {
    next_nanos_ = SystemClock().MonotonicNanos() + kStatePeriodNanos;
    nlohmann::ordered_json line = {{"state", shown.name}};
    if (lag) line["lag_bytes"] = lag->bytes;
    if (lag && state_ != FollowState::kFinishing) {
      line["lag_seconds"] = std::round(lag->seconds * 10) / 10;
    }
    if (const std::optional<uint64_t> left = rest_.SecondsLeft()) line["seconds_left"] = *left;
    PrintLine(JsonText(line, -1));
    std::fflush(stdout);
  }

  const ImportFlags& flags_;
  backup::Progress& progress_;
  std::optional<FollowState> state_;
  Countdown rest_;  // Runs while the import is finishing.
  uint64_t next_nanos_ = 0;
};

absl::StatusOr<std::unique_ptr<backup::Connection>> ConnectByTls(const backup::SourceAddress& node,
                                                                 const std::string& certified_host,
                                                                 tls::Certificates& certificates) {
  ASSIGN_OR_RETURN(auto connection, backup::ConnectByTcp(node.host, node.port));
  return backup::StartTls(std::move(connection), *certificates.Current(),
                          {.host = certified_host, .port = node.port});
}

absl::StatusOr<backup::Source> SourceOfFlags(const ImportFlags& flags) {
  ASSIGN_OR_RETURN(backup::SourceAddress address, backup::ParseSourceAddress(flags.from));
  const char* const password = std::getenv("REDISCLI_AUTH");
  if (!address.password && password != nullptr && *password != '\0') address.password = password;
  std::shared_ptr<tls::Certificates> certificates;
  if (address.uses_tls) {
    ASSIGN_OR_RETURN(certificates, tls::Certificates::Load({.ca_file = flags.from_tls_ca,
                                                            .cert_file = flags.from_tls_cert,
                                                            .key_file = flags.from_tls_key},
                                                           vfs::PosixFileSystem(), SystemClock()));
  } else if (!flags.from_tls_ca.empty() || !flags.from_tls_cert.empty()) {
    return WithHint(InvalidArgumentError("the address of the source doesn't ask for TLS"),
                    "write rediss://, or remove the flags --from-tls-*");
  }
  const auto connect = [address, certificates](const backup::SourceAddress& node) {
    if (certificates == nullptr) return backup::ConnectByTcp(node.host, node.port);
    certificates->Reload().IgnoreError();  // The files of the last connection may still work.
    auto connection = ConnectByTls(node, node.host, *certificates);
    if (!absl::IsPermissionDenied(connection.status()) || node.host == address.host)
      return connection;
    // Nodes of a cluster often announce IP addresses, and share a certificate for its name.
    return ConnectByTls(node, address.host, *certificates);
  };
  return backup::Source{.address = address, .connect = connect};
}

backup::ClusterTarget ClusterOfFlags(const ImportFlags& flags) {
  return {.check =
              [&flags](const auto& options) {
                return CheckClusterTarget(flags.pd_address, flags.cluster_credentials, options);
              },
          .begin =
              [&flags](const auto& options, backup::Progress& progress) {
                return BeginClusterTarget(flags.pd_address, flags.cluster_credentials, options,
                                          progress);
              }};
}

absl::StatusOr<backup::FollowResult> CopyWithProgress(const ImportFlags& flags,
                                                      backup::Unsupported* unsupported) {
  ASSIGN_OR_RETURN(backup::Source source, SourceOfFlags(flags));
  const std::unique_ptr<backup::Progress> progress =
      ShowProgress({.json = flags.json, .bytes_per_second = flags.bytes_per_second});
  StateDisplay display(flags, *progress);
  backup::FollowOptions options{
      .source = std::move(source),
      .follows = flags.follows,
      .scans = flags.scans,
      .skips_unsupported = flags.skips_unsupported,
      .starts_over = flags.starts_over,
      .finishes_now = flags.finishes,
      .seed = EntropySeed(),
      .show = [&display](FollowState state, const auto& lag) { display.Show(state, lag); },
      .files = vfs::PosixFileSystem(),
      .clock = SystemClock()};
  options.database.directory = flags.pd_address.empty() ? flags.workdir : flags.staging;
  options.database.memory_bytes = kFollowEngineBytes;
  if (!flags.pd_address.empty()) {
    options.cluster = ClusterOfFlags(flags);
    progress->Say(fmt::format(
        "the data passes through {}, which needs space for all of it (--staging changes this)",
        flags.staging));
  }
  return backup::CopyServer(options, unsupported, *progress);
}

// Returns why the target may lack writes of the source, or nothing if it is complete.
std::string_view WarningFor(const ImportFlags& flags, const backup::FollowResult& result) {
  if (flags.finishes) {
    return "the source was not asked, so the copy lacks all writes since the last connection";
  }
  if (!result.source_was_written) return {};
  return "the source was still being written, so the copy lacks its later writes";
}

void PrintFollowResult(const ImportFlags& flags, const backup::FollowResult& result,
                       const backup::Unsupported& unsupported) {
  const std::string_view warning = WarningFor(flags, result);
  if (flags.json) {
    nlohmann::ordered_json line = {{"state", warning.empty() ? "complete" : "finished_early"},
                                   {"keys", result.keys},
                                   {"offset", result.offset}};
    if (result.is_scanned) line["snapshot"] = false;
    if (!warning.empty()) line["warning"] = warning;
    PutUnsupported(line, unsupported);
    return PrintLine(JsonText(line, -1));
  }
  std::string text = fmt::format("imported {} into {}", Counted(result.keys, "key", "keys"),
                                 flags.pd_address.empty() ? flags.workdir : "the cluster");
  if (flags.follows && warning.empty()) {
    text += unsupported.count() == 0
                ? "; the copy is complete, so you can switch over"
                : "; the copy lacks only the content below, so check it and switch over";
  }
  if (result.is_scanned) text += "; the copy is no snapshot: it may lack writes since its start";
  PrintLine(text);
  std::fflush(stdout);
  if (flags.finishes) std::fputs(fmt::format("WARNING: {}\n", warning).c_str(), stderr);
}

}  // namespace

absl::Status ImportFromServer(const ImportFlags& flags, backup::Unsupported* unsupported) {
  if (flags.finishes && flags.starts_over) {
    return InvalidArgumentError("--start-over would delete the copy that --finish needs");
  }
  ASSIGN_OR_RETURN(const backup::FollowResult result, CopyWithProgress(flags, unsupported));
  PrintFollowResult(flags, result, *unsupported);
  if (!result.source_was_written) return absl::OkStatus();
  return WithHint(DataLossError("{}", WarningFor(flags, result)),
                  "the target is open; to get all writes, stop them and import again into an empty "
                  "target");
}

}  // namespace nokv::cli
