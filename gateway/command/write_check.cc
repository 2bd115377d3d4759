#include "gateway/command/write_check.h"

#include "gateway/command/handlers.h"
#include "gateway/command/host.h"
#include "gateway/script/loaded_functions.h"
#include "gateway/script/scripts.h"

namespace nokv::command {

bool IsWrite(const Command& command) {
  return (command.flags & (kWrite | kMayWrite)) != 0 || command.handler == PublishToChannel ||
         command.handler == PublishToShardChannel;
}

bool IsWrite(const Host& host, const Command& command, std::span<const std::string_view> words) {
  if (command.handler == Eval) return !script::HasNoWritesFlag(words[1]);
  if (command.handler == EvalSha && host.scripting.scripts != nullptr) {
    const script::Script* const script = host.scripting.scripts->Find(words[1]);
    return script == nullptr || !script->is_read_only;
  }
  if (command.handler == Fcall && host.scripting.functions != nullptr) {
    const script::FoundFunction found = host.scripting.functions->libraries().Find(words[1]);
    return found.function == nullptr || !found.function->is_read_only();
  }
  return IsWrite(command);
}

}  // namespace nokv::command
