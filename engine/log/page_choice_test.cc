#include "engine/log/page_choice.h"

#include <catch2/catch.hpp>

namespace nokv::log::page_choice_test {
namespace {

using vfs::SegmentPages;

// A log with segments of 16 MiB.
struct Log {
  // Fills a segment in `fill_ms`, and prepares the next spare.
  SegmentPages Roll(uint64_t fill_ms) {
    constexpr uint64_t kBytes = 16 << 20;
    now_nanos += fill_ms * 1'000'000;
    choice.NoteUse(kBytes, now_nanos);
    const SegmentPages pages = choice.Next();
    if (pages == SegmentPages::kLarge) choice.NoteLargePages(kBytes, large_pages_ms * 1'000'000);
    return pages;
  }

  PageChoice choice;
  uint64_t now_nanos = 0;
  uint64_t large_pages_ms = 60;
};

TEST_CASE("large pages stay if they are only sometimes slow", "[log][spares]") {
  Log log;
  for (int i = 0; i < 10; ++i) {
    log.large_pages_ms = i % 2 == 0 ? 3 : 60;
    REQUIRE(log.Roll(2'000) == SegmentPages::kLarge);
  }
}

TEST_CASE("slow large pages are only used while the log grows fast", "[log][spares]") {
  Log log;
  for (int i = 0; i < 10; ++i) REQUIRE(log.Roll(100) == SegmentPages::kLarge);
  REQUIRE(log.Roll(2'000) == SegmentPages::kSmall);
  REQUIRE(log.Roll(100) == SegmentPages::kLarge);
}

TEST_CASE("large pages are tried again, and stay if they have become fast", "[log][spares]") {
  Log log;
  for (int i = 0; i < 2; ++i) REQUIRE(log.Roll(2'000) == SegmentPages::kLarge);
  for (const uint64_t large_pages_ms : {60, 3}) {
    for (int i = 0; i < PageChoice::kSmallSparesMax; ++i) {
      REQUIRE(log.Roll(2'000) == SegmentPages::kSmall);
    }
    log.large_pages_ms = large_pages_ms;
    REQUIRE(log.Roll(2'000) == SegmentPages::kLarge);
  }
  REQUIRE(log.Roll(2'000) == SegmentPages::kLarge);
}

}  // namespace
}  // namespace nokv::log::page_choice_test
