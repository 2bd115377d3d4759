#include "gateway/command/endpoints.h"

#include "gateway/command/host.h"
#include "gateway/text/words.h"

namespace nokv::command {

// Sentinel's other subcommands of ACL and CLIENT would show or change the users and the clients of
// the data port.
bool IsOfferedAtSentinel(const Command& command) {
  constexpr std::string_view kNames =
      "acl acl|cat acl|genpass acl|help acl|whoami auth client client|getname client|help "
      "client|id "
      "client|info client|list client|reply client|setinfo client|setname command command|count "
      "command|docs command|help command|info command|list hello info ping psubscribe publish "
      "punsubscribe quit role subscribe unsubscribe";
  return command.group == Group::kSentinel || HasWord(kNames, command.name);
}

std::vector<const Command*> OfferedAmong(const Session& session,
                                         std::span<const Command> commands) {
  std::vector<const Command*> offered;
  for (const Command& command : commands) {
    if (IsOffered(session, command)) offered.push_back(&command);
  }
  return offered;
}

std::string_view ModeOf(const Call& call) {
  if (call.session.is_at_sentinel()) return "sentinel";
  return call.host.is_in_cluster_mode() ? "cluster" : "standalone";
}

}  // namespace nokv::command
