#include "gateway/types/field_expiries.h"

#include "engine/base/codec.h"
#include "gateway/backend/big_endian.h"

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>
#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>

#include <algorithm>
#include <iterator>

namespace nokv::types {
namespace {

constexpr char kFieldExpirySpace = 't';
constexpr char kExpiryOrderSpace = 'x';
constexpr size_t kExpiryOrderPrefixBytes = 1 + 2 * sizeof(uint64_t);
constexpr size_t kExpiredNamesBytesMax = 1 << 20;

std::string WithBigEndian(std::string text, uint64_t number) {
  text.resize(text.size() + sizeof(number));
  backend::PutBigEndian(text.data() + text.size() - sizeof(number), number, sizeof(number));
  return text;
}

uint64_t NumberAfterSpace(std::string_view key, size_t index = 0) {
  return backend::LoadBigEndian(key.substr(1 + index * sizeof(uint64_t), sizeof(uint64_t)));
}

std::string ExpiryOrderStart(uint64_t expiry_ms) {
  return WithBigEndian({kExpiryOrderSpace}, expiry_ms);
}

// The nodes that one command reads and changes.
class ExpiryTree {
 public:
  enum class End { kFirst, kLast };

  ExpiryTree(backend::Keyspace& keyspace, const backend::Collection& collection)
      : keyspace_(keyspace), collection_(collection) {}

  // Takes effect in Store().
  void Add(uint64_t expiry_ms, int64_t fields) {
    for (uint64_t id = kLeaves | expiry_ms; id != kRoot; id /= kRadix) changes_[id] += fields;
  }

  absl::Status Store() {
    Nodes paths;
    Nodes changed;
    for (const auto& [id, fields] : changes_) {
      paths.insert(id / kRadix);
      if (fields != 0) changed.insert(id / kRadix);
    }
    RETURN_IF_ERROR(Load(paths));
    for (const auto& [id, fields] : changes_) {
      if ((counts_[id] += static_cast<uint64_t>(fields)) == 0) counts_.erase(id);
    }
    for (const uint64_t node : changed) StoreNode(node);
    return absl::OkStatus();
  }

  absl::StatusOr<uint64_t> CountBefore(uint64_t time_ms) {
    Nodes path;
    for (uint64_t id = kLeaves | time_ms; id != kRoot; id /= kRadix) path.insert(id / kRadix);
    RETURN_IF_ERROR(Load(path));
    uint64_t fields = 0;
    for (uint64_t id = kLeaves | time_ms; id != kRoot; id /= kRadix) {
      const auto end = counts_.lower_bound(id);
      for (auto each = FirstChild(id / kRadix); each != end; ++each) fields += each->second;
    }
    return fields;
  }

  absl::StatusOr<uint64_t> Find(End end) {
    uint64_t id = kRoot;
    while (id < kLeaves) {
      if (!loaded_.contains(id)) RETURN_IF_ERROR(Load({id}));
      if (FirstChild(id) == FirstChild(id + 1)) return Damaged();
      id = (end == End::kFirst ? FirstChild(id) : std::prev(FirstChild(id + 1)))->first;
    }
    return id - kLeaves;
  }

 private:
  using Nodes = absl::btree_set<uint64_t>;
  using Counts = absl::btree_map<uint64_t, uint64_t>;

  static constexpr uint64_t kRadix = 64;
  static constexpr uint64_t kRoot = 1;
  static constexpr uint64_t kLeaves = kFieldExpiryMsMax + 1;

  static std::string KeyOf(uint64_t node) { return WithBigEndian({kExpiryNodeSpace}, node); }

  static absl::Status Damaged() { return DataLossError("a hash has damaged counts of expiries"); }

  Counts::iterator FirstChild(uint64_t node) { return counts_.lower_bound(node * kRadix); }

  absl::Status Load(const Nodes& nodes) {
    std::vector<std::string> keys;
    std::vector<backend::RecordRead> reads;
    keys.reserve(nodes.size());
    for (const uint64_t node : nodes) {
      loaded_.insert(node);
      reads.push_back({.collection = collection_, .key = keys.emplace_back(KeyOf(node))});
    }
    RETURN_IF_ERROR(keyspace_.ReadRecords(reads));
    for (const backend::RecordRead& read : reads) {
      for (Decoder decoder(read.value); read.is_found && !decoder.done();) {
        uint8_t digit = 0;
        uint64_t fields = 0;
        if (!decoder.Fixed(&digit) || !decoder.Varint(&fields) || digit >= kRadix) return Damaged();
        counts_.insert(counts_.end(), {NumberAfterSpace(read.key) * kRadix + digit, fields});
      }
    }
    return absl::OkStatus();
  }

  void StoreNode(uint64_t node) {
    std::string value;
    const auto end = FirstChild(node + 1);
    for (auto child = FirstChild(node); child != end; ++child) {
      value.push_back(static_cast<char>(child->first % kRadix));
      PutVarint(value, child->second);
    }
    if (value.empty()) return keyspace_.RemoveRecord(collection_, KeyOf(node));
    keyspace_.PutRecordCopy(collection_, KeyOf(node), value);
  }

  backend::Keyspace& keyspace_;
  const backend::Collection collection_;
  absl::btree_map<uint64_t, int64_t> changes_;
  absl::flat_hash_set<uint64_t> loaded_;
  Counts counts_;  // The children of the loaded nodes; none is 0.
};

}  // namespace

void FieldExpiries::DecodeHeader(std::string_view header) { Decoder(header).Fixed(&swept_); }

void FieldExpiries::AppendHeader(std::string& header) const { PutFixed(header, swept_); }

std::string FieldExpiries::KeyOf(std::string_view name) {
  std::string key(kMemberPrefixBytes + name.size(), '\0');
  backend::EncodeMemberKey(name, key.data());
  key[0] = kFieldExpirySpace;
  return key;
}

uint64_t FieldExpiries::ExpiryIn(std::string_view value) { return backend::LoadBigEndian(value); }

absl::StatusOr<std::vector<uint64_t>> FieldExpiries::ReadPage(const backend::Object& hash,
                                                              const MemberPage& page) const {
  std::vector<uint64_t> expiries(page.rows.size());
  if (page.rows.empty()) return expiries;
  absl::flat_hash_map<std::string_view, size_t> indexes;
  for (size_t i = 0; i < page.rows.size(); ++i) indexes[page.rows[i].member] = i;
  const uint64_t last = NumberAfterSpace(KeyOf(page.rows.back().member));
  const std::string start = KeyOf(page.rows.front().member).substr(0, kMemberPrefixBytes);
  const std::string end = last == UINT64_MAX ? std::string{kFieldExpirySpace + 1}
                                             : WithBigEndian({kFieldExpirySpace}, last + 1);
  const backend::RecordRange range{
      .collection = hash.collection, .start = start, .end = end, .records_max = expiries.size()};
  const auto note = [&](size_t, const backend::Record& record) {
    const auto found = indexes.find(MemberOf(record.key));
    if (found != indexes.end()) expiries[found->second] = ExpiryIn(record.value);
    return true;
  };
  RETURN_IF_ERROR(VisitWholeRecords(keyspace_, hash, {&range, 1}, note));
  return expiries;
}

absl::StatusOr<uint64_t> FieldExpiries::CountExpired(const backend::Object& hash) const {
  if (hash.fields.last_ms < keyspace_.now_ms()) return hash.fields.count;
  return ExpiryTree(keyspace_, hash.collection).CountBefore(keyspace_.now_ms());
}

absl::StatusOr<std::vector<ExpiryChange>> FieldExpiries::TakeExpired(const backend::Object& hash,
                                                                     size_t fields_max) {
  const std::string start = WithBigEndian(ExpiryOrderStart(hash.fields.first_ms), swept_);
  const std::string end = ExpiryOrderStart(keyspace_.now_ms());
  const backend::RecordRange range{.collection = hash.collection,
                                   .start = start,
                                   .end = end,
                                   .records_max = fields_max,
                                   .bytes_max = kExpiredNamesBytesMax};
  std::vector<ExpiryChange> changes;
  const auto take = [&](size_t, const backend::Record& record) {
    changes.push_back({.name = keyspace_.Keep(record.key.substr(kExpiryOrderPrefixBytes)),
                       .before_ms = NumberAfterSpace(record.key)});
    swept_ = NumberAfterSpace(record.key, 1);
    return true;
  };
  RETURN_IF_ERROR(VisitWholeRecords(keyspace_, hash, {&range, 1}, take));
  return changes;
}

absl::StatusOr<backend::ExpiringFields> FieldExpiries::Apply(
    backend::Object* hash, RecordWriter& writer, std::span<const ExpiryChange> changes) {
  backend::ExpiringFields fields = hash->fields;
  if (changes.empty()) return fields;
  ExpiryTree tree(keyspace_, hash->collection);
  bool loses_first = false;
  bool loses_last = false;
  for (const ExpiryChange& change : changes) {
    const std::string key = KeyOf(change.name);
    if (change.before_ms != 0) {
      writer.Remove(keyspace_, *hash, ExpiryOrderStart(change.before_ms).append(key, 1));
      tree.Add(change.before_ms, -1);
      --fields.count;
      loses_first |= change.before_ms == hash->fields.first_ms;
      loses_last |= change.before_ms == hash->fields.last_ms;
    }
    if (change.after_ms == 0) {
      writer.Remove(keyspace_, *hash, key);
      continue;
    }
    writer.Put(keyspace_, hash, key, keyspace_.Keep(WithBigEndian({}, change.after_ms)));
    writer.Put(keyspace_, hash, ExpiryOrderStart(change.after_ms).append(key, 1), {});
    tree.Add(change.after_ms, 1);
    fields.Add(change.after_ms);
    if (change.after_ms == fields.first_ms) swept_ = 0;
  }
  RETURN_IF_ERROR(tree.Store());
  if (!fields) return backend::ExpiringFields();
  if (loses_first) {
    ASSIGN_OR_RETURN(fields.first_ms, tree.Find(ExpiryTree::End::kFirst));
  }
  if (loses_last) {
    ASSIGN_OR_RETURN(fields.last_ms, tree.Find(ExpiryTree::End::kLast));
  }
  if (fields.first_ms != hash->fields.first_ms) swept_ = 0;
  return fields;
}

}  // namespace nokv::types
