// The commands for sets in the command table.
#include "gateway/command/families.h"
#include "gateway/command/sets/set_type_commands.h"

#include <array>

namespace nokv::command {
namespace {

using enum Group;

constexpr std::array kSetCommands = {
    Command{"sadd", -3, kGrowFast, 1, 1, 1, SAdd, kSet, "1.0.0", "Adds members to a set"},
    Command{"scard", 2, kReadFast, 1, 1, 1, SCard, kSet, "1.0.0",
            "Returns the number of members of a set"},
    Command{"sdiff", -2, kReadOnly, 1, -1, 1, SDiff, kSet, "1.0.0",
            "Returns the members of the first set that no other set has"},
    Command{"sdiffstore", -3, kGrow, 1, -1, 1, SDiffStore, kSet, "1.0.0",
            "Stores the members of the first set that no other set has"},
    Command{"sinter", -2, kReadOnly, 1, -1, 1, SInter, kSet, "1.0.0",
            "Returns the members that all sets have"},
    Command{"sintercard", -3, kReadOnly | kMovableKeys, 0, 0, 0, SInterCard, kSet, "7.0.0",
            "Returns the number of members that all sets have"},
    Command{"sinterstore", -3, kGrow, 1, -1, 1, SInterStore, kSet, "1.0.0",
            "Stores the members that all sets have"},
    Command{"sismember", 3, kReadFast, 1, 1, 1, SIsMember, kSet, "1.0.0",
            "Returns whether a set has a member"},
    Command{"smembers", 2, kReadOnly, 1, 1, 1, SMembers, kSet, "1.0.0",
            "Returns all members of a set"},
    Command{"smismember", -3, kReadFast, 1, 1, 1, SMIsMember, kSet, "6.2.0",
            "Returns for each of several names whether a set has it"},
    Command{"smove", 4, kWriteFast, 1, 2, 1, SMove, kSet, "1.0.0",
            "Moves a member from one set to another"},
    Command{"spop", -2, kWriteFast, 1, 1, 1, SPop, kSet, "1.0.0",
            "Removes random members of a set and returns them"},
    Command{"srandmember", -2, kReadOnly, 1, 1, 1, SRandMember, kSet, "1.0.0",
            "Returns random members of a set"},
    Command{"srem", -3, kWriteFast, 1, 1, 1, SRem, kSet, "1.0.0", "Removes members from a set"},
    Command{"sscan", -3, kReadOnly, 1, 1, 1, SScan, kSet, "2.8.0",
            "Returns some members of a set, and a cursor for the next ones"},
    Command{"sunion", -2, kReadOnly, 1, -1, 1, SUnion, kSet, "1.0.0",
            "Returns the members that any of the sets has"},
    Command{"sunionstore", -3, kGrow, 1, -1, 1, SUnionStore, kSet, "1.0.0",
            "Stores the members that any of the sets has"},
};

}  // namespace

std::span<const Command> SetCommands() { return kSetCommands; }

}  // namespace nokv::command
