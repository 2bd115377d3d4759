// Catch2's main, with an option that lets ctest see skipped cases (skip.h).
#define CATCH_CONFIG_RUNNER
#include "tests/support/skip.h"

#include <catch2/catch.hpp>

int main(int argc, char* argv[]) {
  Catch::Session session;
  int skip_code = 0;
  session.cli(session.cli() | Catch::clara::Opt(skip_code, "code")["--skip-code"](
                                  "exit code if a case was skipped and none has failed"));
  // Catch2 returns the number of failures, which could be the same as `skip_code`.
  if (session.run(argc, argv) != 0) return 1;
  return nokv::tests::has_skipped ? skip_code : 0;
}
