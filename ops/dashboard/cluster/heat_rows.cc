#include "ops/dashboard/cluster/heat_rows.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

namespace nokv::page {
namespace {

constexpr size_t kHotBordersMax = 96;  // The other rows show the rest of the keys.
constexpr double kUnevenFactor = 2;

class RowBorders {
 public:
  RowBorders(std::span<const double> positions, std::set<size_t> fixed,
             std::span<const size_t> previous)
      : positions_(positions), fixed_(std::move(fixed)) {
    std::set<size_t> all = fixed_;
    all.insert(previous.begin(), previous.end());
    borders_.assign(all.begin(), all.end());
  }

  size_t rows() const { return borders_.size() - 1; }

  const std::vector<size_t>& borders() const { return borders_; }

  // Returns the number of regions in `count` rows from `row` on.
  double Width(size_t row, size_t count) const {
    return positions_[borders_[row + count]] - positions_[borders_[row]];
  }

  // Considers only rows with several pieces.
  std::optional<size_t> WidestRow() const {
    std::optional<size_t> widest;
    for (size_t row = 0; row < rows(); ++row) {
      if (borders_[row + 1] - borders_[row] < 2) continue;
      if (!widest || Width(row, 1) > Width(*widest, 1)) widest = row;
    }
    return widest;
  }

  // Returns the first of two rows that may be joined. There are some while the map is full.
  size_t NarrowestPair() const {
    std::optional<size_t> narrowest;
    for (size_t row = 0; row + 1 < rows(); ++row) {
      if (fixed_.contains(borders_[row + 1])) continue;
      if (!narrowest || Width(row, 2) < Width(*narrowest, 2)) narrowest = row;
    }
    return narrowest.value_or(0);
  }

  void Join(size_t row) { borders_.erase(borders_.begin() + static_cast<ptrdiff_t>(row) + 1); }

  void Divide(size_t row) {
    const double* const all = positions_.data();
    const double middle = all[borders_[row]] + Width(row, 1) / 2;
    const double* const at =
        std::lower_bound(all + borders_[row] + 1, all + borders_[row + 1] - 1, middle);
    borders_.insert(borders_.begin() + static_cast<ptrdiff_t>(row) + 1,
                    static_cast<size_t>(at - all));
  }

 private:
  const std::span<const double> positions_;
  const std::set<size_t> fixed_;
  std::vector<size_t> borders_;
};

}  // namespace

std::vector<size_t> ChooseRows(std::span<const double> positions, std::span<const Pieces> hot,
                               std::span<const size_t> previous) {
  std::set<size_t> fixed = {0, positions.size() - 1};
  for (const Pieces& range : hot) {
    if (fixed.size() + 2 > kHotBordersMax) break;
    fixed.insert({range.begin, range.end});
  }
  RowBorders rows(positions, std::move(fixed), previous);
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
  return rows.borders();
}

}  // namespace nokv::page
