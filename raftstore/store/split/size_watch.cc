#include "raftstore/store/split/size_watch.h"

#include "raftstore/store/split/dead_bytes.h"
#include "raftstore/store/split/size_boundary.h"

#include <algorithm>
#include <utility>

namespace nokv::store {
namespace {

constexpr size_t kMeasurementsMax = 32;  // In one call of Run().
constexpr size_t kRowCountsMax = 4;      // Among them, after deletions.

}  // namespace

// Begins after the region that was measured last, so that all regions get their turn.
void SizeWatch::Run() {
  if (is_measuring_) return;
  std::vector<Measurement> due;
  size_t counts = 0;
  for (Peer* const peer : parts_.peers.In(WorkList::kSize, last_region_, kMeasurementsMax)) {
    last_region_ = peer->region().id;
    peer->size.BeginMeasurement();
    parts_.peers.Relist(*peer);
    due.push_back({.region = last_region_,
                   .version = peer->region().epoch.version,
                   .span = SpanOf(peer->region()),
                   .has_one_key = peer->size.has_one_key(),
                   .is_first = !peer->size.bytes().has_value(),
                   .deleted_rows = peer->deleted_rows,
                   .dead = peer->size.dead()});
    if (HasNewDeletions(peer->size.dead(), peer->deleted_rows) && ++counts == kRowCountsMax) break;
  }
  if (due.empty()) return;
  is_measuring_ = true;
  parts_.background().Submit(Priority::kLow, [this, due = std::move(due), mailbox = parts_.mailbox,
                                              families = parts_.families, &db = parts_.shared.db,
                                              split_bytes = parts_.shared.split_bytes]() mutable {
    for (Measurement& measurement : due) Measure(db, families, split_bytes, measurement);
    mailbox->Post([this, done = std::move(due)] { Take(done); });
  });
}

// If the engine can't read its tables, reads report the damage.
void SizeWatch::Measure(DB& db, const Families& families, uint64_t split_bytes,
                        Measurement& measurement) {
  const absl::StatusOr<uint64_t> bytes = ApproximateBytes(db, families, measurement.span);
  if (!bytes.ok()) return;
  if (split_bytes != 0) {
    // After a merge, a region may look too large only because of its deleted rows.
    const absl::StatusOr<DeadBytes> dead =
        FindDeadBytes(db, families,
                      {.span = measurement.span,
                       .disk_bytes = *bytes,
                       .deleted_rows = measurement.deleted_rows,
                       .before = measurement.dead,
                       .must_count = measurement.is_first && *bytes > split_bytes});
    if (!dead.ok()) return;
    measurement.dead = *dead;
    measurement.has_few_dead = dead->deleted_rows == 0;
  }
  measurement.bytes = *bytes - std::min(*bytes, measurement.dead.bytes);
  if (measurement.has_one_key || (split_bytes != 0 && *measurement.bytes > split_bytes)) {
    measurement.has_one_key = HasOneKey(db, families, measurement.span).value_or(false);
  }
}

void SizeWatch::Take(const std::vector<Measurement>& done) {
  is_measuring_ = false;
  for (const Measurement& measurement : done) {
    Peer* const peer = parts_.peers.Find(measurement.region);
    if (peer == nullptr || peer->region().epoch.version != measurement.version) continue;
    peer->size.EndMeasurement(measurement.bytes, parts_.shared.now_nanos);
    peer->size.set_dead(measurement.dead);
    if (measurement.has_few_dead) {
      peer->deleted_rows -= std::min(peer->deleted_rows, measurement.deleted_rows);
    }
    peer->size.set_has_one_key(measurement.has_one_key);
    // A hibernated region has no later report that would bring PD a small change.
    if (peer->size.HasNews(parts_.shared.split_bytes) ||
        (peer->is_asleep() && peer->size.HasChanged())) {
      peer->ReportSoon();
    }
    parts_.peers.Visit(*peer);
  }
}

}  // namespace nokv::store
