// The commands for lists in the command table.
#include "gateway/command/families.h"
#include "gateway/command/lists/list_commands.h"

#include <array>

namespace nokv::command {
namespace {

using enum Group;

constexpr uint32_t kWaits = kWrite | kNoScript | kBlocking;

constexpr std::array kListCommands = {
    Command{"blmove", 6, kWaits | kDenyOom, 1, 2, 1, BLMove, kList, "6.2.0",
            "Like LMOVE, but waits until there is an element"},
    Command{"blmpop", -5, kWrite | kBlocking | kMovableKeys | kCountsKeys, 0, 0, 0, BLMPop, kList,
            "7.0.0", "Like LMPOP, but waits until there is an element"},
    Command{"blpop", -3, kWaits, 1, -2, 1, BLPop, kList, "2.0.0",
            "Removes and returns the first element of a list, or waits for one"},
    Command{"brpop", -3, kWaits, 1, -2, 1, BRPop, kList, "2.0.0",
            "Removes and returns the last element of a list, or waits for one"},
    Command{"brpoplpush", 4, kWaits | kDenyOom, 1, 2, 1, BRPopLPush, kList, "2.2.0",
            "Like RPOPLPUSH, but waits until there is an element"},
    Command{"lindex", 3, kReadOnly, 1, 1, 1, LIndex, kList, "1.0.0",
            "Returns an element of a list by its index"},
    Command{"linsert", 5, kGrow, 1, 1, 1, LInsert, kList, "2.2.0",
            "Inserts an element before or after another one"},
    Command{"llen", 2, kReadFast, 1, 1, 1, LLen, kList, "1.0.0", "Returns the length of a list"},
    Command{"lmove", 5, kGrow, 1, 2, 1, LMove, kList, "6.2.0",
            "Moves an element from an end of a list to an end of another list"},
    Command{"lmpop", -4, kWrite | kMovableKeys, 0, 0, 0, LMPop, kList, "7.0.0",
            "Removes and returns elements of the first list that has any"},
    Command{"lpop", -2, kWriteFast, 1, 1, 1, LPop, kList, "1.0.0",
            "Removes and returns the first elements of a list"},
    Command{"lpos", -3, kReadOnly, 1, 1, 1, LPos, kList, "6.0.6",
            "Returns the indexes of equal elements of a list"},
    Command{"lpush", -3, kGrowFast, 1, 1, 1, LPush, kList, "1.0.0",
            "Adds elements to the start of a list"},
    Command{"lpushx", -3, kGrowFast, 1, 1, 1, LPushX, kList, "2.2.0",
            "Adds elements to the start of a list, but only if the list exists"},
    Command{"lrange", 4, kReadOnly, 1, 1, 1, LRange, kList, "1.0.0", "Returns a part of a list"},
    Command{"lrem", 4, kWrite, 1, 1, 1, LRem, kList, "1.0.0", "Removes equal elements of a list"},
    Command{"lset", 4, kGrow, 1, 1, 1, LSet, kList, "1.0.0",
            "Replaces an element of a list by its index"},
    Command{"ltrim", 4, kWrite, 1, 1, 1, LTrim, kList, "1.0.0",
            "Removes all elements of a list outside of a range"},
    Command{"rpop", -2, kWriteFast, 1, 1, 1, RPop, kList, "1.0.0",
            "Removes and returns the last elements of a list"},
    Command{"rpoplpush", 3, kGrow, 1, 2, 1, RPopLPush, kList, "1.2.0",
            "Moves the last element of a list to the start of another list"},
    Command{"rpush", -3, kGrowFast, 1, 1, 1, RPush, kList, "1.0.0",
            "Adds elements to the end of a list"},
    Command{"rpushx", -3, kGrowFast, 1, 1, 1, RPushX, kList, "2.2.0",
            "Adds elements to the end of a list, but only if the list exists"},
};

}  // namespace

std::span<const Command> ListCommands() { return kListCommands; }

}  // namespace nokv::command
