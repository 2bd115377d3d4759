// Lets a test case say that the system lacks a feature that it needs. Catch2 2 can't skip a case.
//
// Such a case has a tag that begins with `needs-`, and nokv_skippable_test() in CMakeLists.txt
// gives the tag a ctest entry of its own. Only that entry is reported as skipped, and only if none
// of its assertions has failed. The program's own entry runs the case too, and passes or fails as
// usual.
//
// Thread-safety: as Catch2's assertions.
#pragma once

#include <catch2/catch.hpp>

#include <string_view>

namespace nokv::tests {

inline bool has_skipped = false;  // Read by main().

// The case goes on: it may return, or check what it can without the feature.
inline void NoteSkipped(std::string_view reason) {
  has_skipped = true;
  WARN("skipped: " << reason);
}

}  // namespace nokv::tests
