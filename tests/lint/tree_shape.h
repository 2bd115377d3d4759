// Checks of the source tree as a whole: the sizes of its folders, and cycles among its includes.
//
// Thread-safety: pure functions.
#pragma once

#include "tests/lint/lint.h"

#include <vector>

namespace nokv::lint {

// Finds folders with more than 60 C++ files, not counting those named *_test.cc.
Complaints CheckFolderSizes(const std::vector<SourceFile>& files);

// Finds headers that include themselves, directly or not.
Complaints CheckIncludeCycles(const std::vector<SourceFile>& files);

}  // namespace nokv::lint
