// The commands for HyperLogLogs in the command table.
#include "gateway/command/families.h"
#include "gateway/command/strings/hyperloglog_commands.h"

#include <array>

namespace nokv::command {
namespace {

constexpr std::array kHyperLogLogCommands = {
    Command{"pfadd", -2, kGrowFast, 1, 1, 1, PfAdd, Group::kHyperLogLog, "2.8.9",
            "Adds elements to a HyperLogLog, which estimates the number of different ones"},
    Command{"pfcount", -2, kReadOnly | kMayWrite, 1, -1, 1, PfCount, Group::kHyperLogLog, "2.8.9",
            "Returns the estimated number of different elements of HyperLogLogs"},
    Command{"pfdebug", 3, kGrow | kAdmin, 2, 2, 1, PfDebug, Group::kHyperLogLog, "2.8.9",
            "Shows how a HyperLogLog is stored, or makes it dense"},
    Command{"pfmerge", -2, kGrow, 1, -1, 1, PfMerge, Group::kHyperLogLog, "2.8.9",
            "Adds the elements of HyperLogLogs to the first one"},
    Command{"pfselftest", 1, kAdmin, 0, 0, 0, PfSelfTest, Group::kHyperLogLog, "2.8.9",
            "Tests the HyperLogLogs of this program"},
};

}  // namespace

std::span<const Command> PfCommands() { return kHyperLogLogCommands; }

}  // namespace nokv::command
