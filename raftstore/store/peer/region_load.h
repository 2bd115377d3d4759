// The recent requests of a region: how many keys are read and written, and samples of these keys.
//
// About 16 keys a second are sampled, and the latest 64 are kept. A region without requests keeps
// nothing.
//
// Thread-safety: a value.
#pragma once

#include "engine/base/random.h"
#include "lib/region/region.h"
#include "proto/kv.pb.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace nokv::store {

class RegionLoad {
 public:
  static constexpr size_t kSamplesMax = 64;
  static constexpr size_t kSampleBytesMax = 256;  // Longer keys are cut.

  explicit RegionLoad(uint64_t seed) : random_(seed) {}

  // Counts the keys of gets and prewrites. A scan counts as one key. Ignores other commands.
  void Note(const kv::v1::Command& command, uint64_t now_nanos);

  // Lets the rates decay. Call it about once a second unless empty().
  void Age(uint64_t now_nanos);

  // Forgets all requests.
  void Clear() { *this = RegionLoad(random_.Next()); }

  // Keeps only the part that the samples show for this region. Call it after a split.
  void Narrow(const Region& region);

  bool empty() const { return reads_ + writes_ == 0 && reported_ == 0; }

  double reads_per_second() const { return reads_; }

  double writes_per_second() const { return writes_; }

  // Oldest first. They are not checked, so they may lie outside the region.
  const std::vector<std::string>& sampled_keys() const { return sampled_keys_; }

  const std::vector<std::string>& written_keys() const { return written_keys_; }

  // True if PD should get a report at once: the rate has doubled or halved above 100.
  bool HasNews() const;

  void NoteReported() { reported_ = reads_ + writes_; }

 private:
  void MaybeSample(const kv::v1::Command& command, double per_second,
                   std::vector<std::string>& samples);

  Random random_;
  double reads_ = 0;
  double writes_ = 0;
  double reported_ = 0;
  uint64_t aged_nanos_ = 0;
  std::vector<std::string> sampled_keys_;
  std::vector<std::string> written_keys_;
};

}  // namespace nokv::store
