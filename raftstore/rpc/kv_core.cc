#include "raftstore/rpc/kv_core.h"

#include "lib/auth/access/command_access.h"

#include <string>
#include <utility>

namespace nokv::rpc {

void KvCore::Submit(const net::Pass& pass, kv::v1::Command command, KvDone done) {
  access::SetAuthor(pass.caller(), command);
  if (!command.has_changes() || pass.caller().is_node()) {
    return handler.Submit(std::move(command), std::move(done));
  }
  handler.Submit(command, [pass = pass, command, done = std::move(done)](auto answer) mutable {
    absl::Status allowed = pass.Renew();
    if (absl::IsUnavailable(allowed)) return done(allowed);
    if (allowed.ok()) allowed = access::CheckCommand(pass.caller(), command);
    if (!allowed.ok()) answer = access::DeniedResult(allowed);
    done(std::move(answer));
  });
}

absl::Status KvCore::CheckRoom() const {
  if (calls_under_way < limits.calls_max) return absl::OkStatus();
  return ResourceExhaustedError("{} calls are in progress, and no more are accepted",
                                limits.calls_max);
}

void KvCore::EndThoseWhoTakeNothing() {
  if (!answers.is_scarce()) return;
  const uint64_t now_nanos = clock.MonotonicNanos();
  const auto time_max = static_cast<uint64_t>(absl::ToInt64Nanoseconds(limits.taking_time_max));
  if (now_nanos > time_max) deliveries.CancelUpTo(now_nanos - time_max);
}

kv::v1::CommandResult ResultFor(const users::Caller& caller,
                                absl::StatusOr<kv::v1::CommandResult> answer) {
  kv::v1::CommandResult result;
  if (answer.ok()) {
    result = *std::move(answer);
  } else {
    result.mutable_unknown()->set_message(std::string(StdView(answer.status().message())));
  }
  access::HideFrom(caller, result);
  return result;
}

}  // namespace nokv::rpc
