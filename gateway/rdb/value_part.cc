#include "gateway/rdb/value_part.h"

#include "gateway/rdb/stream_steps.h"
#include "gateway/types/hash.h"
#include "gateway/types/list.h"
#include "gateway/types/set.h"
#include "gateway/types/sorted_set.h"
#include "gateway/types/string_value.h"

#include <absl/container/fixed_array.h>
#include <absl/container/flat_hash_set.h>

#include <algorithm>
#include <tuple>

namespace nokv::command {
namespace {

constexpr std::string_view kContradictionPrefix = "the value contradicts itself: ";
constexpr size_t kFewElements = 32;  // Parts up to this size need no allocation.

// A part, and the value that the earlier parts have built. `object` is null for the first part.
struct PartChange {
  backend::Keyspace& keyspace;
  const PartTarget& target;
  const backend::Object* object;
  std::span<const std::string_view> words;
};

using KeptWords = absl::FixedArray<std::string_view, 2 * kFewElements>;

KeptWords KeepWords(const PartChange& change) {
  KeptWords kept(change.words.size());
  for (size_t i = 0; i < kept.size(); ++i) kept[i] = change.keyspace.Keep(change.words[i]);
  return kept;
}

absl::Status RepeatedName() { return Contradiction("a field or member comes twice"); }

absl::Status AppendToString(const PartChange& change) {
  types::String text(change.keyspace, change.target.database, change.target.key, change.object);
  const types::StringPart added{.offset = text.size(), .bytes = change.words[0]};
  RETURN_IF_ERROR(text.Write({&added, 1}));
  return text.Store();
}

absl::Status AppendToList(const PartChange& change) {
  ASSIGN_OR_RETURN(types::List list, types::List::Open(change.keyspace, change.target.database,
                                                       change.target.key, change.object));
  return list.Push(types::ListEnd::kBack, KeepWords(change));
}

absl::Status AddToSet(const PartChange& change) {
  types::Set set(change.keyspace, change.target.database, change.target.key, change.object);
  ASSIGN_OR_RETURN(const uint64_t added, set.Add(change.words));
  return added == change.words.size() ? absl::OkStatus() : RepeatedName();
}

absl::Status AddToHash(const PartChange& change) {
  types::Hash hash(change.keyspace, change.target.database, change.target.key, change.object);
  ASSIGN_OR_RETURN(const uint64_t added, hash.Set(KeepWords(change)));
  return added == change.words.size() / 2 ? absl::OkStatus() : RepeatedName();
}

// Leaves out the expired fields.
absl::Status AddToExpiringHash(const PartChange& change, std::span<const uint64_t> expiries_ms) {
  backend::Keyspace& keyspace = change.keyspace;
  std::vector<std::string_view> words;
  std::vector<uint64_t> times_ms;
  for (size_t i = 0; i < expiries_ms.size(); ++i) {
    if (expiries_ms[i] != 0 && expiries_ms[i] < keyspace.now_ms()) continue;
    words.push_back(keyspace.Keep(change.words[2 * i]));
    words.push_back(keyspace.Keep(change.words[2 * i + 1]));
    times_ms.push_back(expiries_ms[i]);
  }
  if (words.empty() && change.object != nullptr) return absl::OkStatus();
  if (words.empty()) return keyspace.Remove(change.target.database, change.target.key).status();
  types::Hash hash(keyspace, change.target.database, change.target.key, change.object);
  ASSIGN_OR_RETURN(const uint64_t added, hash.Set(words, times_ms));
  return added == times_ms.size() ? absl::OkStatus() : RepeatedName();
}

absl::Status AddToSortedSet(const PartChange& change) {
  if (RepeatsName(backend::ObjectType::kSortedSet, change.words)) return RepeatedName();
  absl::FixedArray<types::ScoreChange, kFewElements> elements(change.words.size() / 2);
  for (size_t i = 0; i < elements.size(); ++i) {
    elements[i].member = change.words[2 * i];
    elements[i].after = types::DecodeScore(change.words[2 * i + 1]);
  }
  types::SortedSet set(change.keyspace, change.target.database, change.target.key, change.object);
  if (change.object != nullptr) {
    std::vector<std::string_view> members;
    members.reserve(elements.size());
    for (const types::ScoreChange& element : elements) members.push_back(element.member);
    ASSIGN_OR_RETURN(const std::vector<std::optional<double>> scores, set.Scores(members));
    for (const std::optional<double>& score : scores) {
      if (score) return RepeatedName();
    }
  }
  // Dumps are sorted one way or the other. A small sorted set finds a place fastest at its front.
  const types::ScoreChange& first = elements.front();
  const types::ScoreChange& last = elements.back();
  if (std::tie(*first.after, first.member) < std::tie(*last.after, last.member)) {
    std::reverse(elements.begin(), elements.end());
  }
  return set.Change(elements);
}

absl::Status AddPart(const PartChange& change, const ValuePart& part) {
  if (part.words.empty()) return absl::OkStatus();
  switch (part.type) {
    case backend::ObjectType::kString:
      return AppendToString(change);
    case backend::ObjectType::kList:
      return AppendToList(change);
    case backend::ObjectType::kSet:
      return AddToSet(change);
    case backend::ObjectType::kHash:
      return part.expiries_ms.empty() ? AddToHash(change)
                                      : AddToExpiringHash(change, part.expiries_ms);
    case backend::ObjectType::kSortedSet:
      return AddToSortedSet(change);
    case backend::ObjectType::kStream:
      return StoreStreamSteps(change.keyspace, change.target, change.object, part);
  }
  return InternalError("a part has the unknown type {}", static_cast<int>(part.type));
}

// Returns null if all fields of a hash so far have expired.
absl::StatusOr<const backend::Object*> FindEarlierParts(backend::Keyspace& keyspace,
                                                        const PartTarget& target,
                                                        const ValuePart& part) {
  ASSIGN_OR_RETURN(const backend::Object* object, keyspace.Find(target.database, target.key));
  if (object != nullptr ? object->type == part.type : !part.expiries_ms.empty()) return object;
  return FailedPreconditionError("the earlier parts of the value are gone");
}

}  // namespace

absl::Status Contradiction(std::string_view cause) {
  return DataLossError("{}{}", kContradictionPrefix, cause);
}

bool IsContradiction(const absl::Status& status) {
  return absl::IsDataLoss(status) && StdView(status.message()).starts_with(kContradictionPrefix);
}

size_t WordsOfElement(backend::ObjectType type) {
  return type == backend::ObjectType::kHash || type == backend::ObjectType::kSortedSet ? 2 : 1;
}

bool HasNames(backend::ObjectType type) {
  return type == backend::ObjectType::kSet || WordsOfElement(type) == 2;
}

bool RepeatsName(backend::ObjectType type, std::span<const std::string_view> words) {
  if (!HasNames(type)) return false;
  const size_t step = WordsOfElement(type);
  if (words.size() <= step * kFewElements / 2) {
    for (size_t i = 0; i < words.size(); i += step) {
      for (size_t k = 0; k < i; k += step) {
        if (words[i] == words[k]) return true;
      }
    }
    return false;
  }
  absl::flat_hash_set<std::string_view> names;
  names.reserve(words.size() / step);
  for (size_t i = 0; i < words.size(); i += step) {
    if (!names.insert(words[i]).second) return true;
  }
  return false;
}

absl::Status StorePart(backend::Keyspace& keyspace, const PartTarget& target,
                       const ValuePart& part) {
  const bool is_whole = part.is_first && part.is_last;
  if (is_whole && part.words.empty()) return keyspace.Remove(target.database, target.key).status();
  if (is_whole && part.type == backend::ObjectType::kString) {
    return types::String::Put(
        keyspace, target.database, target.key,
        {.expiry_ms = target.expiry_ms, .payload = keyspace.Keep(part.words[0])});
  }
  PartChange change{.keyspace = keyspace, .target = target, .object = nullptr, .words = part.words};
  if (!part.is_first) {
    ASSIGN_OR_RETURN(change.object, FindEarlierParts(keyspace, target, part));
  }
  RETURN_IF_ERROR(AddPart(change, part));
  if (!part.is_last || target.expiry_ms == 0) return absl::OkStatus();
  ASSIGN_OR_RETURN(const backend::Object* stored, FindEarlierParts(keyspace, target, part));
  if (stored == nullptr) return absl::OkStatus();
  backend::Object expiring = *stored;
  expiring.SetKeyExpiry(target.expiry_ms);
  return keyspace.Put(target.database, target.key, expiring);
}

}  // namespace nokv::command
