// Decides where parts and pages begin. Each test looks at one row only. So equal data gets equal
// parts, wherever a scan begins, and a change moves no boundary elsewhere.
//
// Any boundaries can be read. But if these functions change, the next backup stores all data again.
//
// Thread-safety: pure functions.
#pragma once

#include "ops/backup/rows/row.h"

#include <cstdint>
#include <string_view>

namespace nokv::backup {

inline constexpr uint64_t kPartBytesMin = 64 << 10;
inline constexpr uint64_t kPartBytesMax = 1 << 20;

// A part also ends before it grows beyond this multiple of the average, and so does a page.
inline constexpr uint64_t kLargestToAverage = 4;

inline constexpr uint64_t kPartsPerPage = 32;

// Returns the average size of parts for data of this size: a thousandth of it, within the bounds
// above. Small parts make the next backup small, and large ones need fewer files.
uint64_t PartBytesFor(uint64_t data_bytes);

// True once in about `part_bytes` of rows. Only the magnitude of the row's size counts, so a
// boundary rarely moves when its value changes.
bool BeginsPart(const Row& row, uint64_t part_bytes);

// True for the first key of one in kPartsPerPage parts.
bool BeginsPage(std::string_view first_key);

}  // namespace nokv::backup
