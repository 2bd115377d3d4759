#include "cmd/serve/first_regions.h"

#include "lib/region/region_proto.h"

namespace nokv::serve {

FirstStep StepFor(const Region& region, const OwnRegions& own) {
  bool is_contradicted = false;
  for (const Region& present : own.present) {
    if (present.id == region.id) {
      return IsOlder(region.epoch, present.epoch) ? FirstStep::kSkip : FirstStep::kCompare;
    }
    // A region that got these keys by a split or a merge has a higher version.
    is_contradicted |= present.epoch.version <= region.epoch.version && Overlap(present, region);
  }
  if (own.moved.contains(region.id)) return FirstStep::kSkip;
  const bool has_begun = own.is_admitted && !(own.present.empty() && own.moved.empty());
  return has_begun && !is_contradicted ? FirstStep::kSkip : FirstStep::kAskPd;
}

pd::v1::ScanRegionsRequest NeighboursOf(const Region& region, uint64_t cluster_id) {
  pd::v1::ScanRegionsRequest request;
  request.set_cluster_id(cluster_id);
  request.set_start_key(region.start_key);
  request.set_end_key(region.end_key);
  // One region is enough: if PD returns `region` itself, no other region overlaps it.
  request.set_limit(1);
  return request;
}

bool HasChanged(const Region& region, const pd::v1::ScanRegionsResponse& neighbours) {
  if (neighbours.routes().empty()) return false;
  const Region known = FromProto(neighbours.routes(0).region());
  if (known.epoch.version > region.epoch.version) return true;
  return known.id == region.id && known.start_key == region.start_key &&
         known.end_key == region.end_key && known.epoch.version == region.epoch.version &&
         known.epoch.conf_version > region.epoch.conf_version;
}

absl::Status CheckNew(const Region& region, const pd::v1::ScanRegionsResponse& neighbours) {
  if (neighbours.routes().empty()) return absl::OkStatus();
  const Region known = FromProto(neighbours.routes(0).region());
  RETURN_IF_ERROR(CheckRegion(known));
  if (known == region) return absl::OkStatus();
  return FailedPreconditionError(
      "the topology file has {}, but PD knows {}: PD was started with another file, or without "
      "one. The store created nothing\nstart the store again with the file that the cluster began "
      "with; for a store with a new disk, change its ID only in `stores`, not in `regions`",
      Describe(region), Describe(known));
}

absl::Status ExplainChange(const absl::Status& found) {
  if (!absl::IsAlreadyExists(found)) return found;
  return FailedPreconditionError(
      "the regions in the topology file differ from those that this store began with: {}\nrestore "
      "the old bounds and peers in the file: a running cluster ignores changes of its regions",
      StdView(found.message()));
}

}  // namespace nokv::serve
