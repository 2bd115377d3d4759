// ACL in the command table. Keep the subcommands in alphabetical order.
#include "gateway/command/access/acl_commands.h"
#include "gateway/command/families.h"
#include "gateway/command/handlers.h"

#include <array>

namespace nokv::command {
namespace {

constexpr uint32_t kAclUse = kNoScript | kLocal;

constexpr std::array kAclSubcommands = {
    Command{"acl|cat", -2, kAclUse, 0, 0, 0, AclCat, Group::kServer, "6.0.0",
            "Lists the categories, or the commands of one", "[<category>]"},
    Command{"acl|deluser", -3, kAdminUse, 0, 0, 0, AclDelUser, Group::kServer, "6.0.0",
            "Removes users, and disconnects their clients", "<name> [<name> ...]"},
    Command{"acl|dryrun", -4, kAdminUse, 0, 0, 0, AclDryRun, Group::kServer, "7.0.0",
            "Says whether a user may run a command", "<name> <command> [<arg> ...]"},
    Command{"acl|genpass", -2, kAclUse, 0, 0, 0, AclGenPass, Group::kServer, "6.0.0",
            "Returns a random password, by default of 256 bits", "[<bits>]"},
    Command{"acl|getuser", 3, kAdminUse, 0, 0, 0, AclGetUser, Group::kServer, "6.0.0",
            "Describes a user", "<name>"},
    Command{"acl|help", 2, kLocal, 0, 0, 0, Help, Group::kServer, "6.0.0", "Prints this help"},
    Command{"acl|list", 2, kAdminUse, 0, 0, 0, AclList, Group::kServer, "6.0.0",
            "Describes each user in one line"},
    Command{"acl|load", 2, kAdminUse, 0, 0, 0, AclFile, Group::kServer, "6.0.0",
            "Always fails, because the users are stored in the database"},
    Command{"acl|log", -2, kAdminUse, 0, 0, 0, AclLog, Group::kServer, "6.0.0",
            "Returns or forgets the latest refusals of this gateway", "[<count> | RESET]"},
    Command{"acl|save", 2, kAdminUse, 0, 0, 0, AclFile, Group::kServer, "6.0.0",
            "Always fails, because each change of a user is stored at once"},
    Command{"acl|setuser", -3, kAdminUse, 0, 0, 0, AclSetUser, Group::kServer, "6.0.0",
            "Adds or changes a user", "<name> [<rule> ...]"},
    Command{"acl|users", 2, kAdminUse, 0, 0, 0, AclUsers, Group::kServer, "6.0.0",
            "Lists the names of the users"},
    Command{"acl|whoami", 2, kAclUse, 0, 0, 0, AclWhoAmI, Group::kServer, "6.0.0",
            "Returns the user of this connection"},
};

constexpr std::array kAclCommands = {
    Command{"acl", -2, 0, 0, 0, 0, nullptr, Group::kServer, "6.0.0",
            "Commands about users and their permissions", "", kAclSubcommands},
};

}  // namespace

std::span<const Command> AclCommands() { return kAclCommands; }

}  // namespace nokv::command
