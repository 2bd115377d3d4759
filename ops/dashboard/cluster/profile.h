// A KeyProfile in the form in which the heat map keeps it. Profiles share the keys of their
// boundaries.
//
// Thread-safety: none.
#pragma once

#include "proto/pd.pb.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace nokv::dashboard {

enum class Metric : uint8_t { kReads, kWrites, kSize };
inline constexpr size_t kMetrics = 3;

struct Boundary {
  uint32_t spans = 0;  // The number of spans that start here.
  uint32_t piece = 0;  // The boundary's place among all boundaries. HeatMap sets it.
};

using Boundaries = std::map<std::string, Boundary, std::less<>>;

struct Span {
  Boundaries::iterator start = {};
  uint64_t regions = 0;                        // At least 1.
  std::array<uint64_t, kMetrics> values = {};  // By Metric.
  uint64_t region_id = 0;                      // These describe the busiest region.
  uint64_t leader_store_id = 0;
  std::vector<uint64_t> store_ids = {};

  // Compares the requests first, and then the sizes.
  bool IsBusierThan(const Span& other) const;
};

class Profile {
 public:
  // `profile` must have a span. `borders` must outlive this object.
  Profile(const pd::v1::KeyProfile& profile, Boundaries& boundaries);
  ~Profile();

  Profile(const Profile&) = delete;
  Profile& operator=(const Profile&) = delete;

  // The first span starts at the empty key, and the starts ascend.
  const std::vector<Span>& spans() const { return spans_; }

  size_t FirstPiece(size_t span) const { return spans_[span].start->second.piece; }

  size_t EndPiece(size_t span) const {
    return span + 1 < spans_.size() ? FirstPiece(span + 1) : boundaries_.size();
  }

 private:
  Boundaries& boundaries_;
  std::vector<Span> spans_;
};

}  // namespace nokv::dashboard
