// OBJECT and its subcommands.
//
// Objects are not stored as in Redis. So these commands reply what Redis would reply for an object
// that was just set.
#include "gateway/command/handlers.h"
#include "gateway/command/host.h"
#include "gateway/command/strings.h"
#include "gateway/resp/integer.h"
#include "gateway/types/hash.h"
#include "gateway/types/set.h"
#include "gateway/types/sorted_set.h"

namespace nokv::command {
namespace {

// Replies with `answer(object)`, or with null if the key is absent.
template <typename Answer>
absl::Status AnswerObject(Call& call, Answer&& answer) {
  ASSIGN_OR_RETURN(const backend::Object* object,
                   call.keyspace.Find(call.database, call.arguments[2]));
  object == nullptr ? call.reply.Null() : answer(*object);
  return absl::OkStatus();
}

std::string_view EncodingOfString(std::string_view text) {
  constexpr size_t kEmbeddedBytesMax = 44;
  if (resp::ParseInteger(text)) return "int";
  return text.size() <= kEmbeddedBytesMax ? "embstr" : "raw";
}

std::string_view EncodingName(Call& call, const backend::Object& object) {
  const std::string_view key = call.arguments[2];
  switch (object.type) {
    case backend::ObjectType::kString:
      return object.collection ? "raw" : EncodingOfString(object.payload);
    case backend::ObjectType::kList:
      return "quicklist";
    case backend::ObjectType::kSet: {
      const types::Set set(call.keyspace, call.database, key, &object);
      return set.is_hashtable() ? "hashtable" : "intset";
    }
    case backend::ObjectType::kSortedSet: {
      const types::SortedSet set(call.keyspace, call.database, key, &object);
      return set.is_skiplist() ? "skiplist" : "listpack";
    }
    case backend::ObjectType::kHash: {
      const types::Hash hash(call.keyspace, call.database, key, &object);
      if (hash.is_hashtable()) return "hashtable";
      return hash.had_expiry() ? "listpackex" : "listpack";
    }
    case backend::ObjectType::kStream:
      return "stream";
  }
  return "unknown";
}

bool HasLfuPolicy(const Host& host) {
  return host.tracks_usage() &&
         host.size_limit->settings().policy.order == backend::EvictionOrder::kLfu;
}

backend::KeyUsage UsageOfKey(Call& call) {
  if (!call.host.tracks_usage()) return {};
  return call.host.size_limit->UsageOf(call.database, call.arguments[2]);
}

void RefuseForPolicy(Call& call, std::string_view cause) {
  call.reply.Error(fmt::format(
      "ERR An LFU maxmemory policy is {} not tracked. Please note that when switching between "
      "policies at runtime LRU and LFU data will take some time to adjust.",
      cause));
}

}  // namespace

absl::Status ObjectEncoding(Call& call) {
  return AnswerObject(
      call, [&](const backend::Object& object) { call.reply.Bulk(EncodingName(call, object)); });
}

absl::Status ObjectFreq(Call& call) {
  return AnswerObject(call, [&](const backend::Object&) {
    if (HasLfuPolicy(call.host)) return call.reply.Integer(UsageOfKey(call).frequency);
    RefuseForPolicy(call, "not selected, access frequency");
  });
}

absl::Status ObjectIdleTime(Call& call) {
  return AnswerObject(call, [&](const backend::Object&) {
    if (HasLfuPolicy(call.host)) return RefuseForPolicy(call, "selected, idle time");
    call.reply.Integer(static_cast<int64_t>(UsageOfKey(call).idle_ms / 1000));
  });
}

absl::Status ObjectRefCount(Call& call) {
  constexpr int64_t kSharedIntegers = 10'000;  // Redis shares the objects of small integers.
  return AnswerObject(call, [&](const backend::Object& object) {
    const bool is_string = object.type == backend::ObjectType::kString;
    const int64_t value = is_string ? resp::ParseInteger(NumberText(object)).value_or(-1) : -1;
    call.reply.Integer(value >= 0 && value < kSharedIntegers ? INT32_MAX : 1);
  });
}

}  // namespace nokv::command
