// Counts the calls of the service that have ended, by method and status code.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/status.h"

#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

namespace nokv::txn {

class CallCounts {
 public:
  struct Row {
    std::string_view method;
    absl::StatusCode code;
    uint64_t calls = 0;
  };

  CallCounts();

  // `method` may begin with the name of the service and a slash.
  void Note(std::string_view method, absl::StatusCode code);

  // Leaves out the failures that have never occurred.
  std::vector<Row> Rows() const;

 private:
  static constexpr size_t kCodes = static_cast<size_t>(absl::StatusCode::kUnauthenticated) + 1;

  std::map<std::string_view, std::array<std::atomic<uint64_t>, kCodes>> by_method_;  // Fixed keys.
};

}  // namespace nokv::txn
