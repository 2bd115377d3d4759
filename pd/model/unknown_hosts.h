// Holds back a new directory while regions that PD doesn't know yet may name its store ID. It is
// for a PD that may replace one whose directory was lost. FirstStarts judges by the known regions.
//
// Thread-safety: a pure function.
#pragma once

#include "engine/base/cluster_version.h"
#include "pd/model/cluster.h"

namespace nokv::pd {

// Call it before the report is applied. Returns Unavailable if the store must wait. `is_recovery`
// is true if PD's options show that the cluster is not new.
inline absl::Status CheckUnknownHost(const Cluster& cluster, const StoreReport& report,
                                     bool is_recovery) {
  const bool is_stranger = report.incarnation == kIncarnationFirst && report.accepted_for_ms == 0 &&
                           cluster.FindStore(report.id) == nullptr &&
                           cluster.LoadOf(report.id).regions.empty();
  const bool knows_all = cluster.regions().size() > 0 && !cluster.MayLackRegions();
  if (!is_stranger || knows_all) return absl::OkStatus();
  // A new cluster gets its regions from such stores. Older programs don't say whether they have
  // any.
  const bool may_bring_regions = report.has_regions || SupportedBy(report) < kSplitsVersion;
  if (may_bring_regions && !is_recovery && !cluster.has_predecessor()) return absl::OkStatus();
  return UnavailableError(
      "PD doesn't know all regions yet, so it can't tell whether store {} is new or has lost its "
      "directory; start the other stores, or use an empty directory without --store-id. For a new "
      "cluster, start PD without --cluster-id",
      report.id);
}

}  // namespace nokv::pd
