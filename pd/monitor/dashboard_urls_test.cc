#include "pd/monitor/dashboard_urls.h"

#include <catch2/catch.hpp>

namespace nokv::pd::dashboard_urls_test {
namespace {

TEST_CASE("the pages of members are bounded, and forgotten when they are stale", "[pd][pages]") {
  DashboardUrls pages;
  pages.Note({.member_id = 1}, 0);
  pages.Note({.member_id = 1, .url = std::string(kPageUrlBytesMax + 1, 'u')}, 0);
  REQUIRE(pages.List(0).empty());
  for (uint64_t id = 1; id <= 20; ++id) pages.Note({.member_id = id, .url = "old"}, 0);
  pages.Note({.member_id = 2, .url = "new"}, 1);
  REQUIRE(pages.List(1).size() == kMemberPagesMax);
  REQUIRE(pages.List(kPageForgottenMs).at(0).url == "new");
  pages.Note({.member_id = 20, .url = "late"}, kPageForgottenMs);
  REQUIRE(pages.List(kPageForgottenMs).size() == 2);
}

}  // namespace
}  // namespace nokv::pd::dashboard_urls_test
