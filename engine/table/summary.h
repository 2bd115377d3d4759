// The summary and the range tombstones of a table, as values and as block contents.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/table/entry.h"
#include "engine/table/table_builder.h"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::table {

// Update all fields of `summary` except size_bytes and segments. Add the entries in order, then the
// tombstones.
void AddToSummary(const Entry& entry, TableSummary* summary);
void AddToSummary(const RangeTombstone& tombstone, TableSummary* summary);

// Like AddToSummary(), but faster: the caller tells whether the last entry had the same key, and
// sets `largest_key` after the last entry.
void CountInSummary(const Entry& entry, bool is_superseded, TableSummary* summary);

// The encoding has neither size_bytes, which is the file's size, nor segments, which are in the
// table's directory.
std::string EncodeSummary(const TableSummary& summary);
std::optional<TableSummary> DecodeSummary(std::string_view content);

// Orders by start, then newest first.
bool TombstoneBefore(const RangeTombstone& a, const RangeTombstone& b);

std::string EncodeTombstones(const std::vector<RangeTombstone>& tombstones);

// None if the content breaks the grammar or the order.
std::optional<std::vector<RangeTombstone>> DecodeTombstones(std::string_view content);

}  // namespace nokv::table
