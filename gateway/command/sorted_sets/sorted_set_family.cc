// The commands for sorted sets in the command table.
#include "gateway/command/families.h"
#include "gateway/command/sorted_sets/sorted_set_commands.h"

#include <array>

namespace nokv::command {
namespace {

using enum Group;

constexpr uint32_t kReadMovable = kReadOnly | kMovableKeys;
constexpr uint32_t kGrowMovable = kGrow | kMovableKeys;

constexpr uint32_t kWaitsForMember = kWriteFast | kNoScript | kBlocking;

constexpr std::array kSortedSetCommands = {
    Command{"bzmpop", -5, kWrite | kBlocking | kMovableKeys | kCountsKeys, 0, 0, 0, BZMPop,
            kSortedSet, "7.0.0", "Like ZMPOP, but waits until there is a member"},
    Command{"bzpopmax", -3, kWaitsForMember, 1, -2, 1, BZPopMax, kSortedSet, "5.0.0",
            "Removes and returns the member with the highest score, or waits for one"},
    Command{"bzpopmin", -3, kWaitsForMember, 1, -2, 1, BZPopMin, kSortedSet, "5.0.0",
            "Removes and returns the member with the lowest score, or waits for one"},
    Command{"zadd", -4, kGrowFast, 1, 1, 1, ZAdd, kSortedSet, "1.2.0",
            "Adds members to a sorted set, or changes their scores"},
    Command{"zcard", 2, kReadFast, 1, 1, 1, ZCard, kSortedSet, "1.2.0",
            "Returns the number of members of a sorted set"},
    Command{"zcount", 4, kReadFast, 1, 1, 1, ZCount, kSortedSet, "2.0.0",
            "Returns the number of members in a range of scores"},
    Command{"zdiff", -3, kReadMovable, 0, 0, 0, ZDiff, kSortedSet, "6.2.0",
            "Returns the members of the first sorted set that no other has"},
    Command{"zdiffstore", -4, kGrowMovable, 1, 1, 1, ZDiffStore, kSortedSet, "6.2.0",
            "Stores the members of the first sorted set that no other has"},
    Command{"zincrby", 4, kGrowFast, 1, 1, 1, ZAdd, kSortedSet, "1.2.0",
            "Adds a number to the score of a member"},
    Command{"zinter", -3, kReadMovable, 0, 0, 0, ZInter, kSortedSet, "6.2.0",
            "Returns the members that all sorted sets have"},
    Command{"zintercard", -3, kReadMovable, 0, 0, 0, ZInterCard, kSortedSet, "7.0.0",
            "Returns the number of members that all sorted sets have"},
    Command{"zinterstore", -4, kGrowMovable, 1, 1, 1, ZInterStore, kSortedSet, "2.0.0",
            "Stores the members that all sorted sets have"},
    Command{"zlexcount", 4, kReadFast, 1, 1, 1, ZLexCount, kSortedSet, "2.8.9",
            "Returns the number of members in a range of names"},
    Command{"zmpop", -4, kWrite | kMovableKeys, 0, 0, 0, ZMPop, kSortedSet, "7.0.0",
            "Removes the first or the last members of the first sorted set that exists"},
    Command{"zmscore", -3, kReadFast, 1, 1, 1, ZMScore, kSortedSet, "6.2.0",
            "Returns the scores of several members"},
    Command{"zpopmax", -2, kWriteFast, 1, 1, 1, ZPopMax, kSortedSet, "5.0.0",
            "Removes the members with the highest scores and returns them"},
    Command{"zpopmin", -2, kWriteFast, 1, 1, 1, ZPopMin, kSortedSet, "5.0.0",
            "Removes the members with the lowest scores and returns them"},
    Command{"zrandmember", -2, kReadOnly, 1, 1, 1, ZRandMember, kSortedSet, "6.2.0",
            "Returns random members of a sorted set"},
    Command{"zrange", -4, kReadOnly, 1, 1, 1, ZRange, kSortedSet, "1.2.0",
            "Returns the members in a range of ranks, scores or names"},
    Command{"zrangebylex", -4, kReadOnly, 1, 1, 1, ZRangeByLex, kSortedSet, "2.8.9",
            "Returns the members in a range of names: an old form of ZRANGE"},
    Command{"zrangebyscore", -4, kReadOnly, 1, 1, 1, ZRangeByScore, kSortedSet, "1.0.5",
            "Returns the members in a range of scores: an old form of ZRANGE"},
    Command{"zrangestore", -5, kGrow, 1, 2, 1, ZRangeStore, kSortedSet, "6.2.0",
            "Stores the members in a range of ranks, scores or names"},
    Command{"zrank", -3, kReadFast, 1, 1, 1, ZRank, kSortedSet, "2.0.0",
            "Returns the rank of a member, counted from the lowest score"},
    Command{"zrem", -3, kWriteFast, 1, 1, 1, ZRem, kSortedSet, "1.2.0",
            "Removes members from a sorted set"},
    Command{"zremrangebylex", 4, kWrite, 1, 1, 1, ZRemRangeByLex, kSortedSet, "2.8.9",
            "Removes the members in a range of names"},
    Command{"zremrangebyrank", 4, kWrite, 1, 1, 1, ZRemRangeByRank, kSortedSet, "2.0.0",
            "Removes the members in a range of ranks"},
    Command{"zremrangebyscore", 4, kWrite, 1, 1, 1, ZRemRangeByScore, kSortedSet, "1.2.0",
            "Removes the members in a range of scores"},
    Command{
        "zrevrange", -4, kReadOnly, 1, 1, 1, ZRevRange, kSortedSet, "1.2.0",
        "Returns the members in a range of ranks from the highest score on: an old form of ZRANGE"},
    Command{"zrevrangebylex", -4, kReadOnly, 1, 1, 1, ZRevRangeByLex, kSortedSet, "2.8.9",
            "Returns the members in a range of names, the last one first: an old form of ZRANGE"},
    Command{"zrevrangebyscore", -4, kReadOnly, 1, 1, 1, ZRevRangeByScore, kSortedSet, "2.2.0",
            "Returns the members in a range of scores, the last one first: an old form of ZRANGE"},
    Command{"zrevrank", -3, kReadFast, 1, 1, 1, ZRank, kSortedSet, "2.0.0",
            "Returns the rank of a member, counted from the highest score"},
    Command{
        "zscan", -3, kReadOnly, 1, 1, 1, ZScan, kSortedSet, "2.8.0",
        "Returns some members of a sorted set with their scores, and a cursor for the next ones"},
    Command{"zscore", 3, kReadFast, 1, 1, 1, ZScore, kSortedSet, "1.2.0",
            "Returns the score of a member"},
    Command{"zunion", -3, kReadMovable, 0, 0, 0, ZUnion, kSortedSet, "6.2.0",
            "Returns the members that any of the sorted sets has"},
    Command{"zunionstore", -4, kGrowMovable, 1, 1, 1, ZUnionStore, kSortedSet, "2.0.0",
            "Stores the members that any of the sorted sets has"},
};

}  // namespace

std::span<const Command> SortedSetCommands() { return kSortedSetCommands; }

}  // namespace nokv::command
