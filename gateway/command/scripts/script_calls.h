// Runs the commands that a script calls, over the keyspace of the script's own command. So the
// changes of a script are written together, like those of a MULTI block.
//
// Thread-safety: as Call.
#pragma once

#include "gateway/command/command.h"
#include "gateway/script/command_runner.h"

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::command {

class ScriptCalls final : public script::CommandRunner {
 public:
  // `call` runs the script. With `is_read_only`, commands that may write are refused.
  ScriptCalls(Call& call, bool is_read_only);

  absl::Status Run(std::span<const std::string_view> words, resp::Protocol protocol,
                   std::string* reply) override;

  bool HasCommand(std::span<const std::string_view> words) const override;

  void Log(script::LogLevel level, std::string_view text) override;

 private:
  Call& call_;
  const bool is_read_only_;
  Session session_;  // SELECT in a script must not change the client's session.
  int database_;
  uint64_t random_;
  std::vector<std::string_view> words_;
};

// Returns false after an error reply if the scripts of this batch have used up their time. On a
// cluster this is the time of all commands, and the result is Unavailable, as for other commands.
absl::StatusOr<bool> MayRunScript(Call& call);

}  // namespace nokv::command
