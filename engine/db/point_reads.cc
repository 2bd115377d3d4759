// Connects the database with its point table: reads look there first. New versions may empty it,
// enlarge it, or change its positions.
#include "engine/db/point_reads.h"

#include "engine/db/point/point_budget.h"

#include <algorithm>
#include <utility>

namespace nokv {

// A record of unknown size would need two reads. Such records are large, so the tables have few
// entries, which are mostly in memory. A small value is in its table too, and the block may be
// cached.
bool DBImpl::WantsCopy(const PointTable::Wanted& wanted, const PointTable::Place& place) const {
  const uint64_t large_bytes_min =
      log::kRecordHeaderBytes + wanted.key.size() + options_.value_threshold_bytes;
  return read_ahead_.is_active() && place.has_size() && place.size_bytes() >= large_bytes_min;
}

bool DBImpl::WantsDirectRead(const PointTable::Wanted& wanted, const PointTable::Place& place) {
  if (!bypass_.NotePointRead(wanted.hash)) return false;
  const vfs::DirectRead read = place.DirectReadTo(nullptr);
  if (read.file->IsInMemory(read.offset, read.size)) return false;
  read_ahead_.Note(/*was_on_disk=*/true);
  return true;
}

bool DBImpl::CopyAlone(PointTable::Place& place, std::string* copy) {
  // If every miss were noted, a few cold keys would keep all readers away from the mapping.
  const bool is_sample = read_ahead_.ShouldAskAboutOne(place.size_bytes());
  const vfs::DirectRead read = place.DirectReadTo(copy);
  if (!bypass_.NoteReadAt(place.position()) || read.file->IsInMemory(read.offset, read.size)) {
    if (is_sample) read_ahead_.NoteSample(place.StartRead());
    return place.Copy(copy);
  }
  if (is_sample) read_ahead_.NoteSample(/*was_on_disk=*/true);
  vfs::DirectReads({read}).Finish();
  place.UseCopy(*copy);
  return !copy->empty();
}

// Only tries to get the lock and never waits for it. If the lock is taken, the next read of the key
// tries again.
void DBImpl::RememberPoint(const ReadState& state, const PointTable::Wanted& wanted,
                           const FoundVersion& version, const FoundValue& found) {
  if (version.reader == nullptr || version.entry.kind != table::EntryKind::kHandle) return;
  if (found.value.empty() || version.reader->mapped().empty()) return;  // Not read, or not mapped.
  const auto [segment, ordinal, record_bytes] = version.entry.handle;
  const uint64_t header_bytes = log::kRecordHeaderBytes + (found.expiry_ms != 0 ? 8 : 0);
  if (header_bytes + wanted.key.size() + found.value.size() != record_bytes) return;  // Compressed.
  if (ForkCount() != forks_) return;  // Another thread may have held a lock during the fork.
  const auto space = state.version().segments().find(segment);
  const uint64_t offset = version.reader->OffsetOf(ordinal);
  if (!buffer_.mutex().TryLock()) return;
  if (&state == state_.read_state()) {
    points_->Remember(wanted.hash, wanted.bound,
                      {.segment = segment, .reader = space->second.reader}, offset, record_bytes);
  }
  buffer_.mutex().Unlock();
}

// The limit stays as usual if many values have no places, if reads don't use them, or if the cache
// doesn't belong to this database.
bool DBImpl::LimitPoints(const lsm::Version& version) {
  const bool uses_places =
      !has_groups_ && options_.prefer_mapping && options_.compression == Compression::kNone;
  if (!uses_places || options_.shared_memory != nullptr) return true;
  PointDemand demand{.table_entries = version.entries()};
  for (const auto& [number, space] : version.segments()) demand.large_values += space.live_values;
  points_->SetBytesMax(PointBytesFor(options_.memory_bytes, demand));
  return points_->size_bytes() <= PointBytesTolerated(options_.memory_bytes, demand);
}

// The new table is empty, with room for twice the present number of keys.
void DBImpl::RenewPoints() {
  PointTable::BucketsPtr buckets = points_->NewBuckets(2 * state_.version()->entries());
  {
    MutexLock lock(buffer_.mutex());
    buckets = points_->Replace(std::move(buckets), state_.visible());
  }
  PointTable::Retire(std::move(buckets));
}

void DBImpl::MakeRoomForPoints() {
  MutexLock install(install_mutex_);
  if (!points_->wants_room()) return;
  EnlargePoints();
}

// Writers continue meanwhile. Installs don't, so all copied positions stay valid.
void DBImpl::EnlargePoints() {
  const uint64_t keys = 2 * std::max(state_.version()->entries(), points_->CountPositions());
  PointTable::BucketsPtr buckets = points_->NewBuckets(keys);
  if (buckets == nullptr) return;
  points_->Announce(*buckets);
  ChargeMemory();
  PointTable::LoadPages(*buckets);
  {
    MutexLock lock(buffer_.mutex());
    buckets = points_->Enlarge(std::move(buckets), state_.visible());
  }
  if (buckets == nullptr) return;
  // ReadPart() takes longer than Copy(), so writers get the lock in between.
  std::vector<PointTable::Position> positions;
  for (size_t part = 0; points_->ReadPart(*buckets, part, &positions); ++part) {
    MutexLock lock(buffer_.mutex());
    points_->Copy(positions);
  }
  PointTable::Retire(std::move(buckets));
}

void DBImpl::MovePoints(const lsm::Version& before, const lsm::Version& after,
                        std::span<const MovedValues> moved) {
  constexpr size_t kValuesTogether = 64;
  for (const MovedValues& values : moved) {
    const auto old_space = before.segments().find(values.segment);
    const auto new_space = after.segments().find(values.new_segment);
    if (old_space == before.segments().end() || new_space == after.segments().end()) continue;
    const PointFiles::File from{.segment = values.segment, .reader = old_space->second.reader};
    const PointFiles::File to{.segment = values.new_segment, .reader = new_space->second.reader};
    const bool is_sorted = values.new_segment != values.segment;
    const PointFiles::Move files =
        is_sorted ? points_->MoveBetween(from, to) : points_->MoveFile(from.reader.get(), to);
    if (files.from == PointFiles::kNone || files.to == PointFiles::kNone) continue;
    const std::vector<uint32_t>& new_ordinals = is_sorted ? values.new_ordinals : values.ordinals;
    for (size_t i = 0; i < values.hashes.size(); i += kValuesTogether) {
      const size_t end = std::min(i + kValuesTogether, values.hashes.size());
      for (size_t next = i; next < end; ++next) points_->Prefetch(values.hashes[next]);
      MutexLock lock(buffer_.mutex());
      for (size_t next = i; next < end; ++next) {
        points_->MoveValue(files, values.hashes[next], from.reader->OffsetOf(values.ordinals[next]),
                           to.reader->OffsetOf(new_ordinals[next]));
      }
    }
  }
}

void DBImpl::StopPoints() {
  PointTable::BucketsPtr buckets;
  {
    MutexLock lock(buffer_.mutex());
    buckets = points_->Replace(nullptr, 0);
  }
  PointTable::Retire(std::move(buckets));
}

}  // namespace nokv
