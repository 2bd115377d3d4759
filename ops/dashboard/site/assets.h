// The files of web/ and the chart library, which the build puts into the programs.
//
// Thread-safety: constants.
#pragma once

#include <span>
#include <string_view>

namespace nokv::site {

struct Asset {
  std::string_view name;  // Relative to web/.
  std::string_view tag;   // A hash of the content.
  std::string_view content;
};

std::span<const Asset> Assets();

}  // namespace nokv::site
