// The addresses at which the members of PD serve their dashboards. Each member repeats its own
// every second.
//
// The caller passes the present time, in monotonic milliseconds.
//
// Thread-safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace nokv::pd {

inline constexpr size_t kMemberPagesMax = 16;
inline constexpr size_t kPageUrlBytesMax = 300;
inline constexpr uint64_t kPageForgottenMs = 10'000;

struct MemberPage {
  uint64_t member_id = 0;
  std::string url = {};
};

class DashboardUrls {
 public:
  // Ignores an empty or overlong URL, and a new member while the list is full. An error would cost
  // the member its whole overview.
  void Note(const MemberPage& page, uint64_t now_ms);

  // The result is ordered by member ID.
  std::vector<MemberPage> List(uint64_t now_ms) const;

 private:
  struct Entry {
    std::string url = {};
    uint64_t forgotten_ms = 0;
  };

  std::map<uint64_t, Entry> pages_;
};

}  // namespace nokv::pd
