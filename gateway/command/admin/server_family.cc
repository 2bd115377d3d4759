// The commands in the command table that show what the server does, and the commands for whole
// databases. Keep commands and subcommands in alphabetical order.
#include "gateway/command/admin/save_commands.h"
#include "gateway/command/families.h"
#include "gateway/command/handlers.h"

#include <array>

namespace nokv::command {
namespace {

using enum Group;

constexpr uint32_t kLogUse = kAdmin | kLocal;
constexpr uint32_t kSaveUse = kAdmin | kNoScript | kNoAsyncLoading;

constexpr std::array kLatency = {
    Command{"latency|doctor", 2, kAdminUse, 0, 0, 0, LatencyDoctor, kServer, "2.8.13",
            "Summarises the slow commands for people"},
    Command{"latency|graph", 3, kAdminUse, 0, 0, 0, LatencyGraph, kServer, "2.8.13",
            "Draws the times of slow commands", "<event>"},
    Command{"latency|help", 2, kLocal, 0, 0, 0, Help, kServer, "2.8.13", "Prints this help"},
    Command{"latency|histogram", -2, kAdminUse, 0, 0, 0, LatencyHistogram, kServer, "7.0.0",
            "Counts the calls of commands by their duration", "[<command-name> ...]"},
    Command{"latency|history", 3, kAdminUse, 0, 0, 0, LatencyHistory, kServer, "2.8.13",
            "Returns the times of slow commands", "<event>"},
    Command{"latency|latest", 2, kAdminUse, 0, 0, 0, LatencyLatest, kServer, "2.8.13",
            "Returns the last slow command of each event"},
    Command{"latency|reset", -2, kAdminUse, 0, 0, 0, LatencyReset, kServer, "2.8.13",
            "Forgets the times of slow commands", "[<event> ...]"},
};

constexpr std::array kMemory = {
    Command{"memory|doctor", 2, 0, 0, 0, 0, MemoryDoctor, kServer, "4.0.0",
            "Describes the use of memory for people"},
    Command{"memory|help", 2, kLocal, 0, 0, 0, Help, kServer, "4.0.0", "Prints this help"},
    Command{"memory|malloc-stats", 2, 0, 0, 0, 0, MemoryMallocStats, kServer, "4.0.0",
            "Returns the report of the allocator"},
    Command{"memory|purge", 2, 0, 0, 0, 0, MemoryPurge, kServer, "4.0.0",
            "Returns unused memory to the system"},
    Command{"memory|stats", 2, 0, 0, 0, 0, MemoryStats, kServer, "4.0.0",
            "Returns figures about the memory of the process"},
    Command{"memory|usage", -3, kReadOnly, 2, 2, 1, MemoryUsage, kServer, "4.0.0",
            "Estimates the size of a key and its value", "<key> [SAMPLES <count>]"},
};

constexpr std::array kModule = {
    Command{"module|help", 2, kLocal, 0, 0, 0, Help, kServer, "5.0.0", "Prints this help"},
    Command{"module|list", 2, kAdmin | kNoScript, 0, 0, 0, ModuleList, kServer, "4.0.0",
            "Returns an empty list, because there are no modules"},
};

constexpr std::array kSlowLog = {
    Command{"slowlog|get", -2, kLogUse, 0, 0, 0, SlowLogGet, kServer, "2.2.12",
            "Returns the latest slow commands: 10, or all for -1", "[<count>]"},
    Command{"slowlog|help", 2, kLocal, 0, 0, 0, Help, kServer, "6.2.0", "Prints this help"},
    Command{"slowlog|len", 2, kLogUse, 0, 0, 0, SlowLogLen, kServer, "2.2.12",
            "Returns the number of logged slow commands"},
    Command{"slowlog|reset", 2, kLogUse, 0, 0, 0, SlowLogReset, kServer, "2.2.12",
            "Empties the log of slow commands"},
};

constexpr std::array kServerCommands = {
    Command{"bgsave", -1, kSaveUse, 0, 0, 0, BgSave, kServer, "1.0.0",
            "Begins to write all data to the RDB file"},
    Command{"dbsize", 1, kReadFast, 0, 0, 0, DbSize, kServer, "1.0.0",
            "Returns the number of keys"},
    Command{"flushall", -1, kWrite | kDangerous, 0, 0, 0, FlushAll, kServer, "1.0.0",
            "Deletes all keys of all databases"},
    Command{"flushdb", -1, kWrite | kDangerous, 0, 0, 0, FlushDb, kServer, "1.0.0",
            "Deletes all keys of this database"},
    Command{"lastsave", 1, kLocal | kFast, 0, 0, 0, LastSave, kServer, "1.0.0",
            "Returns the time of the last successful save"},
    Command{"latency", -2, 0, 0, 0, 0, nullptr, kServer, "2.8.13",
            "Commands about the times that commands take", "", kLatency},
    Command{"memory", -2, 0, 0, 0, 0, nullptr, kServer, "4.0.0", "Commands about memory", "",
            kMemory},
    Command{"module", -2, 0, 0, 0, 0, nullptr, kServer, "4.0.0", "Commands about modules", "",
            kModule},
    Command{"monitor", 1, kAdminUse, 0, 0, 0, Monitor, kServer, "1.0.0",
            "Shows every command that the server runs from now on"},
    Command{"psync", -3, kSaveUse | kNoMulti, 0, 0, 0, PSync, kServer, "2.8.0",
            "Fails, because this server has no replicas"},
    Command{"replconf", -1, kAdminUse | kAllowBusy, 0, 0, 0, ReplConf, kServer, "3.0.0",
            "Sets the options of SYNC"},
    Command{"role", 1, kNoScript | kLocal | kFast, 0, 0, 0, Role, kServer, "2.8.12",
            "Says that this server is no replica"},
    Command{"save", 1, kSaveUse | kNoMulti, 0, 0, 0, Save, kServer, "1.0.0",
            "Writes all data to the RDB file"},
    Command{"slowlog", -2, 0, 0, 0, 0, nullptr, kServer, "2.2.12", "Commands about slow commands",
            "", kSlowLog},
    Command{"swapdb", 3, kWriteFast | kDangerous, 0, 0, 0, SwapDb, kServer, "4.0.0",
            "Exchanges the keys of two databases"},
    Command{"sync", 1, kSaveUse | kNoMulti, 0, 0, 0, Sync, kServer, "1.0.0",
            "Sends all data as an RDB file, for redis-cli --rdb"},
    Command{"time", 1, kLocal | kFast, 0, 0, 0, Time, kServer, "2.6.0",
            "Returns the server's time"},
};

}  // namespace

std::span<const Command> ServerCommands() { return kServerCommands; }

}  // namespace nokv::command
