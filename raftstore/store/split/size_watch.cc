#include "raftstore/store/split/size_watch.h"

#include "raftstore/store/split/size_border.h"

#include <utility>

namespace nokv::store {
namespace {

constexpr size_t kMeasurementsMax = 32;  // In one call of Run().

}  // namespace

// Begins after the region that was measured last, so that all regions get their turn.
void SizeWatch::Run() {
  if (is_measuring_) return;
  std::vector<Measurement> due;
  for (Peer* const peer : parts_.peers.In(WorkList::kSize, last_region_, kMeasurementsMax)) {
    last_region_ = peer->region().id;
    peer->size.BeginMeasurement();
    parts_.peers.Relist(*peer);
    due.push_back({.region = last_region_,
                   .version = peer->region().epoch.version,
                   .span = SpanOf(peer->region()),
                   .has_one_key = peer->size.has_one_key()});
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
  measurement.bytes = *bytes;
  if (measurement.has_one_key || (split_bytes != 0 && *bytes > split_bytes)) {
    measurement.has_one_key = HasOneKey(db, families, measurement.span).value_or(false);
  }
}

void SizeWatch::Take(const std::vector<Measurement>& done) {
  is_measuring_ = false;
  for (const Measurement& measurement : done) {
    Peer* const peer = parts_.peers.Find(measurement.region);
    if (peer == nullptr || peer->region().epoch.version != measurement.version) continue;
    peer->size.EndMeasurement(measurement.bytes, parts_.shared.now_nanos);
    peer->size.set_has_one_key(measurement.has_one_key);
    if (!peer->size.HasNews(parts_.shared.split_bytes)) continue;
    peer->ReportSoon();
    parts_.peers.Touch(*peer);
  }
}

}  // namespace nokv::store
