// Hashes over the real engine.
#include "gateway/server/test_embedded.h"
#include "gateway/types/test_over_engine.h"
#include "gateway/types/testing/test_random_hash.h"

namespace nokv::types {
namespace {

TEST_CASE("hashes agree with a model after random commands", "[types]") {
  const uint64_t seed = GENERATE(1, 2, 3);
  CAPTURE(seed);
  CompareOverEngine<RandomHashes>(seed);
}

TEST_CASE("WATCH notices a changed field of a large hash", "[types]") {
  server::EmbeddedServer server;
  for (int i = 0; i < 600; ++i) server({"HSET", "h", std::to_string(i), "v"});
  const bool changes = GENERATE(false, true);
  server({"WATCH", "h"});
  server({"HGET", "h", "5"});
  if (changes) server({"HSET", "h", "5", "w"});
  server.Add(1, {"MULTI"});
  server.Add(1, {"HLEN", "h"});
  server.Add(1, {"EXEC"});
  server.Run();
  CHECK(server.TakeReplies(1) ==
        std::string("+OK\r\n+QUEUED\r\n") + (changes ? "*-1\r\n" : "*1\r\n:600\r\n"));
}

}  // namespace
}  // namespace nokv::types
