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

}  // namespace

absl::Status EndElements(ValueOutput& out, const ElementCounts& counts) {
  if (!out.GoesOn() || counts.written == counts.expected) return out.status();
  return DataLossError("a value has {} elements instead of {}", counts.written, counts.expected);
}

absl::Status WriteHash(const types::Hash& hash, ValueOutput& out) {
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
  out.AddLength(hash.size());
  ElementCounts counts{.expected = hash.size()};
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
