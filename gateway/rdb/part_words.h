// Collects the words of a ValuePart in memory that is reused for the next part.
//
// Thread-safety: none.
#pragma once

#include "gateway/rdb/listpack.h"
#include "gateway/rdb/rdb_input.h"
#include "gateway/rdb/value_part.h"

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::command {

struct PartLimits {
  size_t bytes_max = kPartBytes;
  size_t elements_max = kPartElements;
};

// Empties the buffer, and frees its memory if a long element has made it large.
inline void ClearPartBuffer(std::string* buffer) {
  if (buffer->capacity() > 4 * kPartBytes) std::string().swap(*buffer);
  buffer->clear();
}

class PartWords {
 public:
  explicit PartWords(const PartLimits& limits) : limits_(limits) {}

  const PartLimits& limits() const { return limits_; }

  // The first element always fits. An element of a stream can have any number of empty words.
  bool is_full() const {
    return elements_ > 0 &&
           (elements_ >= limits_.elements_max || bytes_.size() >= limits_.bytes_max ||
            ends_.size() / 8 >= limits_.elements_max);
  }

  void Clear() {
    ClearPartBuffer(&bytes_);
    ends_.clear();
    elements_ = 0;
  }

  void Add(std::string_view word) {
    bytes_.append(word);
    ends_.push_back(bytes_.size());
  }

  void Add(const CompactElement& element) {
    if (!element.integer) return Add(element.text);
    const fmt::format_int digits(*element.integer);
    Add(std::string_view(digits.data(), digits.size()));
  }

  void AddScore(double score) {
    PutFixed(bytes_, score);
    ends_.push_back(bytes_.size());
  }

  // Adds the next string of the input.
  void Read(RdbInput& input) {
    input.AppendString(&bytes_);
    ends_.push_back(bytes_.size());
  }

  void CountElement() { ++elements_; }

  // The views are valid until the words change.
  void View(std::vector<std::string_view>* words) const {
    words->clear();
    size_t start = 0;
    for (const size_t end : ends_) {
      words->emplace_back(bytes_.data() + start, end - start);
      start = end;
    }
  }

 private:
  const PartLimits limits_;
  std::string bytes_;
  std::vector<size_t> ends_;
  size_t elements_ = 0;
};

}  // namespace nokv::command
