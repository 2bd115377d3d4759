#include "pd/monitor/span_folder.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace nokv::pd {
namespace {

// A region that stands alone adds up to two spans: its own, and the rest of its cell.
constexpr size_t kCellsMax = kSpansMax - 2 * (kBusySpansMax + kLargeSpansMax);
constexpr size_t kCellsUsual = 128;
constexpr size_t kCellsMin = 64;
constexpr size_t kPiecesMax = 4 * kSpansMax;

// If each region is a span anyway, none has to stand alone.
uint64_t TwiceTheMean(uint64_t sum, uint64_t regions) {
  return regions <= kSpansMax ? std::numeric_limits<uint64_t>::max() : sum / regions * 2;
}

bool Outranks(const SpanLoad& a, const SpanLoad& b) {
  return std::pair(a.requests(), a.size_bytes) > std::pair(b.requests(), b.size_bytes);
}

void AddLoad(const SpanLoad& part, SpanLoad& sum) {
  sum.reads_per_second += part.reads_per_second;
  sum.writes_per_second += part.writes_per_second;
  sum.size_bytes += part.size_bytes;
}

void Describe(const KnownRegion& known, KeySpan& span) {
  span.region = known.region.id;
  span.leader_store = StoreId{};
  span.stores.clear();
  for (const Peer& peer : known.region.peers) {
    span.stores.push_back(peer.store);
    if (peer.id == known.leader) span.leader_store = peer.store;
  }
}

// A number, and the position of its piece.
using RankedPiece = std::pair<uint64_t, size_t>;

// Marks the pieces with the `count` highest numbers. Raises `bar`, so that a later region must beat
// one of them. Among equals the first one wins, so the choice is the same in each profile.
void KeepHighest(std::vector<RankedPiece> ranked, size_t count, uint64_t& bar,
                 std::vector<bool>& is_kept) {
  std::stable_sort(ranked.begin(), ranked.end(),
                   [](const RankedPiece& a, const RankedPiece& b) { return a.first > b.first; });
  if (ranked.size() >= count) {
    ranked.resize(count);
    bar = std::max(bar, ranked.back().first);
  }
  for (const auto& [number, position] : ranked) is_kept[position] = true;
}

}  // namespace

SpanFolder::SpanFolder(const Totals& totals, std::vector<std::string> last_grid)
    : totals_(totals),
      last_grid_(std::move(last_grid)),
      alone_above_requests_(TwiceTheMean(totals.requests, totals.regions)),
      alone_above_bytes_(TwiceTheMean(totals.size_bytes, totals.regions)) {}

bool SpanFolder::BeginsCell(std::string_view start_key) {
  const size_t passed_before = passed_boundaries_;
  while (passed_boundaries_ < last_grid_.size() && last_grid_[passed_boundaries_] <= start_key) {
    ++passed_boundaries_;
  }
  if (totals_.regions <= kSpansMax) return grid_.size() < kSpansMax;
  if (grid_.empty()) return true;
  if (grid_.size() == kCellsMax) return false;  // Many regions have split since the sweep began.
  const bool is_old_boundary = passed_boundaries_ != passed_before;
  const bool awaits_old_boundary = passed_boundaries_ < last_grid_.size();
  const size_t cells = is_old_boundary ? kCellsMax : awaits_old_boundary ? kCellsMin : kCellsUsual;
  return cell_regions_ * cells >= totals_.regions;
}

void SpanFolder::Add(const KnownRegion& known, const SpanLoad& load) {
  const std::string_view start_key =
      std::string_view(known.region.start_key).substr(0, kSpanKeyBytesMax);
  const bool begins_cell = BeginsCell(start_key);
  if (begins_cell) {
    grid_.emplace_back(start_key);
    cell_regions_ = 0;
  }
  ++cell_regions_;
  const bool is_alone =
      load.requests() > alone_above_requests_ || load.size_bytes > alone_above_bytes_;
  if (begins_cell || is_alone || pieces_.back().is_alone) {
    pieces_.push_back({.span = {.start_key = std::string(start_key)},
                       .begins_cell = begins_cell,
                       .is_alone = is_alone});
  }
  Piece& piece = pieces_.back();
  AddLoad(load, piece.span.load);
  if (++piece.span.regions == 1 || Outranks(load, piece.top_load)) {
    piece.top_load = load;
    Describe(known, piece.span);
  }
  if (pieces_.size() == kPiecesMax) FoldAllButTheTop();
}

void SpanFolder::FoldAllButTheTop() {
  const uint64_t busy_above = TwiceTheMean(totals_.requests, totals_.regions);
  const uint64_t large_above = TwiceTheMean(totals_.size_bytes, totals_.regions);
  std::vector<RankedPiece> busy;
  std::vector<RankedPiece> large;
  for (size_t i = 0; i < pieces_.size(); ++i) {
    if (!pieces_[i].is_alone) continue;
    const SpanLoad& load = pieces_[i].span.load;
    if (load.requests() > busy_above) busy.emplace_back(load.requests(), i);
    if (load.size_bytes > large_above) large.emplace_back(load.size_bytes, i);
  }
  std::vector<bool> is_kept(pieces_.size());
  KeepHighest(std::move(busy), kBusySpansMax, alone_above_requests_, is_kept);
  KeepHighest(std::move(large), kLargeSpansMax, alone_above_bytes_, is_kept);
  std::vector<Piece> before = std::exchange(pieces_, {});
  for (size_t i = 0; i < before.size(); ++i) {
    Piece& piece = before[i];
    piece.is_alone = is_kept[i];
    if (piece.begins_cell || piece.is_alone || pieces_.back().is_alone) {
      pieces_.push_back(std::move(piece));
      continue;
    }
    Piece& left = pieces_.back();
    left.span.regions += piece.span.regions;
    AddLoad(piece.span.load, left.span.load);
    if (!Outranks(piece.top_load, left.top_load)) continue;
    left.top_load = piece.top_load;
    left.span.region = piece.span.region;
    left.span.leader_store = piece.span.leader_store;
    left.span.stores = std::move(piece.span.stores);
  }
}

std::vector<KeySpan> SpanFolder::Finish() {
  FoldAllButTheTop();
  std::vector<KeySpan> spans;
  spans.reserve(pieces_.size());
  for (Piece& piece : pieces_) spans.push_back(std::move(piece.span));
  return spans;
}

}  // namespace nokv::pd
