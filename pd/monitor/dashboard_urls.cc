#include "pd/monitor/dashboard_urls.h"

namespace nokv::pd {

void DashboardUrls::Note(const MemberPage& page, uint64_t now_ms) {
  if (page.url.empty() || page.url.size() > kPageUrlBytesMax) return;
  std::erase_if(pages_, [now_ms](const auto& old) { return old.second.forgotten_ms <= now_ms; });
  if (pages_.size() >= kMemberPagesMax && !pages_.contains(page.member_id)) return;
  pages_[page.member_id] = {.url = page.url, .forgotten_ms = now_ms + kPageForgottenMs};
}

std::vector<MemberPage> DashboardUrls::List(uint64_t now_ms) const {
  std::vector<MemberPage> list;
  for (const auto& [id, entry] : pages_) {
    if (now_ms < entry.forgotten_ms) list.push_back({.member_id = id, .url = entry.url});
  }
  return list;
}

}  // namespace nokv::pd
