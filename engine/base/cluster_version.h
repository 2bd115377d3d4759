// The cluster version: which log entries, commands and record formats stores may use.
//
// A store stops if its log has an entry that it can't read, and it stops again after every restart.
// So a new kind of entry or record is written only when every store can read it. PD keeps the
// cluster's version. It raises the version once all stores that are not removed support the next
// one, and never lowers it. Stores report what they support and learn the version with each
// heartbeat.
//
//   1  one-phase writes, log truncation, region records of version 1 (commit a86d210)
//   2  transactions over several regions, GC of old versions, region records of version 2
//   3  changes of a region's peers, copies of regions between stores, comparisons of replicas, PD's
//      records of stores with an incarnation and of regions with the number of replicas that they
//      should have
//   4  regions that split, merge and sleep; PD's records of borders and of its settings
//   5  watches: locks have floors, and stores confirm each other's hibernated leaders; locks and
//      commit records with an author
//   6  all stores mark commit timestamps (pd/timestamp.h); PD's record of when that began
//
// To add a version, raise kClusterVersionMax, add a line here, and add a constant below for each
// feature that the version allows. The leader checks the constant before it proposes.
//
// Thread-safety: constants.
#pragma once

#include <cstdint>

namespace nokv {

// The version of stores that don't report one, and of clusters whose version was never raised.
inline constexpr uint32_t kClusterVersionMin = 1;

// The highest version that this program supports.
inline constexpr uint32_t kClusterVersionMax = 6;

// The lowest cluster version at which each of these may be used.
inline constexpr uint32_t kTransactionsVersion = 2;  // Entries of transactions and of their GC.
inline constexpr uint32_t kRegionRecord2Version = 2;
inline constexpr uint32_t kPeerChangesVersion = 3;
inline constexpr uint32_t kRegionCopiesVersion = 3;
inline constexpr uint32_t kComparisonsVersion = 3;   // Of a region's replicas.
inline constexpr uint32_t kStoreRecord2Version = 3;  // PD's records of stores.
inline constexpr uint32_t kSplitsVersion = 4;
inline constexpr uint32_t kMergesVersion = 4;
inline constexpr uint32_t kSleepVersion = 4;
inline constexpr uint32_t kWatchVersion = 5;
inline constexpr uint32_t kAuthorsVersion = 5;
inline constexpr uint32_t kCommitMarksVersion = 6;

}  // namespace nokv
