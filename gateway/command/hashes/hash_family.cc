// The commands for hashes in the command table.
#include "gateway/command/families.h"
#include "gateway/command/hashes/hash_commands.h"

#include <array>

namespace nokv::command {
namespace {

using enum Group;

constexpr std::array kHashCommands = {
    Command{"hdel", -3, kWriteFast, 1, 1, 1, HDel, kHash, "2.0.0", "Deletes fields of a hash"},
    Command{"hexists", 3, kReadFast, 1, 1, 1, HExists, kHash, "2.0.0",
            "Returns whether a hash has a field"},
    Command{"hget", 3, kReadFast, 1, 1, 1, HGet, kHash, "2.0.0",
            "Returns the value of a field of a hash"},
    Command{"hgetall", 2, kReadOnly, 1, 1, 1, HGetAll, kHash, "2.0.0",
            "Returns all fields of a hash with their values"},
    Command{"hincrby", 4, kGrowFast, 1, 1, 1, HIncrBy, kHash, "2.0.0",
            "Adds a number to the integer in a field of a hash"},
    Command{"hincrbyfloat", 4, kGrowFast, 1, 1, 1, HIncrByFloat, kHash, "2.6.0",
            "Adds a number to the decimal number in a field of a hash"},
    Command{"hkeys", 2, kReadOnly, 1, 1, 1, HKeys, kHash, "2.0.0",
            "Returns the names of all fields of a hash"},
    Command{"hlen", 2, kReadFast, 1, 1, 1, HLen, kHash, "2.0.0",
            "Returns the number of fields of a hash"},
    Command{"hmget", -3, kReadFast, 1, 1, 1, HMGet, kHash, "2.0.0",
            "Returns the values of several fields of a hash"},
    Command{"hmset", -4, kGrowFast, 1, 1, 1, HSet, kHash, "2.0.0",
            "Sets fields of a hash: the old name of HSET"},
    Command{"hrandfield", -2, kReadOnly, 1, 1, 1, HRandField, kHash, "6.2.0",
            "Returns random fields of a hash"},
    Command{"hscan", -3, kReadOnly, 1, 1, 1, HScan, kHash, "2.8.0",
            "Returns some fields of a hash, and a cursor for the next ones"},
    Command{"hset", -4, kGrowFast, 1, 1, 1, HSet, kHash, "2.0.0", "Sets fields of a hash"},
    Command{"hsetnx", 4, kGrowFast, 1, 1, 1, HSetNx, kHash, "2.0.0",
            "Sets a field of a hash, but only if the hash doesn't have it"},
    Command{"hstrlen", 3, kReadFast, 1, 1, 1, HStrLen, kHash, "3.2.0",
            "Returns the length of the value of a field of a hash"},
    Command{"hvals", 2, kReadOnly, 1, 1, 1, HVals, kHash, "2.0.0", "Returns all values of a hash"},
};

}  // namespace

std::span<const Command> HashCommands() { return kHashCommands; }

}  // namespace nokv::command
