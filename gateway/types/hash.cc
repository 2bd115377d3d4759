#include "gateway/types/hash.h"

#include "engine/base/codec.h"
#include "gateway/backend/format_record.h"
#include "gateway/types/members.h"
#include "gateway/types/name_filter.h"
#include "gateway/types/packed.h"
#include "gateway/types/payload.h"

#include <absl/container/flat_hash_map.h>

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

constexpr size_t kVisitedFieldsPerPage = 4096;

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

// Returns all stored fields of a small hash.
std::vector<FieldEdit> UnpackFields(const backend::Object& hash) {
  const Packed packed(hash.payload);
  std::vector<FieldEdit> fields;
  fields.reserve(packed.size() / 2);
  size_t position = Packed::kHeaderBytes;
  while (const std::optional<PackedField> field = FieldAt(packed, position)) {
    fields.push_back({{.name = field->name.text, .is_found = true, .value = field->value.text}});
    position = field->value.end;
    if (const std::optional<PackedEntry> expiry =
            hash.fields ? packed.At(position) : std::nullopt) {
      Decoder(expiry->text).Varint(&fields.back().expiry_ms);
      position = expiry->end;
    }
  }
  return fields;
}

}  // namespace

Hash::Hash(backend::Keyspace& keyspace, int database, std::string_view key,
           const backend::Object* object)
    : keyspace_(keyspace), database_(database), key_(key), expiries_(keyspace) {
  object_.type = backend::ObjectType::kHash;
  if (object == nullptr) return;
  object_ = *object;
  flags_ = Packed(object_.payload).flags();
  if (object_.collection) {
    Decoder header(object_.payload);
    header.Fixed(&flags_) && header.Fixed(&size_);
    if (object_.fields)
      expiries_.DecodeHeader(object_.payload.substr(object_.payload.size() - header.remaining()));
  } else {
    size_ = Packed(object_.payload).size() / (object_.fields ? 3 : 2);
  }
}

absl::StatusOr<uint64_t> Hash::Count() const {
  if (!has_expired_fields()) return size_;
  if (!object_.collection) {
    const auto is_live = [this](const FieldEdit& field) { return !IsPast(field.expiry_ms); };
    return static_cast<uint64_t>(std::ranges::count_if(UnpackFields(object_), is_live));
  }
  ASSIGN_OR_RETURN(const uint64_t expired, expiries_.CountExpired(object_));
  return size_ - expired;
}

void Hash::HideIfExpired(FieldRead& field) const {
  if (IsPast(field.expiry_ms)) field = {.name = field.name, .wants_value = field.wants_value};
}

absl::Status Hash::Read(std::span<FieldRead> fields) const {
  RETURN_IF_ERROR(ReadStored(fields));
  for (FieldRead& field : fields) HideIfExpired(field);
  return absl::OkStatus();
}

absl::Status Hash::ReadStored(std::span<FieldRead> fields) const {
  if (!object_.collection && object_.fields) {
    const std::vector<FieldEdit> all = UnpackFields(object_);
    for (FieldRead& field : fields) {
      const auto found = std::ranges::find(all, field.name, &FieldRead::name);
      field.is_found = found != all.end();
      if (field.is_found) field.value = found->value;
      field.expiry_ms = field.is_found ? found->expiry_ms : 0;
    }
    return absl::OkStatus();
  }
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
  std::vector<std::string> expiry_keys(object_.fields ? fields.size() : 0);
  for (size_t i = 0; i < expiry_keys.size(); ++i) {
    expiry_keys[i] = FieldExpiries::KeyOf(fields[i].name);
    reads.push_back({.collection = object_.collection, .key = expiry_keys[i]});
  }
  RETURN_IF_ERROR(ReadWholeRecords(keyspace_, object_, reads));
  for (size_t i = 0; i < fields.size(); ++i) {
    fields[i].is_found = reads[i].is_found;
    fields[i].value = reads[i].value;
    const bool expires = object_.fields && reads[fields.size() + i].is_found;
    fields[i].expiry_ms = expires ? FieldExpiries::ExpiryIn(reads[fields.size() + i].value) : 0;
  }
  return absl::OkStatus();
}

absl::Status Hash::VisitAll(Visitor visit) const {
  if (object_.fields && (!object_.collection || has_expired_fields())) {
    return VisitWithExpiries([&](auto name, auto value, uint64_t) { return visit(name, value); });
  }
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

absl::Status Hash::VisitWithExpiries(ExpiryVisitor visit) const {
  if (!object_.fields)
    return VisitAll([&](auto name, auto value) { return visit(name, value, 0); });
  if (!object_.collection) {
    for (const FieldEdit& field : UnpackFields(object_)) {
      if (!IsPast(field.expiry_ms) && !visit(field.name, field.value, field.expiry_ms)) break;
    }
    return absl::OkStatus();
  }
  MemberPage page;
  do {
    ASSIGN_OR_RETURN(page,
                     ScanMembers(keyspace_, object_, page.next_cursor, kVisitedFieldsPerPage));
    ASSIGN_OR_RETURN(const std::vector<uint64_t> expiries, expiries_.ReadPage(object_, page));
    for (size_t i = 0; i < expiries.size(); ++i) {
      if (IsPast(expiries[i])) continue;
      if (!visit(page.rows[i].member, page.rows[i].value, expiries[i])) return absl::OkStatus();
    }
  } while (page.next_cursor != 0);
  return absl::OkStatus();
}

absl::Status Hash::DropExpired(MemberPage* page) const {
  ASSIGN_OR_RETURN(const std::vector<uint64_t> expiries, expiries_.ReadPage(object_, *page));
  std::vector<MemberPage::Row> rows = std::exchange(page->rows, {});
  for (size_t i = 0; i < rows.size(); ++i) {
    if (!IsPast(expiries[i])) page->rows.push_back(std::move(rows[i]));
  }
  return absl::OkStatus();
}

absl::StatusOr<uint64_t> Hash::Set(std::span<const std::string_view> words,
                                   std::span<const uint64_t> expiries_ms) {
  if (object_.fields || std::ranges::any_of(expiries_ms, [](uint64_t ms) { return ms != 0; })) {
    PerMember<FieldRead> fields;
    for (size_t i = 0; i + 1 < words.size(); i += 2) fields.push_back({words[i], false});
    uint64_t created = 0;
    RETURN_IF_ERROR(Edit(fields, [&](size_t i, FieldEdit& field) {
      created += field.is_found ? 0 : 1;
      field.SetValue(words[2 * i + 1]);
      field.expiry_ms = expiries_ms.empty() ? 0 : expiries_ms[i];
      return true;
    }));
    return created;
  }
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
  if (object_.fields) {
    PerMember<FieldRead> fields;
    for (const std::string_view name : names) fields.push_back({name, false});
    uint64_t found = 0;
    RETURN_IF_ERROR(Edit(fields, [&](size_t, FieldEdit& field) {
      found += field.is_found ? 1 : 0;
      return std::exchange(field.is_found, false);
    }));
    return found;
  }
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

absl::Status Hash::CheckMayExpire() const {
  if (object_.fields || keyspace_.format_max() >= backend::kFormatWithExpiringFields) {
    return absl::OkStatus();
  }
  return InvalidArgumentError("fields of hashes can't have an expiry yet; {}",
                              backend::kUpgradeAdvice);
}

absl::Status Hash::Edit(std::span<const FieldRead> fields, Editor edit) {
  absl::flat_hash_map<std::string_view, size_t> indexes;
  PerMember<FieldRead> before;
  for (const FieldRead& field : fields) {
    if (indexes.emplace(field.name, before.size()).second)
      before.push_back({field.name, field.wants_value});
  }
  RETURN_IF_ERROR(ReadStored(before));
  PerMember<FieldEdit> after;
  for (const FieldRead& field : before) HideIfExpired(after.emplace_back(FieldEdit{field}));
  for (size_t i = 0; i < fields.size(); ++i) {
    FieldEdit& field = after[indexes[fields[i].name]];
    if (!edit(i, field)) continue;
    field.is_changed = true;
    if (field.has_new_value &&
        std::max(field.name.size(), field.value.size()) > kListpackBytesMax) {
      flags_ |= kHashtable;
    }
    if (!field.is_found) field.expiry_ms = 0;
    if (field.expiry_ms != 0) RETURN_IF_ERROR(CheckMayExpire());
    if (field.expiry_ms > kFieldExpiryMsMax) {
      return InvalidArgumentError("a field of a hash expires at {} ms, but the limit is {}",
                                  field.expiry_ms, kFieldExpiryMsMax);
    }
  }
  if (std::ranges::none_of(after, &FieldEdit::is_changed)) return absl::OkStatus();
  return object_.collection ? StoreRecords(before, after) : StoreSmall(before, after);
}

absl::StatusOr<uint64_t> Hash::RemoveExpired(size_t fields_max) {
  if (!has_expired_fields()) return 0;
  const uint64_t size_before = size_;
  if (!object_.collection) {
    std::vector<FieldEdit> all = UnpackFields(object_);
    for (FieldEdit& field : all) HideIfExpired(field);
    RETURN_IF_ERROR(StoreAll(std::move(all)));
    return size_before - size_;
  }
  ASSIGN_OR_RETURN(const std::vector<ExpiryChange> expired,
                   expiries_.TakeExpired(object_, fields_max));
  PerMember<FieldRead> before;
  PerMember<FieldEdit> after;
  for (const ExpiryChange& field : expired) {
    before.push_back({.name = field.name, .is_found = true, .expiry_ms = field.before_ms});
    after.emplace_back(FieldEdit{{.name = field.name}}).is_changed = true;
  }
  RETURN_IF_ERROR(StoreRecords(before, after));
  return size_before - size_;
}

absl::Status Hash::StoreSmall(std::span<const FieldRead> before, std::span<const FieldEdit> after) {
  std::vector<FieldEdit> all = UnpackFields(object_);
  for (size_t i = 0; i < after.size(); ++i) {
    if (!after[i].is_changed) continue;
    // A field that had expired is a new one, and comes last.
    const bool is_new = !before[i].is_found || IsPast(before[i].expiry_ms);
    if (before[i].is_found) {
      *std::ranges::find(all, after[i].name, &FieldRead::name) =
          is_new ? FieldEdit{{after[i].name}} : after[i];
    }
    if (is_new) all.push_back(after[i]);
  }
  return StoreAll(std::move(all));
}

// Replaces a small hash by the fields that have `is_found`.
absl::Status Hash::StoreAll(std::vector<FieldEdit> fields) {
  std::erase_if(fields, [](const FieldEdit& field) { return !field.is_found; });
  backend::ExpiringFields expiring;
  size_t bytes = 0;
  for (const FieldEdit& field : fields) {
    if (field.expiry_ms != 0) expiring.Add(field.expiry_ms);
    bytes += field.name.size() + field.value.size() + (field.expiry_ms != 0 ? 9 : 4);
  }
  if (fields.size() > kListpackFieldsMax || bytes > kPackedBytesMax) {
    ASSIGN_OR_RETURN(object_.collection, keyspace_.NewCollection(database_, key_));
    for (FieldEdit& field : fields) {
      if (!field.has_new_value) field.SetValue(keyspace_.Keep(field.value));
      field.is_changed = true;
    }
    size_ = 0;
    SetExpiring({});
    return StoreRecords(std::vector<FieldRead>(fields.size()), fields);
  }
  size_ = fields.size();
  SetExpiring(expiring);
  if (is_empty()) return keyspace_.Remove(database_, key_).status();
  PackedEditor editor({}, bytes);
  editor.set_flags(flags_);
  for (const FieldEdit& field : fields) {
    editor.Append(field.name);
    editor.Append(field.value);
    std::string expiry;
    PutVarint(expiry, field.expiry_ms);
    if (expiring) editor.Append(expiry);
  }
  return Store(std::move(editor).Take());
}

absl::Status Hash::StoreRecords(std::span<const FieldRead> before,
                                std::span<const FieldEdit> after) {
  PerMember<ExpiryChange> changes;
  for (size_t i = 0; i < after.size(); ++i) {
    const FieldEdit& field = after[i];
    if (!field.is_changed) continue;
    MemberKeys key(1, field.name.size());
    if (!field.is_found) {
      writer_.Remove(keyspace_, object_, key.Add(field.name));
    } else if (field.has_new_value) {
      writer_.Put(keyspace_, &object_, key.Add(field.name), field.value);
    }
    size_ = size_ + (field.is_found ? 1 : 0) - (before[i].is_found ? 1 : 0);
    if (field.expiry_ms == before[i].expiry_ms) continue;
    changes.push_back({field.name, before[i].expiry_ms, field.expiry_ms});
  }
  if (size_ > kListpackFieldsMax) flags_ |= kHashtable;
  ASSIGN_OR_RETURN(const backend::ExpiringFields expiring,
                   expiries_.Apply(&object_, writer_, changes));
  SetExpiring(expiring);
  return is_empty() ? keyspace_.Remove(database_, key_).status() : StoreHeader();
}

// Call this when `size_` is up to date.
void Hash::SetExpiring(const backend::ExpiringFields& fields) {
  const uint64_t key_expiry_ms = object_.key_expiry_ms();
  object_.fields = fields;
  object_.fields.are_all = fields && fields.count == size_;
  object_.SetKeyExpiry(key_expiry_ms);
  if (fields) flags_ |= kHadExpiry;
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
  if (object_.fields) expiries_.AppendHeader(header);
  return Store(std::move(header));
}

}  // namespace nokv::types
