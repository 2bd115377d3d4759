// Runs scripts with canned replies to their commands, for tests.
//
// Thread-safety: none.
#pragma once

#include "engine/base/clock.h"
#include "gateway/script/scripts.h"

#include <catch2/catch.hpp>

#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::script {

// A clock that advances whenever it is read, so that endless scripts end.
struct StepClock final : Clock {
  uint64_t WallMillis() override { return 0; }

  uint64_t MonotonicNanos() override { return nanos += step_nanos; }

  void SleepFor(absl::Duration) override {}

  uint64_t nanos = 0;
  uint64_t step_nanos = 1'000'000;
};

struct ScriptRunner final : public CommandRunner {
  // Runs the script for at most 100 checks of its time. Returns its reply, or "status: " and the
  // message of a status.
  std::string operator()(std::string_view source, const std::vector<std::string_view>& keys = {},
                         const std::vector<std::string_view>& arguments = {}) {
    const absl::StatusOr<const Script*> script = scripts.Load(source);
    if (!script.ok()) return "not loaded: " + std::string(StdView(script.status().message()));
    std::string out;
    resp::Writer reply(&out, protocol);
    const absl::Status status = scripts.Run(
        {.function = (*script)->function,
         .name = "SHA",
         .keys = keys,
         .arguments = arguments,
         .seed = seed,
         .end_nanos = has_time_limit ? clock.nanos + 100 * clock.step_nanos : UINT64_MAX,
         .commands = *this},
        reply);
    if (!status.ok()) CHECK(out.empty());
    return status.ok() ? out : "status: " + std::string(StdView(status.message()));
  }

  absl::Status Run(std::span<const std::string_view> words, resp::Protocol,
                   std::string* reply) override {
    calls.emplace_back(words.begin(), words.end());
    clock.nanos += wait_nanos;
    total_wait_nanos += wait_nanos;
    if (!failure.ok()) return failure;
    *reply += replies[std::string(words[0])];
    return absl::OkStatus();
  }

  absl::Status Yield() override { return yield_failure; }

  uint64_t waited_nanos() const override { return total_wait_nanos; }

  bool HasCommand(std::span<const std::string_view> words) const override {
    return replies.contains(std::string(words[0]));
  }

  void Log(LogLevel, std::string_view text) override { logged += text; }

  StepClock clock;
  Scripts scripts{clock, 16 << 20};
  resp::Protocol protocol = resp::Protocol::kResp2;  // Of the client.
  uint64_t seed = 0;
  bool has_time_limit = true;
  std::map<std::string, std::string> replies = {{"ping", "+PONG\r\n"}};
  absl::Status failure = absl::OkStatus();  // Of all commands.
  absl::Status yield_failure = absl::OkStatus();
  uint64_t wait_nanos = 0;  // For how long each command is suspended.
  uint64_t total_wait_nanos = 0;
  std::vector<std::vector<std::string>> calls;
  std::string logged;
};

inline std::string Bulk(std::string_view text) {
  return "$" + std::to_string(text.size()) + "\r\n" + std::string(text) + "\r\n";
}

// The reply for an error in line 1 that the script doesn't catch.
inline std::string Failed(std::string_view text) {
  return "-" + std::string(text) + " script: SHA, on @user_script:1.\r\n";
}

}  // namespace nokv::script
