#include "ops/dashboard/cluster/heat_rows.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

namespace nokv::dashboard {
namespace {

constexpr size_t kHotBoundariesMax = 96;  // The other rows show the rest of the keys.
constexpr double kUnevenFactor = 2;

class RowBoundaries {
 public:
  RowBoundaries(std::span<const double> positions, std::set<size_t> fixed,
                std::span<const size_t> previous)
      : positions_(positions), fixed_(std::move(fixed)) {
    std::set<size_t> all = fixed_;
    all.insert(previous.begin(), previous.end());
    boundaries_.assign(all.begin(), all.end());
  }

  size_t rows() const { return boundaries_.size() - 1; }

  const std::vector<size_t>& boundaries() const { return boundaries_; }

  // Returns the number of regions in `count` rows from `row` on.
  double Width(size_t row, size_t count) const {
    return positions_[boundaries_[row + count]] - positions_[boundaries_[row]];
  }

  // Considers only rows with several pieces.
  std::optional<size_t> WidestRow() const {
    std::optional<size_t> widest;
    for (size_t row = 0; row < rows(); ++row) {
      if (boundaries_[row + 1] - boundaries_[row] < 2) continue;
      if (!widest || Width(row, 1) > Width(*widest, 1)) widest = row;
    }
    return widest;
  }

  // Returns the first of two rows that may be joined. There are some while the map is full.
  size_t NarrowestPair() const {
    std::optional<size_t> narrowest;
    for (size_t row = 0; row + 1 < rows(); ++row) {
      if (fixed_.contains(boundaries_[row + 1])) continue;
      if (!narrowest || Width(row, 2) < Width(*narrowest, 2)) narrowest = row;
    }
    return narrowest.value_or(0);
  }

  void Join(size_t row) {
    boundaries_.erase(boundaries_.begin() + static_cast<ptrdiff_t>(row) + 1);
  }

  void Divide(size_t row) {
    const double* const all = positions_.data();
    const double middle = all[boundaries_[row]] + Width(row, 1) / 2;
    const double* const at =
        std::lower_bound(all + boundaries_[row] + 1, all + boundaries_[row + 1] - 1, middle);
    boundaries_.insert(boundaries_.begin() + static_cast<ptrdiff_t>(row) + 1,
                       static_cast<size_t>(at - all));
  }

 private:
  const std::span<const double> positions_;
  const std::set<size_t> fixed_;
  std::vector<size_t> boundaries_;
};

}  // namespace

std::vector<size_t> ChooseRows(std::span<const double> positions, std::span<const Pieces> hot,
                               std::span<const size_t> previous) {
  std::set<size_t> fixed = {0, positions.size() - 1};
  for (const Pieces& range : hot) {
    if (fixed.size() + 2 > kHotBoundariesMax) break;
    fixed.insert({range.begin, range.end});
  }
  RowBoundaries rows(positions, std::move(fixed), previous);
  while (rows.rows() > kRowsMax) rows.Join(rows.NarrowestPair());
  for (size_t step = 0; step < 2 * kRowsMax; ++step) {
    const std::optional<size_t> widest = rows.WidestRow();
    if (!widest) break;
    const bool is_full = rows.rows() == kRowsMax;
    if (is_full && rows.Width(*widest, 1) <= kUnevenFactor * rows.Width(rows.NarrowestPair(), 2)) {
      break;
    }
    rows.Divide(*widest);
    if (is_full) rows.Join(rows.NarrowestPair());
  }
  return rows.boundaries();
}

}  // namespace nokv::dashboard
