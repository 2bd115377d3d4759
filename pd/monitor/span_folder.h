// Folds any number of regions, which arrive in the order of their keys, into at most kSpansMax
// spans. Its memory doesn't depend on the number of regions.
//
// If there are at most kSpansMax regions, each is a span. Otherwise:
//
// 1. A *grid* divides the regions into cells with about the same number of regions. It keeps the
//    boundaries of the last grid while the cells are neither too small nor too large. So a split or
//    a merge doesn't shift the rows of a heat map.
// 2. A region with twice the mean requests or twice the mean size stands *alone*, and divides its
//    cell. If there are too many, only the busiest and the largest ones stay alone.
//
// Thread-safety: none.
#pragma once

#include "pd/model/region_tree.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::pd {

inline constexpr size_t kSpansMax = 256;
inline constexpr size_t kBusySpansMax = 40;
inline constexpr size_t kLargeSpansMax = 8;
inline constexpr size_t kSpanKeyBytesMax = 256;

struct SpanLoad {
  uint64_t reads_per_second = 0;
  uint64_t writes_per_second = 0;
  uint64_t size_bytes = 0;

  uint64_t requests() const { return reads_per_second + writes_per_second; }
};

// See KeySpan in proto/pd.proto.
struct KeySpan {
  std::string start_key = {};
  uint64_t regions = 0;
  SpanLoad load = {};
  RegionId region{};  // The busiest one, or else the largest. The next fields describe it.
  StoreId leader_store{};
  std::vector<StoreId> stores = {};
};

class SpanFolder {
 public:
  // The sums for all regions. Estimates are good enough.
  struct Totals {
    uint64_t regions = 0;
    uint64_t requests = 0;
    uint64_t size_bytes = 0;
  };

  SpanFolder(const Totals& totals, std::vector<std::string> last_grid);

  void Add(const KnownRegion& known, const SpanLoad& load);

  // Call this once, after the last region.
  std::vector<KeySpan> Finish();

  // Returns the first key of each cell.
  const std::vector<std::string>& grid() const { return grid_; }

 private:
  struct Piece {
    KeySpan span = {};
    SpanLoad top_load = {};  // Describes `span.region`.
    bool begins_cell = false;
    bool is_alone = false;
  };

  bool BeginsCell(std::string_view start_key);
  void FoldAllButTheTop();

  const Totals totals_;
  const std::vector<std::string> last_grid_;
  size_t passed_boundaries_ = 0;  // In `last_grid_`.
  std::vector<std::string> grid_;
  uint64_t cell_regions_ = 0;
  uint64_t alone_above_requests_;  // These two rise as busier and larger regions arrive.
  uint64_t alone_above_bytes_;
  std::vector<Piece> pieces_;
};

}  // namespace nokv::pd
