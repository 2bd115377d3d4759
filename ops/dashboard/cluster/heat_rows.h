// Chooses the rows of the heat map.
//
// The boundaries of all profiles divide the keys into *pieces*, which are numbered in order of
// keys. A row is a run of pieces.
//
// Thread-safety: a pure function.
#pragma once

#include <cstddef>
#include <span>
#include <vector>

namespace nokv::dashboard {

inline constexpr size_t kRowsMax = 128;

struct Pieces {
  size_t begin = 0;
  size_t end = 0;
};

// Returns the first piece of each row, and then the number of pieces.
//
// `positions` ascends, and has the number of regions before each piece and after the last one. The
// first ranges of `hot` get their boundaries. The other rows get about equally many regions. The
// rows of `previous`, an earlier result, stay unless they have become very uneven.
std::vector<size_t> ChooseRows(std::span<const double> positions, std::span<const Pieces> hot,
                               std::span<const size_t> previous);

}  // namespace nokv::dashboard
