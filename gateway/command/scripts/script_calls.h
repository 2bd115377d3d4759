// Runs the commands that a script calls, over the keyspace of the script's own command. So the
// changes of a script are written together, like those of a MULTI block.
//
// In a trial run, a command that lacks data replies with null, so that the script goes on and asks
// for more. Nothing is logged or counted then.
//
// Thread-safety: as Call.
#pragma once

#include "gateway/command/command.h"
#include "gateway/command/memory_budget.h"
#include "gateway/script/command_runner.h"

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::command {

class ScriptCalls final : public script::CommandRunner {
 public:
  // `call` runs the script. With `is_read_only`, commands that may write are refused.
  ScriptCalls(Call& call, bool is_read_only);

  // For a script that declares its flags. Replies with an error and returns false if it may write,
  // but the data is above `maxmemory`. Otherwise that limit refuses none of its commands.
  bool Admit(bool allows_oom);

  absl::Status Run(std::span<const std::string_view> words, resp::Protocol protocol,
                   std::string* reply) override;

  absl::Status Yield() override { return call_.keyspace.Yield(); }

  uint64_t waited_nanos() const override { return call_.keyspace.waited_nanos(); }

  bool HasCommand(std::span<const std::string_view> words) const override;

  bool MayRun(std::span<const std::string_view> words) const override;

  void Log(script::LogLevel level, std::string_view text) override;

 private:
  Call& call_;
  const bool is_read_only_;
  bool is_admitted_ = false;  // Also after the first write: a script must not stop halfway.
  const MemoryBudget budget_;
  Session session_;  // SELECT in a script must not change the client's session.
  int database_;
  uint64_t random_;
  std::vector<std::string_view> words_;
};

// The monotonic time at which the scripts of a command are stopped: ScriptState::end_nanos when
// this object was made, plus the time for which the command has been suspended since.
class ScriptDeadline {
 public:
  explicit ScriptDeadline(const Call& call);

  uint64_t end_nanos() const;

 private:
  const backend::Keyspace& keyspace_;
  const uint64_t end_nanos_;
  const uint64_t waited_before_nanos_;
};

// Returns false after an error reply if the scripts of this batch have used up their time.
bool MayRunScript(Call& call, const ScriptDeadline& deadline);

}  // namespace nokv::command
