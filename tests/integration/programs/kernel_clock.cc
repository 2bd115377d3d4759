// Lets a test choose whether the kernel calls the clock synchronised, for a process that is started
// with this library in LD_PRELOAD. NOKV_CLOCK_STATE is the result of adjtimex(). The real clock is
// never touched.
#include <cstdlib>

struct timex;

extern "C" int adjtimex(timex* /*question*/) {
  const char* const state = std::getenv("NOKV_CLOCK_STATE");
  return state == nullptr ? -1 : std::atoi(state);
}
