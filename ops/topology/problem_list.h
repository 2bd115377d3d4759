// Collects the problems of a text. Counts all of them, but stores only the first
// kProblemsListedMax.
//
// Thread-safety: none.
#pragma once

#include "ops/topology/topology.h"

#include <string>
#include <string_view>
#include <vector>

namespace nokv::config {

// A position in a text: byte offset and JSON pointer.
struct Place {
  size_t offset = 0;
  std::string pointer;
};

class ProblemList {
 public:
  void Add(Place place, std::string message);

  bool empty() const { return count_ == 0; }

  // Returns the problems in the order of their positions in `text`, with lines and columns.
  Problems Locate(std::string_view text) const;

 private:
  struct Noted {
    Place place;
    std::string message;
  };

  std::vector<Noted> noted_;  // At most kProblemsListedMax.
  size_t count_ = 0;
};

// Shortens a UTF-8 text to at most `bytes_max` bytes, without splitting a character. Adds "..." if
// the text was longer.
std::string Shortened(std::string_view text, size_t bytes_max);

}  // namespace nokv::config
