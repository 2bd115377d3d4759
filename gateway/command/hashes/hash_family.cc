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
    Command{"hexpire", -6, kWriteFast, 1, 1, 1, HExpire, kHash, "7.4.0",
            "Lets fields of a hash expire after some seconds"},
    Command{"hexpireat", -6, kWriteFast, 1, 1, 1, HExpire, kHash, "7.4.0",
            "Lets fields of a hash expire at a Unix time in seconds"},
    Command{"hexpiretime", -5, kReadFast, 1, 1, 1, HTtl, kHash, "7.4.0",
            "Returns when fields of a hash expire, in Unix seconds"},
    Command{"hget", 3, kReadFast, 1, 1, 1, HGet, kHash, "2.0.0",
            "Returns the value of a field of a hash"},
    Command{"hgetall", 2, kReadOnly, 1, 1, 1, HGetAll, kHash, "2.0.0",
            "Returns all fields of a hash with their values"},
    Command{"hgetdel", -5, kWriteFast, 1, 1, 1, HGetDel, kHash, "8.0.0",
            "Returns the values of fields of a hash, and deletes them"},
    Command{"hgetex", -5, kWriteFast, 1, 1, 1, HGetEx, kHash, "8.0.0",
            "Returns the values of fields of a hash, and changes their expiry"},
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
    Command{"hpersist", -5, kWriteFast, 1, 1, 1, HPersist, kHash, "7.4.0",
            "Removes the expiry of fields of a hash"},
    Command{"hpexpire", -6, kWriteFast, 1, 1, 1, HExpire, kHash, "7.4.0",
            "Lets fields of a hash expire after some milliseconds"},
    Command{"hpexpireat", -6, kWriteFast, 1, 1, 1, HExpire, kHash, "7.4.0",
            "Lets fields of a hash expire at a Unix time in milliseconds"},
    Command{"hpexpiretime", -5, kReadFast, 1, 1, 1, HTtl, kHash, "7.4.0",
            "Returns when fields of a hash expire, in Unix milliseconds"},
    Command{"hpttl", -5, kReadFast, 1, 1, 1, HTtl, kHash, "7.4.0",
            "Returns the milliseconds until fields of a hash expire"},
    Command{"hrandfield", -2, kReadOnly, 1, 1, 1, HRandField, kHash, "6.2.0",
            "Returns random fields of a hash"},
    Command{"hscan", -3, kReadOnly, 1, 1, 1, HScan, kHash, "2.8.0",
            "Returns some fields of a hash, and a cursor for the next ones"},
    Command{"hset", -4, kGrowFast, 1, 1, 1, HSet, kHash, "2.0.0", "Sets fields of a hash"},
    Command{"hsetex", -6, kGrowFast, 1, 1, 1, HSetEx, kHash, "8.0.0",
            "Sets fields of a hash together with their expiry"},
    Command{"hsetnx", 4, kGrowFast, 1, 1, 1, HSetNx, kHash, "2.0.0",
            "Sets a field of a hash, but only if the hash doesn't have it"},
    Command{"hstrlen", 3, kReadFast, 1, 1, 1, HStrLen, kHash, "3.2.0",
            "Returns the length of the value of a field of a hash"},
    Command{"httl", -5, kReadFast, 1, 1, 1, HTtl, kHash, "7.4.0",
            "Returns the seconds until fields of a hash expire"},
    Command{"hvals", 2, kReadOnly, 1, 1, 1, HVals, kHash, "2.0.0", "Returns all values of a hash"},
};

}  // namespace

std::span<const Command> HashCommands() { return kHashCommands; }

}  // namespace nokv::command
