// Point reads of many keys. Each step is done for a batch of keys, so that their cache misses and
// disk reads overlap.
#include "engine/base/epoch.h"
#include "engine/base/prefetch.h"
#include "engine/db/db_impl.h"
#include "engine/db/point_reads.h"

#include <algorithm>
#include <array>
#include <forward_list>
#include <optional>
#include <utility>

namespace nokv {
namespace {

// Values of up to this total size are read from disk at the same time.
constexpr uint64_t kBytesTogether = 1 << 20;

// A value is prefetched this many lookups before its own.
constexpr size_t kPrefetchedValues = 6;

void SetResult(const FoundValue& found, Lookup* lookup) {
  lookup->is_found = found.exists;
  lookup->expiry_ms = found.expiry_ms;
  lookup->value = found.value;
}

}  // namespace

absl::StatusOr<std::vector<std::optional<std::string>>> DBImpl::MultiGet(
    const ReadOptions& options, std::span<const std::string_view> keys) {
  std::vector<Lookup> lookups(keys.size());
  for (size_t i = 0; i < keys.size(); ++i) lookups[i].key = keys[i];
  PinnedValues pinned;
  RETURN_IF_ERROR(MultiGet(options, lookups, &pinned));
  std::vector<std::optional<std::string>> values(keys.size());
  for (size_t i = 0; i < keys.size(); ++i) {
    if (lookups[i].is_found) values[i] = std::string(lookups[i].value);
  }
  return values;
}

// A key whose value was not found at once. It has a place on the disk, or else a version.
struct DBImpl::SlowLookup {
  Lookup* lookup;
  PointTable::Wanted point;
  FoundVersion version = {};
  std::optional<PointTable::Place> place = {};
  std::string* direct = nullptr;  // Gets the record at `place`, if that is read directly.
};

void DBImpl::PrepareLookups(const CurrentState::Reading& reading, uint16_t family,
                            std::span<const Lookup> lookups, std::span<LookupHint> hints) const {
  for (size_t i = 0; i < lookups.size(); ++i) {
    hints[i].key_hash = HashAndPrefetch(family, lookups[i].key);
  }
  if (MayUsePlaces(*reading.state)) {
    const PointTable::Search search(*points_, *reading.state, family, reading.bound);
    for (size_t i = 0; i < lookups.size(); ++i) {
      const uint64_t hash = PointTable::HashOf(hints[i].key_hash, family);
      if (!search.Find(lookups[i].key, hash, &hints[i].place.emplace())) hints[i].place.reset();
    }
  }
  if (!MayUsePlaces(*reading.state)) {
    for (LookupHint& hint : hints) hint.place.reset();
  }
  // A loop of its own, so that the processor translates many addresses at a time.
  for (const LookupHint& hint : hints) {
    if (hint.place) PrefetchPages(hint.place->bytes().data(), hint.place->bytes().size());
  }
  PrefetchLookups(*reading.state, family, reading.bound, lookups, hints);
}

absl::StatusOr<size_t> DBImpl::LookUpSome(const CurrentState::Reading& reading, uint16_t family,
                                          std::span<Lookup> lookups,
                                          std::forward_list<std::string>* copies) {
  const auto [state, bound] = reading;
  lookups = lookups.first(std::min(kLookupsTogether, lookups.size()));
  std::array<LookupHint, kLookupsTogether> hints;
  PrepareLookups(reading, family, lookups, std::span(hints).first(lookups.size()));
  std::vector<SlowLookup> others;
  size_t count = 0;
  size_t fetched = 0;
  for (uint64_t bytes = 0; count < lookups.size() && bytes < kBytesTogether; ++count) {
    for (; fetched < std::min(count + kPrefetchedValues, lookups.size()); ++fetched) {
      if (!hints[fetched].place || !lookups[fetched].wants_value) continue;
      const std::string_view record = hints[fetched].place->bytes();
      PrefetchBytesForLater(record.data(), record.size());
    }
    Lookup& lookup = lookups[count];
    hot_keys_.NoteRead(family, lookup.key);
    const PointTable::Wanted point = PointOf(family, lookup.key, hints[count].key_hash, bound);
    FoundValue found;
    std::optional<PointTable::Place>& place = hints[count].place;
    if (place && ReadPlaceInMemory(point, *place, &found)) {
      SetResult(found, &lookup);
      continue;
    }
    if (others.empty()) others.reserve(lookups.size() - count);
    SlowLookup& other = others.emplace_back(SlowLookup{&lookup, point});
    if (place && lookup.wants_value && WantsCopy(point, *place)) {
      other.place = place;
      continue;
    }
    FoundVersion& version = other.version;
    RETURN_IF_ERROR(FindVersion(*state, family, lookup.key, bound, &version, hints[count].bottom));
    if (!lookup.wants_value) continue;
    if (version.reader != nullptr) version.reader->PrefetchPlace(version.entry.handle.ordinal);
    bytes += version.stored_bytes();
  }
  counters_.Add(Counter::kPointReads, count - others.size());
  if (!others.empty()) RETURN_IF_ERROR(ReadTogether(reading, others, copies));
  return count;
}

absl::Status DBImpl::ReadTogether(const CurrentState::Reading& reading,
                                  std::span<SlowLookup> others,
                                  std::forward_list<std::string>* copies) {
  const auto [state, bound] = reading;
  copies->emplace_front();  // The first element is always the next one to use.
  // Start all reads before waiting for the first.
  std::vector<vfs::DirectRead> direct_reads;
  const bool is_alone = others.size() == 1;
  for (SlowLookup& other : others) {
    if (!other.place) {
      if (other.lookup->wants_value) StartRead(other.version, is_alone);
    } else if (!is_alone && WantsDirectRead(other.point, *other.place)) {
      other.direct = &*copies->emplace_after(copies->begin());
      direct_reads.push_back(other.place->DirectReadTo(other.direct));
    } else if (!is_alone) {
      read_ahead_.Note(other.place->StartRead());
    }
  }
  if (!direct_reads.empty()) vfs::DirectReads(std::move(direct_reads)).Finish();
  for (auto& [lookup, point, version, place, direct] : others) {
    std::string& copy = copies->front();
    FoundValue found;
    found.wants_value = lookup->wants_value;
    bool has_copy = false;
    if (direct != nullptr) {
      place->UseCopy(*direct);
      has_copy = !direct->empty();
    } else if (place) {
      has_copy = is_alone ? CopyAlone(*place, &copy) : place->Copy(&copy);
    }
    if (has_copy && ReadPlace(point, *place, &found)) {
      counters_.Add(Counter::kPointReads);
    } else {
      if (place) RETURN_IF_ERROR(FindVersion(*state, point.family, point.key, bound, &version));
      RETURN_IF_ERROR(ReadVersion(version, &copy, &found));
      RememberPoint(*state, point, version, found);
    }
    if (found.in_block) {
      copy.assign(found.value);
      found.value = copy;
    }
    if (!copy.empty()) copies->emplace_front();
    SetResult(found, lookup);
  }
  copies->pop_front();
  return absl::OkStatus();
}

absl::Status DBImpl::MultiGet(const ReadOptions& options, std::span<Lookup> lookups,
                              PinnedValues* values) {
  struct Pin {
    Pin(const ReadState* state, std::forward_list<std::string> values)
        : reference(state), copies(std::move(values)) {}

    ReadStateRef reference;
    // Copies of values that `reference` doesn't keep in memory.
    std::forward_list<std::string> copies;
  };

  for (const Lookup& lookup : lookups) RETURN_IF_ERROR(CheckKey(lookup.key));
  const EpochGuard guard;
  const CurrentState::Reading reading = ReadingOf(options.snapshot);
  std::forward_list<std::string> copies;
  for (size_t done = 0; done < lookups.size();) {
    const absl::StatusOr<size_t> count =
        LookUpSome(reading, options.column_family.id, lookups.subspan(done), &copies);
    if (!count.ok()) return damage_.Noted(count.status());
    done += *count;
  }
  const auto found_count = std::count_if(lookups.begin(), lookups.end(),
                                         [](const Lookup& lookup) { return lookup.is_found; });
  counters_.Add(Counter::kReads, lookups.size());
  counters_.Add(Counter::kReadsFound, static_cast<uint64_t>(found_count));
  // Most calls copy nothing and find the state of the call before. Then the old pin will do.
  const auto* const old = static_cast<const Pin*>(values->pin_.get());
  if (old == nullptr || &*old->reference != reading.state || !old->copies.empty() ||
      !copies.empty()) {
    values->pin_ = std::make_shared<Pin>(reading.state, std::move(copies));
  }
  return absl::OkStatus();
}

}  // namespace nokv
