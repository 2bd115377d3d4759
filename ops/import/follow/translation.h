// Does what a command from a master has done there, with the gateway's commands.
//
// A master sends a conditional command only if the condition held. So conditions are dropped,
// except for those of HPEXPIREAT, which apply to each field.
//
// Thread-safety: as CommandRunner.
#pragma once

#include "ops/import/follow/command_runner.h"

#include <cstdint>
#include <string_view>
#include <vector>

namespace nokv::backup {

// Unimplemented describes a result that NoKV can't hold. InvalidArgument has the text of an error
// reply. After either, the command's keys may be half changed. After OK, the runner may have
// differences.
absl::Status RunTranslated(CommandRunner& runner, Words words);

// The effect of a command on one of its keys.
struct KeyRole {
  uint64_t database = 0;
  std::string_view key = {};
  bool is_read = true;  // The result depends on its value.
  bool is_written = true;
  bool is_removed = false;
};

// The key of an unknown command is taken to be its first argument.
std::vector<KeyRole> KeyRolesOf(Words words, uint64_t database);

// stream_translation.cc
absl::Status TranslateXAckDel(CommandRunner& runner, Words words);
absl::Status TranslateXAddOrXTrim(CommandRunner& runner, Words words);
absl::Status TranslateXClaim(CommandRunner& runner, Words words);
absl::Status TranslateXDelEx(CommandRunner& runner, Words words);
absl::Status TranslateXIdmpRecord(CommandRunner& runner, Words words);
absl::Status TranslateXNack(CommandRunner& runner, Words words);

inline absl::Status SyntaxFailure() { return InvalidArgumentError("{}", command::kSyntaxError); }

}  // namespace nokv::backup
