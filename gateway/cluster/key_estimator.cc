#include "gateway/cluster/key_estimator.h"

#include "gateway/backend/key_encoding.h"
#include "gateway/cluster/key_scan.h"

#include <algorithm>
#include <cmath>
#include <string>
#include <utility>
#include <vector>

namespace nokv::cluster {
namespace {

constexpr uint32_t kCountedRowsMax = 2048;
constexpr uint64_t kEstimateParts = 16;
constexpr int kPagesPerPart = 4;
constexpr uint32_t kSampleRows = 256;
constexpr uint64_t kPlacesPerSlot = backend::kPlaces / backend::kSlots;

// An estimate takes at most a twentieth of the time.
constexpr uint64_t kPausePerWork = 19;

using AllCounts = std::array<backend::KeyCounts, backend::kDatabases>;

// A range of slots.
struct EstimatePart {
  uint64_t first = 0;  // Places.
  uint64_t end = 0;
  uint64_t next = 0;  // The keys before it are in `keys`.
  double keys = 0;
  double expiring = 0;
  Future<client::ScanPage> answer = {};

  void Take(const client::ScanPage& page) {
    uint64_t slot_end = next;  // Of the last row.
    double share = 1;          // The part of this slot that the page has passed.
    double slot_keys = 0;
    double slot_expiring = 0;
    for (const client::Row& row : page.rows) {
      const bool is_record = backend::IsRecordKey(row.key);
      const uint64_t slot = is_record ? backend::CollectionOf(row.key).slot
                                      : backend::PlaceOf(row.key) / kPlacesPerSlot;
      if (slot_end != (slot + 1) * kPlacesPerSlot) {
        slot_end = (slot + 1) * kPlacesPerSlot;
        keys += std::exchange(slot_keys, 0);
        expiring += std::exchange(slot_expiring, 0);
      }
      share = 1;
      if (is_record) continue;
      share = static_cast<double>(backend::PlaceOf(row.key) % kPlacesPerSlot + 1) / kPlacesPerSlot;
      ++slot_keys;
      slot_expiring += row.value.expiry_ms != 0 ? 1 : 0;
    }
    if (!page.resume) share = 1;
    keys += slot_keys / share;
    expiring += slot_expiring / share;
    // A page without rows has passed deleted keys.
    next = page.resume ? std::max(slot_end, next + kPlacesPerSlot) : end;
  }
};

class KeySurvey {
 public:
  KeySurvey(client::Client& client, Task& task, absl::Duration timeout)
      : client_(client),
        task_(task),
        timeout_(timeout),
        begun_nanos_(client.clock().MonotonicNanos()) {}

  absl::StatusOr<AllCounts> Run() {
    ASSIGN_OR_RETURN(at_, task_.Await<mvcc::Timestamp>([this](auto done) {
      client_.GetTimestamp(timeout_, std::move(done));
    }));
    AllCounts counts = {};
    for (int first = 0; first < backend::kDatabases;) {
      ASSIGN_OR_RETURN(const client::ScanPage page,
                       Await(Scan(backend::SpaceStart(backend::kObjectSpace, first),
                                  backend::SpaceEnd(backend::kObjectSpace, backend::kDatabases - 1),
                                  kCountedRowsMax)));
      for (const client::Row& row : page.rows) {
        if (backend::IsRecordKey(row.key)) continue;
        backend::KeyCounts& each = counts[static_cast<size_t>(backend::DatabaseOf(row.key))];
        ++each.keys;
        each.expiring += row.value.expiry_ms != 0 ? 1 : 0;
      }
      if (!page.resume || page.resume->size() < 3) break;
      const int large = std::clamp(backend::DatabaseOf(*page.resume), first, kLastDatabase);
      ASSIGN_OR_RETURN(counts[static_cast<size_t>(large)], Estimate(large));
      has_estimated_ = true;
      first = large + 1;
    }
    return counts;
  }

  bool has_estimated() const { return has_estimated_; }

 private:
  static constexpr int kLastDatabase = backend::kDatabases - 1;

  absl::StatusOr<backend::KeyCounts> Estimate(int database) {
    const auto bound = [database](uint64_t place) {
      return place < backend::kPlaces ? backend::PlaceStart(database, place)
                                      : backend::SpaceEnd(backend::kObjectSpace, database);
    };
    std::vector<EstimatePart> parts;
    constexpr uint64_t kPartPlaces = backend::kPlaces / kEstimateParts;
    for (uint64_t first = 0; first < backend::kPlaces; first += kPartPlaces) {
      parts.push_back({.first = first, .end = first + kPartPlaces, .next = first});
    }
    for (int i = 0; i < kPagesPerPart; ++i) {
      for (EstimatePart& part : parts) {
        if (part.next >= part.end) continue;
        part.answer = Scan(bound(part.next), bound(part.end), kSampleRows);
      }
      for (EstimatePart& part : parts) {
        if (part.answer == nullptr) continue;
        ASSIGN_OR_RETURN(const client::ScanPage page, Await(std::exchange(part.answer, nullptr)));
        part.Take(page);
      }
    }
    backend::KeyCounts counts;
    for (const EstimatePart& part : parts) {
      const double factor = kPartPlaces / static_cast<double>(part.next - part.first);
      counts.keys += static_cast<uint64_t>(std::llround(part.keys * factor));
      counts.expiring += static_cast<uint64_t>(std::llround(part.expiring * factor));
    }
    return counts;
  }

  Future<client::ScanPage> Scan(std::string start, std::string end, uint32_t rows) {
    const uint64_t nanos = client_.clock().MonotonicNanos() - begun_nanos_;
    const absl::Duration left = timeout_ - absl::Nanoseconds(static_cast<int64_t>(nanos));
    return task_.Ask<client::ScanPage>([&](auto done) {
      client_.Scan({.start = std::move(start),
                    .end = std::move(end),
                    .is_keys_only = true,
                    .at = at_,
                    .rows_max = rows,
                    .timeout = std::max(left, absl::ZeroDuration()),
                    .skipped = kRecords},
                   std::move(done));
    });
  }

  absl::StatusOr<client::ScanPage> Await(const Future<client::ScanPage>& answer) {
    while (!answer->has_value()) task_.Suspend();
    return std::move(answer->value());
  }

  client::Client& client_;
  Task& task_;
  const absl::Duration timeout_;
  const uint64_t begun_nanos_;
  mvcc::Timestamp at_;
  bool has_estimated_ = false;
};

}  // namespace

void KeyEstimator::Refresh(client::Client& client, Task& task, absl::Duration timeout) {
  const uint64_t begun_nanos = client.clock().MonotonicNanos();
  if (begun_nanos < next_nanos_) return;
  next_nanos_ = UINT64_MAX;  // Others use the old estimate meanwhile.
  KeySurvey estimator(client, task, timeout);
  const absl::StatusOr<AllCounts> counts = estimator.Run();
  if (counts.ok()) counts_ = *counts;
  const uint64_t now_nanos = client.clock().MonotonicNanos();
  const bool was_cheap = counts.ok() && !estimator.has_estimated();
  next_nanos_ = was_cheap ? 0 : now_nanos + kPausePerWork * (now_nanos - begun_nanos);
}

}  // namespace nokv::cluster
