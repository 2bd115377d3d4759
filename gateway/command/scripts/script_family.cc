// Entries of the command table for scripts and functions, for example EVAL and FCALL.
#include "gateway/command/families.h"
#include "gateway/command/handlers.h"

#include <array>

namespace nokv::command {
namespace {

using enum Group;

constexpr uint32_t kEval =
    kNoScript | kStale | kSkipMonitor | kNoMandatoryKeys | kMovableKeys | kCountsKeys;
constexpr uint32_t kEvalRead = kEval | kReadOnly;
constexpr uint32_t kEvalWrite = kEval | kUsesKeys | kMayWrite;

constexpr uint32_t kReadFunctions = kNoScript | kUsesKeys;

constexpr std::array kFunction = {
    Command{"function|delete", 3, kWrite | kNoScript, 0, 0, 0, FunctionDelete, kScripting, "7.0.0",
            "Deletes a library", "<library>"},
    Command{"function|dump", 2, kReadFunctions, 0, 0, 0, FunctionDump, kScripting, "7.0.0",
            "Returns all libraries in the format of FUNCTION RESTORE"},
    Command{"function|flush", -2, kWrite | kNoScript, 0, 0, 0, FunctionFlush, kScripting, "7.0.0",
            "Deletes all libraries", "[ASYNC|SYNC]"},
    Command{"function|help", 2, kLocal, 0, 0, 0, Help, kScripting, "7.0.0", "Prints this help"},
    Command{"function|kill", 2, kNoScript | kAllowBusy, 0, 0, 0, ScriptKill, kScripting, "7.0.0",
            "Always fails, because functions that run for too long are stopped"},
    Command{"function|list", -2, kReadFunctions, 0, 0, 0, FunctionList, kScripting, "7.0.0",
            "Returns the libraries and their functions", "[LIBRARYNAME <pattern>] [WITHCODE]"},
    Command{"function|load", -3, kGrow | kNoScript, 0, 0, 0, FunctionLoad, kScripting, "7.0.0",
            "Adds a library of functions, and returns its name", "[REPLACE] <code>"},
    Command{"function|restore", -3, kGrow | kNoScript, 0, 0, 0, FunctionRestore, kScripting,
            "7.0.0", "Adds the libraries of a dump", "<dump> [FLUSH|APPEND|REPLACE]"},
    Command{"function|stats", 2, kReadFunctions | kAllowBusy, 0, 0, 0, FunctionStats, kScripting,
            "7.0.0", "Returns the numbers of libraries and functions"},
};

constexpr std::array kScript = {
    Command{"script|debug", 3, kNoScript, 0, 0, 0, ScriptDebug, kScripting, "3.2.0",
            "Accepts only NO, because scripts can't be debugged", "(YES|SYNC|NO)"},
    Command{"script|exists", -3, kNoScript, 0, 0, 0, ScriptExists, kScripting, "2.6.0",
            "Returns for each SHA1 whether the script is loaded", "<sha1> [<sha1> ...]"},
    Command{"script|flush", -2, kNoScript, 0, 0, 0, ScriptFlush, kScripting, "2.6.0",
            "Forgets all loaded scripts", "[ASYNC|SYNC]"},
    Command{"script|help", 2, kLocal, 0, 0, 0, Help, kScripting, "5.0.0", "Prints this help"},
    Command{"script|kill", 2, kNoScript | kAllowBusy, 0, 0, 0, ScriptKill, kScripting, "2.6.0",
            "Always fails, because scripts that run for too long are stopped"},
    Command{"script|load", 3, kNoScript | kStale, 0, 0, 0, ScriptLoad, kScripting, "2.6.0",
            "Loads a script without running it, and returns its SHA1", "<script>"},
};

constexpr std::array kScriptCommands = {
    Command{"eval", -3, kEvalWrite, 0, 0, 0, Eval, kScripting, "2.6.0", "Runs a Lua script"},
    Command{"eval_ro", -3, kEvalRead, 0, 0, 0, EvalRo, kScripting, "7.0.0",
            "Runs a Lua script that can't change data"},
    Command{"evalsha", -3, kEvalWrite, 0, 0, 0, EvalSha, kScripting, "2.6.0",
            "Runs a loaded Lua script"},
    Command{"evalsha_ro", -3, kEvalRead, 0, 0, 0, EvalShaRo, kScripting, "7.0.0",
            "Runs a loaded Lua script that can't change data"},
    Command{"fcall", -3, kEvalWrite, 0, 0, 0, Fcall, kScripting, "7.0.0", "Runs a function"},
    Command{"fcall_ro", -3, kEvalRead, 0, 0, 0, FcallRo, kScripting, "7.0.0",
            "Runs a function that can't change data"},
    Command{"function", -2, kUsesKeys | kMayWrite, 0, 0, 0, nullptr, kScripting, "7.0.0",
            "Commands about libraries of functions", "", kFunction},
    Command{"script", -2, 0, 0, 0, 0, nullptr, kScripting, "2.6.0", "Commands about Lua scripts",
            "", kScript},
};

}  // namespace

std::span<const Command> ScriptCommands() { return kScriptCommands; }

}  // namespace nokv::command
