// Writers go on while the places of a point table are copied to a larger one.
#include "engine/base/random.h"
#include "engine/db/point/point_table.h"
#include "engine/log/test_log.h"

#include <map>

namespace nokv::point_growth_test {
namespace {

constexpr uint64_t kFirstBytes = 64 << 10;  // 7,168 slots. The larger table has four times as many.

using Offsets = std::map<uint64_t, uint64_t>;  // Of the newest record, by the number of the key.

class Growth {
 public:
  explicit Growth(uint64_t keys) {
    log_.Start();
    // Each key has a tag of its own: its number.
    for (uint64_t key = 0; key < keys; ++key) {
      hashes_.push_back(key << points::kTagShift | (random_.Next() & ~points::kTagMask));
    }
    table_.Replace(table_.NewBuckets(0), 0);
    table_.SetActive(log_.writer->active());
    for (uint64_t key = 0; key < keys; ++key) Write(key, false);
  }

  // Makes `writes` changes before each part is copied. Returns what the larger table has then.
  Offsets Enlarge(int writes, bool with_deletions) {
    table_.SetBytesMax(4 * kFirstBytes);
    const PointTable::BucketsPtr old = table_.Enlarge(table_.NewBuckets(1 << 20), sequence_);
    std::vector<PointTable::Position> positions;
    for (size_t part = 0; table_.ReadPart(*old, part, &positions); ++part) {
      for (int i = 0; i < writes; ++i) {
        Write(random_.Uniform(hashes_.size()), with_deletions && random_.OneIn(4));
      }
      table_.Copy(positions);
    }
    const PointTable::BucketsPtr larger = table_.Enlarge(nullptr, sequence_);
    Offsets found;
    for (size_t part = 0; table_.ReadPart(*larger, part, &positions); ++part) {
      for (const PointTable::Position& position : positions) {
        found[position.slot >> points::kTagShift] = points::OffsetIn(position.slot);
      }
    }
    return found;
  }

  const Offsets& newest() const { return newest_; }

 private:
  void Write(uint64_t key, bool is_deletion) {
    sequence_ += log::kRecordAlignment;
    table_.NoteWrite(hashes_[key], sequence_, is_deletion ? 0 : 100);
    newest_[key] = log::OffsetOf(sequence_);
    if (is_deletion) newest_.erase(key);
  }

  log::TestLog log_;
  Random random_{11};
  PointTable table_{kFirstBytes};
  std::vector<uint64_t> hashes_;
  Offsets newest_;
  Sequence sequence_ = log::MakePosition(1, log::kFileHeaderBytes);
};

}  // namespace

TEST_CASE("a copied place is kept although other keys of its bucket were written", "[points]") {
  Growth growth(1000);
  const Offsets found = growth.Enlarge(/*writes=*/100, /*with_deletions=*/false);
  REQUIRE(found == growth.newest());
}

TEST_CASE("no copied place is older than a write or a deletion during the copying", "[points]") {
  const int keys = GENERATE(3000, 60'000);  // With many keys, buckets are full and lose slots.
  const bool with_deletions = GENERATE(false, true);
  Growth growth(static_cast<uint64_t>(keys));
  const Offsets found = growth.Enlarge(keys / 8, with_deletions);
  REQUIRE(found.size() > 1000);
  const Offsets& newest = growth.newest();
  REQUIRE(std::includes(newest.begin(), newest.end(), found.begin(), found.end()));
}

}  // namespace nokv::point_growth_test
