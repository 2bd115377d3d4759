#include "gateway/rdb/value_writer.h"

#include "gateway/rdb/listpack.h"
#include "gateway/resp/writer.h"

#include <utility>
#include <vector>

namespace nokv::command {
namespace {

// Writes a small value that Redis keeps in one string.
absl::Status WritePacked(DumpType type, std::string_view packed, ValueOutput& out) {
  out.Begin(type);
  out.AddString(packed);
  return EndElements(out, {});
}

absl::Status WriteExpiringHash(const types::Hash& hash, RdbDialect dialect, ValueOutput& out) {
  const bool is_redis = dialect == RdbDialect::kRedis;
  const uint64_t first_ms = hash.object().fields.first_ms;
  ElementCounts counts;
  ASSIGN_OR_RETURN(counts.expected, hash.Count());
  out.Begin(is_redis ? DumpType::kExpiringHash : DumpType::kValkeyExpiringHash);
  if (is_redis) out.AddNumber(first_ms);
  out.AddLength(counts.expected);
  const auto add = [&](std::string_view name, std::string_view value, uint64_t expiry_ms) {
    if (is_redis) out.AddLength(expiry_ms == 0 ? 0 : expiry_ms - first_ms + 1);
    out.AddString(name);
    out.AddString(value);
    if (!is_redis) out.AddNumber(expiry_ms == 0 ? UINT64_MAX : expiry_ms);
    ++counts.written;
    return out.GoesOn();
  };
  RETURN_IF_ERROR(hash.VisitWithExpiries(add));
  return EndElements(out, counts);
}

}  // namespace

absl::Status EndElements(ValueOutput& out, const ElementCounts& counts) {
  if (!out.GoesOn() || counts.written == counts.expected) return out.status();
  return DataLossError("a value has {} elements instead of {}", counts.written, counts.expected);
}

absl::Status WriteHash(const types::Hash& hash, RdbDialect dialect, ValueOutput& out) {
  if (hash.has_expiring_fields()) return WriteExpiringHash(hash, dialect, out);
  if (!hash.is_hashtable()) {
    ListpackWriter listpack;
    RETURN_IF_ERROR(hash.VisitAll([&](std::string_view name, std::string_view value) {
      listpack.Add(name);
      listpack.Add(value);
      return true;
    }));
    return WritePacked(DumpType::kHashListpack, std::move(listpack).Finish(), out);
  }
  out.Begin(DumpType::kHash);
  ElementCounts counts;
  ASSIGN_OR_RETURN(counts.expected, hash.Count());
  out.AddLength(counts.expected);
  RETURN_IF_ERROR(hash.VisitAll([&](std::string_view name, std::string_view value) {
    out.AddString(name);
    out.AddString(value);
    ++counts.written;
    return out.GoesOn();
  }));
  return EndElements(out, counts);
}

absl::Status WriteSet(const types::Set& set, ValueOutput& out) {
  if (!set.is_hashtable()) {
    ASSIGN_OR_RETURN(const std::vector<std::string_view> members, set.ReadAll());
    return WritePacked(DumpType::kSetIntset, MakeIntset(members), out);
  }
  out.Begin(DumpType::kSet);
  out.AddLength(set.size());
  ElementCounts counts{.expected = set.size()};
  RETURN_IF_ERROR(set.VisitAll([&](std::string_view member) {
    out.AddString(member);
    ++counts.written;
    return out.GoesOn();
  }));
  return EndElements(out, counts);
}

// Reads no ranks, so it doesn't need the counts that the set's journal has postponed.
absl::Status WriteSortedSet(const types::SortedSet& set, ValueOutput& out) {
  const types::PlaceRange all;
  if (!set.is_skiplist()) {
    ListpackWriter listpack;
    RETURN_IF_ERROR(set.VisitRanges({&all, 1}, [&](const types::Scored& element) {
      listpack.Add(element.member);
      listpack.Add(resp::DoubleToText(element.score));
      return true;
    }));
    return WritePacked(DumpType::kSortedSetListpack, std::move(listpack).Finish(), out);
  }
  out.Begin(DumpType::kSortedSet);
  out.AddLength(set.size());
  ElementCounts counts{.expected = set.size()};
  RETURN_IF_ERROR(set.VisitRanges({&all, 1}, [&](const types::Scored& element) {
    out.AddString(element.member);
    out.AddScore(element.score);
    ++counts.written;
    return out.GoesOn();
  }));
  return EndElements(out, counts);
}

}  // namespace nokv::command
