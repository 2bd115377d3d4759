// SWAPDB. The number of the database is part of each stored key, so all keys must be moved.
#include "gateway/command/arguments.h"
#include "gateway/command/handlers.h"
#include "gateway/command/host.h"
#include "gateway/command/memory_budget.h"
#include "gateway/types/payload.h"

#include <utility>
#include <vector>

namespace nokv::command {
namespace {

// Limit for the keys of both databases together. Each key needs two changes, and a cluster accepts
// 100,000 changes in a transaction.
constexpr size_t kKeysMax = 50'000;

struct Moved {
  int database = 0;
  std::string_view key;
  backend::Object object;
};

// Appends the objects of database `from`, as `to` will have them.
absl::Status CollectMoved(Call& call, int from, int to, const MemoryBudget& budget,
                          std::vector<Moved>* moved) {
  ASSIGN_OR_RETURN(const backend::KeyPage page,
                   call.keyspace.List({.database = from, .keys_max = kKeysMax + 1}));
  if (moved->size() + page.keys.size() > kKeysMax) {
    return ResourceExhaustedError(
        "SWAPDB moves each key, so the databases may have at most {} keys together", kKeysMax);
  }
  for (const std::string& name : page.keys) {
    const std::string_view key = call.keyspace.Keep(name);
    ASSIGN_OR_RETURN(const backend::Object* const found, call.keyspace.Find(from, key));
    if (found == nullptr) continue;
    ASSIGN_OR_RETURN(backend::Object copy, types::CopyObject(call.keyspace, *found, to, key));
    moved->push_back({.database = to, .key = key, .object = std::move(copy)});
    RETURN_IF_ERROR(budget.Check(0));
  }
  return absl::OkStatus();
}

absl::Status Swap(Call& call, int first, int second) {
  std::vector<Moved> moved;
  const MemoryBudget budget(call, "the values of SWAPDB");
  RETURN_IF_ERROR(CollectMoved(call, first, second, budget, &moved));
  RETURN_IF_ERROR(CollectMoved(call, second, first, budget, &moved));
  for (const Moved& item : moved) {
    const int from = item.database == first ? second : first;
    RETURN_IF_ERROR(call.keyspace.Remove(from, item.key).status());
  }
  for (const Moved& item : moved) {
    RETURN_IF_ERROR(call.keyspace.Put(item.database, item.key, item.object));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status SwapDb(Call& call) {
  const std::optional<int64_t> first =
      ReadInteger(call, call.arguments[1], "ERR invalid first DB index");
  if (!first) return absl::OkStatus();
  const std::optional<int64_t> second =
      ReadInteger(call, call.arguments[2], "ERR invalid second DB index");
  if (!second) return absl::OkStatus();
  const auto exists = [](int64_t number) { return number >= 0 && number < backend::kDatabases; };
  if (!exists(*first) || !exists(*second)) {
    call.reply.Error("ERR DB index is out of range");
    return absl::OkStatus();
  }
  if (*first != *second) {
    RETURN_IF_ERROR(Swap(call, static_cast<int>(*first), static_cast<int>(*second)));
  }
  call.reply.Ok();
  return absl::OkStatus();
}

}  // namespace nokv::command
