#include "gateway/types/set.h"

#include "engine/base/codec.h"
#include "gateway/resp/integer.h"
#include "gateway/types/members.h"
#include "gateway/types/name_filter.h"
#include "gateway/types/packed.h"
#include "gateway/types/payload.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace nokv::types {
namespace {

using backend::Record;
using backend::RecordRead;

constexpr uint64_t kIntsetMembersMax = 512;  // Redis's set-max-intset-entries.

std::optional<PackedEntry> FindPackedMember(const Packed& packed, std::string_view member) {
  std::optional<PackedEntry> entry = packed.First();
  while (entry && entry->text != member) entry = packed.After(*entry);
  return entry;
}

}  // namespace

Set::Set(backend::Keyspace& keyspace, int database, std::string_view key,
         const backend::Object* object)
    : keyspace_(keyspace), database_(database), key_(key) {
  object_.type = backend::ObjectType::kSet;
  if (object == nullptr) return;
  object_ = *object;
  flags_ = Packed(object_.payload).flags();
  if (object_.collection) {
    Decoder header(object_.payload);
    header.Fixed(&flags_) && header.Fixed(&size_);
  } else {
    size_ = Packed(object_.payload).size();
  }
}

absl::StatusOr<std::vector<bool>> Set::Contains(std::span<const std::string_view> names) const {
  std::vector<bool> found;
  found.reserve(names.size());
  if (!object_.collection) {
    const Packed packed(object_.payload);
    for (const std::string_view name : names) {
      found.push_back(FindPackedMember(packed, name).has_value());
    }
    return found;
  }
  MemberKeys keys(names.size(), TotalBytes(names));
  ASSIGN_OR_RETURN(const PerMember<RecordRead> reads,
                   LookUpMembers(keyspace_, object_, names, &keys));
  for (const RecordRead& read : reads) found.push_back(read.is_found);
  return found;
}

absl::Status Set::VisitAll(Visitor visit) const {
  if (object_.collection) {
    const backend::RecordRange all = AllMembers(object_.collection);
    return VisitWholeRecords(keyspace_, object_, {&all, 1}, [&](size_t, const Record& record) {
      return visit(MemberOf(record.key));
    });
  }
  const Packed packed(object_.payload);
  std::optional<PackedEntry> entry = packed.First();
  while (entry && visit(entry->text)) entry = packed.After(*entry);
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::string_view>> Set::ReadAll() const {
  std::vector<std::string_view> members;
  size_t bytes = 0;
  const auto keep = [&](std::string_view member) {
    members.push_back(keyspace_.Keep(member));
    bytes += sizeof(member) + member.size();
    return bytes <= KeptBytesMax(keyspace_);
  };
  RETURN_IF_ERROR(VisitAll(keep));
  RETURN_IF_ERROR(CheckKeptBytes(keyspace_, bytes));
  return members;
}

absl::StatusOr<uint64_t> Set::Add(std::span<const std::string_view> members) {
  const bool has_text = std::any_of(members.begin(), members.end(), [](std::string_view member) {
    return !resp::ParseInteger(member);
  });
  if (has_text) flags_ |= kHashtable;
  const bool may_fit =
      members.size() <= kIntsetMembersMax && TotalBytes(members) <= kPackedBytesMax;
  if (!object_.collection && may_fit) return AddPacked(members);
  if (!object_.collection) RETURN_IF_ERROR(MakeLarge());
  return AddRecords(members);
}

absl::StatusOr<uint64_t> Set::AddPacked(std::span<const std::string_view> members) {
  PackedEditor editor(object_.payload, TotalBytes(members) + 2 * members.size());
  NameFilter names(object_.payload);
  uint64_t added = 0;
  for (const std::string_view member : members) {
    if (!names.Add(member) && FindPackedMember(editor.packed(), member)) continue;
    editor.Append(member);
    ++added;
  }
  if (added == 0) return added;
  size_ += added;
  if (size_ > kIntsetMembersMax) flags_ |= kHashtable;
  editor.set_flags(flags_);
  const bool fits = size_ <= kIntsetMembersMax && editor.size_bytes() <= kPackedBytesMax;
  if (fits) {
    RETURN_IF_ERROR(Store(std::move(editor).Take()));
    return added;
  }
  SetPayload(keyspace_, std::move(editor).Take(), &object_);
  RETURN_IF_ERROR(MakeLarge());
  return added;
}

absl::StatusOr<uint64_t> Set::AddRecords(std::span<const std::string_view> members) {
  MemberKeys keys(members.size(), TotalBytes(members));
  ASSIGN_OR_RETURN(const PerMember<RecordRead> reads,
                   LookUpMembers(keyspace_, object_, members, &keys));
  for (const RecordRead& read : reads) {
    if (!read.is_found) writer_.Put(keyspace_, &object_, read.key, {});
  }
  const uint64_t added = CountMembers(reads, false);
  size_ += added;
  if (size_ > kIntsetMembersMax) flags_ |= kHashtable;
  if (added > 0) RETURN_IF_ERROR(StoreHeader());
  return added;
}

absl::StatusOr<uint64_t> Set::Remove(std::span<const std::string_view> members) {
  ASSIGN_OR_RETURN(const uint64_t removed,
                   object_.collection ? RemoveRecords(members) : RemovePacked(members));
  if (removed > 0 && size_ == 0) {
    RETURN_IF_ERROR(keyspace_.Remove(database_, key_).status());
  }
  return removed;
}

absl::StatusOr<uint64_t> Set::RemovePacked(std::span<const std::string_view> members) {
  PackedEditor editor(object_.payload);
  uint64_t removed = 0;
  for (const std::string_view member : members) {
    const std::optional<PackedEntry> entry = FindPackedMember(editor.packed(), member);
    if (!entry) continue;
    editor.Erase(entry->start, entry->end, 1);
    ++removed;
  }
  size_ -= removed;
  if (removed > 0 && size_ > 0) RETURN_IF_ERROR(Store(std::move(editor).Take()));
  return removed;
}

absl::StatusOr<uint64_t> Set::RemoveRecords(std::span<const std::string_view> members) {
  MemberKeys keys(members.size(), TotalBytes(members));
  ASSIGN_OR_RETURN(const PerMember<RecordRead> reads,
                   LookUpMembers(keyspace_, object_, members, &keys));
  for (const RecordRead& read : reads) {
    if (read.is_found) writer_.Remove(keyspace_, object_, read.key);
  }
  const uint64_t removed = CountMembers(reads, true);
  size_ -= removed;
  if (removed > 0 && size_ > 0) RETURN_IF_ERROR(StoreHeader());
  return removed;
}

// Moves the packed members into records and stores the header.
absl::Status Set::MakeLarge() {
  ASSIGN_OR_RETURN(object_.collection, keyspace_.NewCollection(database_, key_));
  const Packed packed(object_.payload);
  MemberKeys keys(size_, object_.payload.size());
  std::optional<PackedEntry> entry = packed.First();
  for (; entry; entry = packed.After(*entry)) {
    writer_.Put(keyspace_, &object_, keys.Add(entry->text), {});
  }
  return StoreHeader();
}

absl::Status Set::Store(std::string payload) {
  SetPayload(keyspace_, std::move(payload), &object_);
  return keyspace_.Put(database_, key_, object_);
}

absl::Status Set::StoreHeader() {
  RETURN_IF_ERROR(writer_.Finish(keyspace_, object_));
  std::string header;
  PutFixed(header, flags_);
  PutFixed(header, size_);
  return Store(std::move(header));
}

}  // namespace nokv::types
