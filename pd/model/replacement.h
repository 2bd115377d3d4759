// Keeps an empty disk from passing for a healthy store. README.md, "Replacements", has the reasons.
//
// 1. A store that another one has replaced counts as down at once, so its repair begins.
// 2. A store without data is not ready while a region lacks a replica that it could hold.
//
// PD saves nothing of this. Both follow from the reports, so a new leader of PD finds them again.
// The caller passes the present time, in monotonic milliseconds.
//
// Thread-safety: pure functions.
#pragma once

#include "pd/model/cluster.h"

#include <cstdint>
#include <string>

namespace nokv::pd {

// True if `store`, whose report PD has just accepted, takes the place of `other`.
bool Replaces(const Cluster& cluster, const Store& store, const Store& other, uint64_t now_ms);

// Returns why the store of this accepted report must not be ready yet, or "". The text has no
// counts, because the store logs each new text.
std::string MissingRedundancy(const Cluster& cluster, const StoreReport& report, uint64_t now_ms);

}  // namespace nokv::pd
