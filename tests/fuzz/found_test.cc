#include <catch2/catch.hpp>

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <string>
#include <vector>

// CMakeLists.txt gives these names to the entry points of the fuzzers.
extern "C" {
int FuzzBackupFileInput(const uint8_t* data, size_t size);
int FuzzBucketInput(const uint8_t* data, size_t size);
int FuzzDumpInput(const uint8_t* data, size_t size);
int FuzzListpackInput(const uint8_t* data, size_t size);
int FuzzRdbFileInput(const uint8_t* data, size_t size);
int FuzzSegmentInput(const uint8_t* data, size_t size);
}

namespace nokv {
namespace {

TEST_CASE("the fuzzers pass on the inputs that were kept", "[fuzz]") {
  const std::map<std::string, int (*)(const uint8_t*, size_t)> fuzzers = {
      {"backup_file", FuzzBackupFileInput},
      {"bucket", FuzzBucketInput},
      {"dump", FuzzDumpInput},
      {"listpack", FuzzListpackInput},
      {"rdb_file", FuzzRdbFileInput},
      {"segment", FuzzSegmentInput}};
  size_t inputs = 0;
  for (const auto& entry : std::filesystem::directory_iterator(NOKV_FUZZ_FOUND)) {
    const std::string name = entry.path().filename();
    CAPTURE(name);
    const auto fuzzer = fuzzers.find(name.substr(0, name.find('-')));
    REQUIRE(fuzzer != fuzzers.end());
    std::ifstream file(entry.path(), std::ios::binary);
    const std::vector<uint8_t> input(std::istreambuf_iterator<char>(file), {});
    CHECK(fuzzer->second(input.data(), input.size()) == 0);
    ++inputs;
  }
  CHECK(inputs > 0);
}

}  // namespace
}  // namespace nokv
