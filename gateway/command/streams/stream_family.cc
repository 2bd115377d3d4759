// The commands for streams in the command table.
#include "gateway/command/families.h"
#include "gateway/command/handlers.h"
#include "gateway/command/streams/stream_commands.h"

#include <array>

namespace nokv::command {
namespace {

using enum Group;

constexpr uint32_t kReadStreams = kBlocking | kMovableKeys | kNamesStreams;

constexpr std::array kXGroup = {
    Command{"xgroup|create", -5, kGrow, 2, 2, 1, XGroupCreate, kStream, "5.0.0",
            "Creates a consumer group", "<key> <groupname> <id|$> [option]"},
    Command{"xgroup|createconsumer", 5, kGrow, 2, 2, 1, XGroupCreateConsumer, kStream, "6.2.0",
            "Creates a consumer in a group", "<key> <groupname> <consumer>"},
    Command{"xgroup|delconsumer", 5, kWrite, 2, 2, 1, XGroupDelConsumer, kStream, "5.0.0",
            "Removes a consumer and its pending entries", "<key> <groupname> <consumer>"},
    Command{"xgroup|destroy", 4, kWrite, 2, 2, 1, XGroupDestroy, kStream, "5.0.0",
            "Removes a consumer group", "<key> <groupname>"},
    Command{"xgroup|help", 2, kLocal, 0, 0, 0, Help, kStream, "5.0.0", "Prints this help"},
    Command{"xgroup|setid", -5, kWrite, 2, 2, 1, XGroupSetId, kStream, "5.0.0",
            "Sets the last entry that a group has read",
            "<key> <groupname> <id|$> [ENTRIESREAD entries_read]"},
};

constexpr std::array kXInfo = {
    Command{"xinfo|consumers", 4, kReadOnly, 2, 2, 1, XInfoConsumers, kStream, "5.0.0",
            "Shows the consumers of a group", "<key> <groupname>"},
    Command{"xinfo|groups", 3, kReadOnly, 2, 2, 1, XInfoGroups, kStream, "5.0.0",
            "Shows the consumer groups of a stream", "<key>"},
    Command{"xinfo|help", 2, kLocal, 0, 0, 0, Help, kStream, "5.0.0", "Prints this help"},
    Command{"xinfo|stream", -3, kReadOnly, 2, 2, 1, XInfoStream, kStream, "5.0.0", "Shows a stream",
            "<key> [FULL [COUNT <count>]]"},
};

constexpr std::array kStreamCommands = {
    Command{"xack", -4, kWriteFast, 1, 1, 1, XAck, kStream, "5.0.0",
            "Acknowledges entries, so that they are no longer pending"},
    Command{"xadd", -5, kGrowFast, 1, 1, 1, XAdd, kStream, "5.0.0", "Adds an entry to a stream"},
    Command{"xautoclaim", -6, kWriteFast, 1, 1, 1, XAutoClaim, kStream, "6.2.0",
            "Gives a consumer the entries that have been pending for a long time"},
    Command{"xclaim", -6, kWriteFast, 1, 1, 1, XClaim, kStream, "5.0.0",
            "Gives a consumer the pending entries with these IDs"},
    Command{"xdel", -3, kWriteFast, 1, 1, 1, XDel, kStream, "5.0.0",
            "Removes entries from a stream"},
    Command{"xgroup", -2, kUsesKeys | kMayWrite, 0, 0, 0, nullptr, kStream, "5.0.0",
            "Commands about consumer groups", "", kXGroup},
    Command{"xinfo", -2, 0, 0, 0, 0, nullptr, kStream, "5.0.0", "Commands that show streams", "",
            kXInfo},
    Command{"xlen", 2, kReadFast, 1, 1, 1, XLen, kStream, "5.0.0",
            "Returns the number of entries of a stream"},
    Command{"xpending", -3, kReadOnly, 1, 1, 1, XPending, kStream, "5.0.0",
            "Returns the entries that nobody has acknowledged yet"},
    Command{"xrange", -4, kReadOnly, 1, 1, 1, XRange, kStream, "5.0.0",
            "Returns the entries in a range of IDs"},
    Command{"xread", -4, kReadOnly | kReadStreams, 0, 0, 0, XRead, kStream, "5.0.0",
            "Returns the entries of streams after certain IDs, or waits for some"},
    Command{"xreadgroup", -7, kWrite | kReadStreams, 0, 0, 0, XRead, kStream, "5.0.0",
            "Returns entries that no other consumer of the group has got, or waits for some"},
    Command{"xrevrange", -4, kReadOnly, 1, 1, 1, XRevRange, kStream, "5.0.0",
            "Returns the entries in a range of IDs, the last one first"},
    Command{"xsetid", -3, kGrowFast, 1, 1, 1, XSetId, kStream, "5.0.0",
            "Sets the last ID of a stream"},
    Command{"xtrim", -4, kWrite, 1, 1, 1, XTrim, kStream, "5.0.0",
            "Removes the first entries of a stream"},
};

}  // namespace

std::span<const Command> StreamCommands() { return kStreamCommands; }

}  // namespace nokv::command
