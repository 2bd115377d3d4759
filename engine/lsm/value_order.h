// Decides which tables get their values moved into key order.
//
// Large values lie in the log in the order in which they were written, so a scan reads each from
// another place. Once the values of a table were scanned often enough, a merge copies them to a
// value file of their own, in key order. Tables that nobody scans are not rewritten.
//
// A table is sorted only if most of its values are not in such a file yet. If keys are overwritten
// at random, as many bytes were written since the last time as the table has. So sorting writes at
// most about one more byte for each byte that was written to the range.
//
// Thread-safety: safe.
#pragma once

#include "engine/lsm/version.h"

#include <cstdint>
#include <string_view>

namespace nokv::lsm {

inline constexpr uint32_t kNeverSorted = UINT32_MAX;

// Whether to sort the values of `table`. `scans`: how often a value must have been read from a
// scattered place, on average. 0: sort without scans. kNeverSorted: don't sort.
bool IsWorthSorting(const TableFile& table, uint32_t scans);

// Whether `table` has this many quarters of the scans that IsWorthSorting() needs.
bool IsNearlyWorthSorting(const TableFile& table, uint32_t scans, uint32_t quarters);

// Raises the count of the table's scans, so that it stays worth sorting if some entries are added.
void MakeWorthSorting(const TableFile& table, uint32_t scans);

// Whether the bottom level of the family, or of any family, has a table that is worth sorting.
bool HasTableToSort(const Family& family, uint32_t scans);
bool HasTableToSort(const Version& version, uint32_t scans);

// The size of the values in the tables that are worth sorting.
uint64_t BytesToSort(const Version& version, uint32_t scans);

// Notes that scans have read this many values around `key`, each far from the one before. True if
// this makes a table worth sorting.
bool CountScatteredReads(const Family& family, std::string_view key, uint32_t reads,
                         uint32_t scans);

// Whether the values around `key` are worth sorting.
bool WaitsForSorting(const Family& family, std::string_view key, uint32_t scans);

}  // namespace nokv::lsm
