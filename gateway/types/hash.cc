#include "gateway/types/hash.h"

#include "engine/base/codec.h"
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

// Redis changes its encoding above these limits: hash-max-listpack-value and -entries.
constexpr size_t kListpackBytesMax = 64;
constexpr uint64_t kListpackFieldsMax = 512;

struct PackedField {
  PackedEntry name;
  PackedEntry value;
};

std::optional<PackedField> FieldAt(const Packed& packed, size_t position) {
  const std::optional<PackedEntry> name = packed.At(position);
  const std::optional<PackedEntry> value = name ? packed.After(*name) : std::nullopt;
  if (!value) return std::nullopt;
  return PackedField{.name = *name, .value = *value};
}

std::optional<PackedField> FindField(const Packed& packed, std::string_view name) {
  std::optional<PackedField> field = FieldAt(packed, Packed::kHeaderBytes);
  while (field && field->name.text != name) field = FieldAt(packed, field->value.end);
  return field;
}

}  // namespace

Hash::Hash(backend::Keyspace& keyspace, int database, std::string_view key,
           const backend::Object* object)
    : keyspace_(keyspace), database_(database), key_(key) {
  object_.type = backend::ObjectType::kHash;
  if (object == nullptr) return;
  object_ = *object;
  flags_ = Packed(object_.payload).flags();
  if (object_.collection) {
    Decoder header(object_.payload);
    header.Fixed(&flags_) && header.Fixed(&size_);
  } else {
    size_ = Packed(object_.payload).size() / 2;
  }
}

absl::Status Hash::Read(std::span<FieldRead> fields) const {
  if (!object_.collection) {
    for (FieldRead& field : fields) {
      const std::optional<PackedField> found = FindField(Packed(object_.payload), field.name);
      field.is_found = found.has_value();
      if (found) field.value = found->value.text;
    }
    return absl::OkStatus();
  }
  size_t bytes = 0;
  for (const FieldRead& field : fields) bytes += field.name.size();
  MemberKeys keys(fields.size(), bytes);
  PerMember<RecordRead> reads;
  reads.reserve(fields.size());
  for (const FieldRead& field : fields) {
    reads.push_back({.collection = object_.collection,
                     .key = keys.Add(field.name),
                     .wants_value = field.wants_value});
  }
  RETURN_IF_ERROR(ReadWholeRecords(keyspace_, object_, reads));
  for (size_t i = 0; i < fields.size(); ++i) {
    fields[i].is_found = reads[i].is_found;
    fields[i].value = reads[i].value;
  }
  return absl::OkStatus();
}

absl::Status Hash::VisitAll(Visitor visit) const {
  if (object_.collection) {
    const backend::RecordRange all = AllMembers(object_.collection);
    return VisitWholeRecords(keyspace_, object_, {&all, 1}, [&](size_t, const Record& record) {
      return visit(MemberOf(record.key), record.value);
    });
  }
  const Packed packed(object_.payload);
  std::optional<PackedField> field = FieldAt(packed, Packed::kHeaderBytes);
  while (field && visit(field->name.text, field->value.text)) {
    field = FieldAt(packed, field->value.end);
  }
  return absl::OkStatus();
}

absl::StatusOr<uint64_t> Hash::Set(std::span<const std::string_view> words) {
  const bool is_long = std::any_of(words.begin(), words.end(), [](std::string_view word) {
    return word.size() > kListpackBytesMax;
  });
  if (is_long) flags_ |= kHashtable;
  const bool may_fit =
      words.size() / 2 <= kListpackFieldsMax && TotalBytes(words) <= kPackedBytesMax;
  if (!object_.collection && may_fit) return SetPacked(words);
  if (!object_.collection) RETURN_IF_ERROR(MakeLarge());
  return SetRecords(words);
}

absl::StatusOr<uint64_t> Hash::SetPacked(std::span<const std::string_view> words) {
  PackedEditor editor(object_.payload, TotalBytes(words) + 2 * words.size());
  NameFilter names(object_.payload);
  uint64_t created = 0;
  for (size_t i = 0; i + 1 < words.size(); i += 2) {
    const std::optional<PackedField> field =
        names.Add(words[i]) ? std::nullopt : FindField(editor.packed(), words[i]);
    if (field) {
      editor.Replace(field->value, words[i + 1]);
      continue;
    }
    editor.Append(words[i]);
    editor.Append(words[i + 1]);
    ++created;
  }
  size_ += created;
  if (size_ > kListpackFieldsMax) flags_ |= kHashtable;
  editor.set_flags(flags_);
  const bool fits = size_ <= kListpackFieldsMax && editor.size_bytes() <= kPackedBytesMax;
  if (fits) {
    RETURN_IF_ERROR(Store(std::move(editor).Take()));
    return created;
  }
  SetPayload(keyspace_, std::move(editor).Take(), &object_);
  RETURN_IF_ERROR(MakeLarge());
  RETURN_IF_ERROR(StoreHeader());
  return created;
}

absl::StatusOr<uint64_t> Hash::SetRecords(std::span<const std::string_view> words) {
  PerMember<std::string_view> names;
  names.reserve(words.size() / 2);
  for (size_t i = 0; i + 1 < words.size(); i += 2) names.push_back(words[i]);
  MemberKeys keys(names.size(), TotalBytes(names));
  ASSIGN_OR_RETURN(const PerMember<RecordRead> reads,
                   LookUpMembers(keyspace_, object_, names, &keys));
  for (size_t i = 0; i < reads.size(); ++i) {
    writer_.Put(keyspace_, &object_, reads[i].key, words[2 * i + 1]);
  }
  const uint64_t created = CountMembers(reads, false);
  size_ += created;
  if (size_ > kListpackFieldsMax) flags_ |= kHashtable;
  RETURN_IF_ERROR(StoreHeader());
  return created;
}

absl::StatusOr<uint64_t> Hash::Remove(std::span<const std::string_view> names) {
  ASSIGN_OR_RETURN(const uint64_t removed,
                   object_.collection ? RemoveRecords(names) : RemovePacked(names));
  if (removed > 0 && size_ == 0) {
    RETURN_IF_ERROR(keyspace_.Remove(database_, key_).status());
  }
  return removed;
}

absl::StatusOr<uint64_t> Hash::RemovePacked(std::span<const std::string_view> names) {
  PackedEditor editor(object_.payload);
  uint64_t removed = 0;
  for (const std::string_view name : names) {
    const std::optional<PackedField> field = FindField(editor.packed(), name);
    if (!field) continue;
    editor.Erase(field->name.start, field->value.end, 2);
    ++removed;
  }
  size_ -= removed;
  if (removed > 0 && size_ > 0) RETURN_IF_ERROR(Store(std::move(editor).Take()));
  return removed;
}

absl::StatusOr<uint64_t> Hash::RemoveRecords(std::span<const std::string_view> names) {
  MemberKeys keys(names.size(), TotalBytes(names));
  ASSIGN_OR_RETURN(const PerMember<RecordRead> reads,
                   LookUpMembers(keyspace_, object_, names, &keys));
  for (const RecordRead& read : reads) {
    if (read.is_found) writer_.Remove(keyspace_, object_, read.key);
  }
  const uint64_t removed = CountMembers(reads, true);
  size_ -= removed;
  if (removed > 0 && size_ > 0) RETURN_IF_ERROR(StoreHeader());
  return removed;
}

// Moves the packed fields into records. The caller stores the header.
absl::Status Hash::MakeLarge() {
  ASSIGN_OR_RETURN(object_.collection, keyspace_.NewCollection(database_, key_));
  // Copy the payload, because it may be freed before the batch ends, and the records refer to it.
  const Packed packed(keyspace_.Keep(object_.payload));
  MemberKeys keys(size_, object_.payload.size());
  std::optional<PackedField> field = FieldAt(packed, Packed::kHeaderBytes);
  for (; field; field = FieldAt(packed, field->value.end)) {
    writer_.Put(keyspace_, &object_, keys.Add(field->name.text), field->value.text);
  }
  return absl::OkStatus();
}

absl::Status Hash::Store(std::string payload) {
  SetPayload(keyspace_, std::move(payload), &object_);
  return keyspace_.Put(database_, key_, object_);
}

absl::Status Hash::StoreHeader() {
  RETURN_IF_ERROR(writer_.Finish(keyspace_, object_));
  std::string header;
  PutFixed(header, flags_);
  PutFixed(header, size_);
  return Store(std::move(header));
}

}  // namespace nokv::types
