// MEMORY and its subcommands.
#include "gateway/command/arguments.h"
#include "gateway/command/handlers.h"
#include "gateway/command/host.h"
#include "gateway/script/loaded_functions.h"
#include "gateway/script/scripts.h"
#include "gateway/types/hash.h"
#include "gateway/types/list.h"
#include "gateway/types/long_records.h"
#include "gateway/types/members.h"
#include "gateway/types/set.h"
#include "gateway/types/sorted_set.h"
#include "gateway/types/stream.h"
#include "gateway/types/string_value.h"

#include <algorithm>

namespace nokv::command {
namespace {

constexpr uint64_t kSamples = 5;
constexpr uint64_t kEntryBytes = 32;  // Key prefix, expiry and length fields of an entry on disk.

struct Sample {
  uint64_t elements = 0;
  uint64_t bytes = 0;

  void Add(size_t size) {
    ++elements;
    bytes += kEntryBytes + size;
  }

  // Estimates the size of `total` elements from the sample.
  uint64_t Extrapolate(uint64_t total) const {
    const double average = static_cast<double>(bytes) / static_cast<double>(elements);
    return elements == 0 ? 0 : static_cast<uint64_t>(average * static_cast<double>(total));
  }
};

absl::StatusOr<uint64_t> ListBytes(Call& call, const backend::Object& object, uint64_t samples) {
  ASSIGN_OR_RETURN(const types::List list,
                   types::List::Open(call.keyspace, call.database, call.arguments[2], &object));
  Sample sample;
  RETURN_IF_ERROR(list.Visit({.end = samples}, [&](uint64_t, std::string_view element) {
    sample.Add(element.size());
    return true;
  }));
  return sample.Extrapolate(list.size());
}

// Returns how many members a large hash, set or sorted set has.
uint64_t CountMembers(Call& call, const backend::Object& object) {
  const std::string_view key = call.arguments[2];
  if (object.type == backend::ObjectType::kHash) {
    return types::Hash(call.keyspace, call.database, key, &object).size();
  }
  if (object.type == backend::ObjectType::kSet) {
    return types::Set(call.keyspace, call.database, key, &object).size();
  }
  return types::SortedSet(call.keyspace, call.database, key, &object).size();
}

absl::StatusOr<uint64_t> StreamBytes(Call& call, const backend::Object& object, uint64_t samples) {
  ASSIGN_OR_RETURN(types::Stream stream,
                   types::Stream::Open(call.keyspace, call.database, call.arguments[2], &object));
  Sample sample;
  RETURN_IF_ERROR(stream.Visit({.count = samples}, [&](const types::StreamEntry& entry) {
    sample.Add(types::kStreamIdBytes + types::TotalBytes(entry.words));
    return true;
  }));
  return sample.Extrapolate(stream.state().size);
}

// Extrapolates from the first chunks, so the zeros that a sparse bitmap doesn't store don't count.
absl::StatusOr<uint64_t> ChunksBytes(Call& call, const backend::Object& object, uint64_t samples) {
  const types::String text(call.keyspace, call.database, call.arguments[2], &object);
  Sample sample;
  uint64_t end = text.size();  // Of the sampled bytes.
  RETURN_IF_ERROR(text.VisitStored({}, [&](const types::StringPart& part) {
    sample.Add(part.bytes.size());
    if (sample.elements == samples) end = part.end();
    return sample.elements < samples;
  }));
  return end == 0 ? 0 : sample.bytes * text.size() / end;
}

// Estimates the size of a large value's records.
absl::StatusOr<uint64_t> RecordBytes(Call& call, const backend::Object& object, uint64_t samples) {
  if (object.type == backend::ObjectType::kString) return ChunksBytes(call, object, samples);
  if (object.type == backend::ObjectType::kList) return ListBytes(call, object, samples);
  if (object.type == backend::ObjectType::kStream) return StreamBytes(call, object, samples);
  Sample sample;
  backend::RecordRange range = types::AllMembers(object.collection);
  range.records_max = static_cast<size_t>(samples);
  const auto add = [&](size_t, const backend::Record& record) {
    sample.Add(record.key.size() + record.value.size());
    return true;
  };
  RETURN_IF_ERROR(types::VisitWholeRecords(call.keyspace, object, {&range, 1}, add));
  // For each member, a sorted set has another record in the order of the scores.
  const uint64_t records = object.type == backend::ObjectType::kSortedSet ? 2 : 1;
  return sample.Extrapolate(records * CountMembers(call, object));
}

// These add a name and its value to the reply of MEMORY STATS.
void AddNumber(resp::Writer& reply, std::string_view name, uint64_t value) {
  reply.Bulk(name);
  reply.Integer(static_cast<int64_t>(value));
}

void AddRatio(resp::Writer& reply, std::string_view name, double value) {
  reply.Bulk(name);
  reply.Double(value);
}

void AddDatabase(resp::Writer& reply, int number) {
  reply.Bulk(fmt::format("db.{}", number));
  reply.Map(3);
  AddNumber(reply, "overhead.hashtable.main", 0);
  AddNumber(reply, "overhead.hashtable.expires", 0);
  AddNumber(reply, "overhead.hashtable.slot-to-keys", 0);
}

}  // namespace

absl::Status MemoryDoctor(Call& call) {
  const ProcessFigures figures = call.host.process.figures();
  call.reply.Verbatim(fmt::format(
      "The process has {} MiB of memory. --memory limits what the database uses of it, and "
      "maxmemory-clients limits what clients use.\n",
      figures.memory_bytes >> 20));
  return absl::OkStatus();
}

absl::Status MemoryMallocStats(Call& call) {
  call.reply.Verbatim(call.host.process.allocator_report());
  return absl::OkStatus();
}

absl::Status MemoryPurge(Call& call) {
  call.host.process.purge_memory();
  call.reply.Ok();
  return absl::OkStatus();
}

// Replies with the same fields as Redis. Fields without a meaning here are 0, or 1 for a ratio.
absl::Status MemoryStats(Call& call) {
  const Host& host = call.host;
  const ProcessFigures figures = host.process.figures();
  const uint64_t scripts =
      host.scripting.scripts == nullptr ? 0 : host.scripting.scripts->memory_bytes();
  const uint64_t functions =
      host.scripting.functions == nullptr ? 0 : host.scripting.functions->memory_bytes();
  uint64_t clients = 0;
  for (const auto& [id, session] : host.clients.sessions) clients += session->output.capacity();
  std::vector<int> databases;
  uint64_t keys = 0;
  for (int i = 0; i < backend::kDatabases; ++i) {
    const uint64_t count = host.backend.Counts(i).keys;
    if (count > 0) databases.push_back(i);
    keys += count;
  }
  const uint64_t used = figures.memory_bytes;
  const uint64_t overhead = std::min(used, clients + scripts + functions);
  const double peak = static_cast<double>(std::max<uint64_t>(figures.memory_peak_bytes, 1));

  resp::Writer& reply = call.reply;
  reply.Map(27 + databases.size());
  AddNumber(reply, "peak.allocated", figures.memory_peak_bytes);
  AddNumber(reply, "total.allocated", used);
  AddNumber(reply, "startup.allocated", 0);
  AddNumber(reply, "replication.backlog", 0);
  AddNumber(reply, "clients.slaves", 0);
  AddNumber(reply, "clients.normal", clients);
  AddNumber(reply, "cluster.links", 0);
  AddNumber(reply, "aof.buffer", 0);
  AddNumber(reply, "lua.caches", scripts);
  AddNumber(reply, "functions.caches", functions);
  for (const int database : databases) AddDatabase(reply, database);
  AddNumber(reply, "overhead.total", overhead);
  AddNumber(reply, "keys.count", keys);
  AddNumber(reply, "keys.bytes-per-key", keys == 0 ? 0 : (used - overhead) / keys);
  AddNumber(reply, "dataset.bytes", used - overhead);
  AddRatio(reply, "dataset.percentage",
           100.0 * static_cast<double>(used - overhead) /
               static_cast<double>(std::max<uint64_t>(used, 1)));
  AddRatio(reply, "peak.percentage", 100.0 * static_cast<double>(used) / peak);
  AddNumber(reply, "allocator.allocated", used);
  AddNumber(reply, "allocator.active", used);
  AddNumber(reply, "allocator.resident", used);
  AddRatio(reply, "allocator-fragmentation.ratio", 1);
  AddNumber(reply, "allocator-fragmentation.bytes", 0);
  AddRatio(reply, "allocator-rss.ratio", 1);
  AddNumber(reply, "allocator-rss.bytes", 0);
  AddRatio(reply, "rss-overhead.ratio", 1);
  AddNumber(reply, "rss-overhead.bytes", 0);
  AddRatio(reply, "fragmentation", 1);
  AddNumber(reply, "fragmentation.bytes", 0);
  return absl::OkStatus();
}

absl::Status MemoryUsage(Call& call) {
  const auto& arguments = call.arguments;
  uint64_t samples = kSamples;
  for (size_t i = 3; i < arguments.size(); i += 2) {
    if (!IsWord(arguments[i], "samples") || i + 1 == arguments.size()) {
      call.reply.Error(kSyntaxError);
      return absl::OkStatus();
    }
    const std::optional<int64_t> count = ReadInteger(call, arguments[i + 1]);
    if (!count) return absl::OkStatus();
    if (*count < 0) {
      call.reply.Error(kSyntaxError);
      return absl::OkStatus();
    }
    samples = *count == 0 ? UINT64_MAX : static_cast<uint64_t>(*count);
  }
  const std::string_view key = arguments[2];
  ASSIGN_OR_RETURN(const backend::Object* object, call.keyspace.Find(call.database, key));
  if (object == nullptr) {
    call.reply.Null();
    return absl::OkStatus();
  }
  uint64_t bytes = kEntryBytes + key.size() + object->payload.size();
  if (object->collection) {
    ASSIGN_OR_RETURN(const uint64_t records, RecordBytes(call, *object, samples));
    bytes += records;
  }
  call.reply.Integer(static_cast<int64_t>(bytes));
  return absl::OkStatus();
}

}  // namespace nokv::command
