// Declares handlers for the command table, grouped by file. Some families, such as that for hashes,
// have a header of their own.
//
// Thread-safety: as Call.
#pragma once

#include "gateway/command/command.h"

namespace nokv::command {

// block_commands.cc
absl::Status Discard(Call& call);
absl::Status Exec(Call& call);
absl::Status Multi(Call& call);
absl::Status Unwatch(Call& call);
absl::Status Watch(Call& call);

// connection_commands.cc
absl::Status Auth(Call& call);
absl::Status Echo(Call& call);
absl::Status Follow(Call& call);
absl::Status Hello(Call& call);
absl::Status Ping(Call& call);
absl::Status Quit(Call& call);
absl::Status Reset(Call& call);
absl::Status Select(Call& call);
absl::Status Wait(Call& call);
absl::Status WaitAof(Call& call);

// client_commands.cc
absl::Status ClientGetName(Call& call);
absl::Status ClientId(Call& call);
absl::Status ClientInfo(Call& call);
absl::Status ClientList(Call& call);
absl::Status ClientNoEvict(Call& call);
absl::Status ClientNoTouch(Call& call);
absl::Status ClientReply(Call& call);
absl::Status ClientSetInfo(Call& call);
absl::Status ClientSetName(Call& call);
absl::Status ClientUnblock(Call& call);

// tracking_commands.cc
absl::Status ClientCaching(Call& call);
absl::Status ClientGetRedir(Call& call);
absl::Status ClientTracking(Call& call);
absl::Status ClientTrackingInfo(Call& call);

// client_control_commands.cc
absl::Status ClientKill(Call& call);
absl::Status ClientPause(Call& call);
absl::Status ClientUnpause(Call& call);
absl::Status Monitor(Call& call);

// command_commands.cc
absl::Status CommandAll(Call& call);
absl::Status CommandCount(Call& call);
absl::Status CommandInfo(Call& call);
absl::Status CommandList(Call& call);
absl::Status Help(Call& call);  // HELP of all commands except PUBSUB.

// docs_command.cc
absl::Status CommandDocs(Call& call);

// get_keys_command.cc
absl::Status CommandGetKeys(Call& call);
absl::Status CommandGetKeysAndFlags(Call& call);

// info_command.cc
absl::Status Info(Call& call);

// latency_commands.cc
absl::Status LatencyDoctor(Call& call);
absl::Status LatencyGraph(Call& call);
absl::Status LatencyHistogram(Call& call);
absl::Status LatencyHistory(Call& call);
absl::Status LatencyLatest(Call& call);
absl::Status LatencyReset(Call& call);

// memory_commands.cc
absl::Status MemoryDoctor(Call& call);
absl::Status MemoryMallocStats(Call& call);
absl::Status MemoryPurge(Call& call);
absl::Status MemoryStats(Call& call);
absl::Status MemoryUsage(Call& call);

// slowlog_commands.cc
absl::Status SlowLogGet(Call& call);
absl::Status SlowLogLen(Call& call);
absl::Status SlowLogReset(Call& call);

// swapdb_command.cc
absl::Status SwapDb(Call& call);

// server_commands.cc
absl::Status ConfigGet(Call& call);
absl::Status ConfigResetStat(Call& call);
absl::Status ConfigRewrite(Call& call);
absl::Status ConfigSet(Call& call);
absl::Status FlushAll(Call& call);
absl::Status FlushDb(Call& call);
absl::Status LastSave(Call& call);
absl::Status ModuleList(Call& call);
absl::Status Role(Call& call);
absl::Status Time(Call& call);

// key_commands.cc
absl::Status Copy(Call& call);
absl::Status Del(Call& call);
absl::Status Exists(Call& call);  // Also TOUCH.
absl::Status Migrate(Call& call);
absl::Status Move(Call& call);
absl::Status Rename(Call& call);
absl::Status RenameNx(Call& call);
absl::Status Type(Call& call);

// scan_commands.cc
absl::Status DbSize(Call& call);
absl::Status Keys(Call& call);
absl::Status RandomKey(Call& call);
absl::Status Scan(Call& call);

// pubsub_commands.cc
absl::Status PubSubChannels(Call& call);
absl::Status PubSubHelp(Call& call);
absl::Status PubSubNumPat(Call& call);
absl::Status PubSubNumSub(Call& call);
absl::Status PubSubShardChannels(Call& call);
absl::Status PubSubShardNumSub(Call& call);
absl::Status PublishToChannel(Call& call);
absl::Status PublishToShardChannel(Call& call);
absl::Status SubscribeChannels(Call& call);
absl::Status SubscribePatterns(Call& call);
absl::Status SubscribeShardChannels(Call& call);
absl::Status UnsubscribeChannels(Call& call);
absl::Status UnsubscribePatterns(Call& call);
absl::Status UnsubscribeShardChannels(Call& call);

// script_commands.cc
absl::Status Eval(Call& call);
absl::Status EvalRo(Call& call);
absl::Status EvalSha(Call& call);
absl::Status EvalShaRo(Call& call);
absl::Status Fcall(Call& call);
absl::Status FcallRo(Call& call);
absl::Status ScriptDebug(Call& call);
absl::Status ScriptExists(Call& call);
absl::Status ScriptFlush(Call& call);
absl::Status ScriptKill(Call& call);  // Also FUNCTION KILL.
absl::Status ScriptLoad(Call& call);

// function_commands.cc
absl::Status FunctionDelete(Call& call);
absl::Status FunctionDump(Call& call);
absl::Status FunctionFlush(Call& call);
absl::Status FunctionList(Call& call);
absl::Status FunctionLoad(Call& call);
absl::Status FunctionRestore(Call& call);
absl::Status FunctionStats(Call& call);

// sort_command.cc
absl::Status Sort(Call& call);
absl::Status SortRo(Call& call);

// dump_commands.cc
absl::Status Dump(Call& call);
absl::Status Restore(Call& call);

// object_commands.cc
absl::Status ObjectEncoding(Call& call);
absl::Status ObjectFreq(Call& call);
absl::Status ObjectIdleTime(Call& call);
absl::Status ObjectRefCount(Call& call);

// expiry_commands.cc
absl::Status Expire(Call& call);
absl::Status ExpireAt(Call& call);
absl::Status ExpireTime(Call& call);
absl::Status PExpire(Call& call);
absl::Status PExpireAt(Call& call);
absl::Status PExpireTime(Call& call);
absl::Status PTtl(Call& call);
absl::Status Persist(Call& call);
absl::Status Ttl(Call& call);

// string_commands.cc
absl::Status Append(Call& call);
absl::Status Get(Call& call);
absl::Status GetRange(Call& call);  // Also SUBSTR.
absl::Status MGet(Call& call);
absl::Status MSet(Call& call);
absl::Status MSetNx(Call& call);
absl::Status SetRange(Call& call);
absl::Status StrLen(Call& call);

// counter_commands.cc
absl::Status Decr(Call& call);
absl::Status DecrBy(Call& call);
absl::Status Incr(Call& call);
absl::Status IncrBy(Call& call);
absl::Status IncrByFloat(Call& call);

// set_command.cc
absl::Status GetDel(Call& call);
absl::Status GetEx(Call& call);
absl::Status GetSet(Call& call);
absl::Status PSetEx(Call& call);
absl::Status Set(Call& call);
absl::Status MSetEx(Call& call);
absl::Status SetEx(Call& call);
absl::Status SetNx(Call& call);

// lcs_command.cc
absl::Status Lcs(Call& call);

// bit_commands.cc
absl::Status BitCount(Call& call);
absl::Status BitOp(Call& call);
absl::Status BitPos(Call& call);
absl::Status GetBit(Call& call);
absl::Status SetBit(Call& call);

// bitfield_command.cc
absl::Status BitField(Call& call);
absl::Status BitFieldRo(Call& call);

// Returns true if the name has only printable characters and no spaces. Otherwise replies with
// "Client names cannot contain spaces ...".
bool CheckClientName(Call& call, std::string_view name);

// Returns the client's line for CLIENT LIST, without the line end. `running_bytes` is the size of
// the command that the client is running.
std::string DescribeClient(const Host& host, const Session& session, size_t running_bytes);

// Compares in a time that doesn't depend on where the texts differ. So the time reveals nothing
// about a password.
bool IsSameSecret(std::string_view a, std::string_view b);

// The types of clients for the option TYPE of CLIENT LIST and CLIENT KILL.
enum class ClientType : uint8_t {
  kNormal,
  kSubscriber,
  kReplication,  // Another gateway, which gets all messages of this one.
};

ClientType TypeOf(const Session& session);

// Returns nullopt if the type is unknown; then it has replied with an error.
std::optional<ClientType> ReadClientType(Call& call, std::string_view type);

}  // namespace nokv::command
