// Checks of the source tree as a whole: sizes of folders, cycles of includes, names of classes.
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

// Finds lines of layers.txt that let a top folder include a higher one, and unknown top folders. So
// top folders can't include each other, directly or through a third.
Complaints CheckTopFolders(const Layers& layers);

// Finds classes that two headers define under one name. The linker would silently mix their inline
// code. Leaves out the benchmarks, which are separate programs.
Complaints CheckClassNames(const std::vector<SourceFile>& files);

}  // namespace nokv::lint
