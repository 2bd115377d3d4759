// Tests `nokv pd` as a separate process, with real sockets and kill -9.
#include "engine/base/clock.h"
#include "engine/vfs/file_system.h"
#include "engine/vfs/scratch_directory.h"
#include "pd/rpc/test_pd.h"

#include <catch2/catch.hpp>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <fcntl.h>
#include <fstream>
#include <sstream>
#include <sys/stat.h>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>
#include <vector>

namespace nokv::cli {
namespace {

// A running `nokv` program. Its output is written to a file.
class Run {
 public:
  Run(const std::string& log, const std::vector<std::string>& arguments) : log_(log) {
    std::vector<char*> words = {const_cast<char*>(NOKV_PROGRAM)};
    for (const std::string& word : arguments) words.push_back(const_cast<char*>(word.c_str()));
    words.push_back(nullptr);
    const int out = ::open(log.c_str(), O_CREAT | O_TRUNC | O_WRONLY, 0644);
    pid_ = ::fork();
    REQUIRE(pid_ >= 0);
    if (pid_ == 0) {
      ::dup2(out, STDOUT_FILENO);
      ::dup2(out, STDERR_FILENO);
      ::execv(NOKV_PROGRAM, words.data());
      ::_exit(127);
    }
    ::close(out);
  }

  ~Run() {
    if (pid_ > 0) Kill(SIGKILL);
  }

  Run(const Run&) = delete;
  Run& operator=(const Run&) = delete;

  std::string output() const {
    std::ifstream file(log_);
    return (std::stringstream() << file.rdbuf()).str();
  }

  // Waits until the program prints that it is ready. The test fails if the program exits before
  // that.
  void AwaitReady() const {
    while (output().find("ready on") == std::string::npos) {
      int code = 0;
      const bool has_ended = ::waitpid(pid_, &code, WNOHANG) != 0;
      INFO(output());
      REQUIRE_FALSE(has_ended);
      SystemClock().SleepFor(absl::Milliseconds(2));
    }
  }

  // Waits until the program ends. Returns its exit code, or -1 if a signal has ended it.
  int Await() {
    int code = 0;
    REQUIRE(::waitpid(pid_, &code, 0) == pid_);
    pid_ = 0;
    return WIFEXITED(code) ? WEXITSTATUS(code) : -1;
  }

  int Kill(int signal) {
    ::kill(pid_, signal);
    return Await();
  }

 private:
  const std::string log_;
  pid_t pid_ = 0;
};

struct Place {
  vfs::ScratchDirectory directory;
  uint16_t port = pd::FreeTestPort();

  std::string file(const std::string& name) const { return directory.path() + "/" + name; }

  std::string address() const { return fmt::format("127.0.0.1:{}", port); }

  std::unique_ptr<Run> Start(std::vector<std::string> more = {}) const {
    std::vector<std::string> arguments = {"pd", "--workdir", file("pd"), "--addr", address()};
    arguments.insert(arguments.end(), more.begin(), more.end());
    return std::make_unique<Run>(file("log"), arguments);
  }

  std::unique_ptr<Run> StartReady(std::vector<std::string> more = {}) const {
    const bool needs_init = !vfs::PosixFileSystem().Exists(file("pd")) &&
                            std::count(more.begin(), more.end(), "--cluster-id") == 0;
    auto run = Start(std::move(more));
    if (needs_init) REQUIRE(Run(file("init"), {"init", "--pd-addr", address()}).Await() == 0);
    run->AwaitReady();
    return run;
  }

  // Starts PD with arguments that it must refuse. Returns its output.
  std::string Refusal(const std::vector<std::string>& arguments) const {
    Run run(file("refusal"), arguments);
    REQUIRE(run.Await() == 1);
    return run.output();
  }
};

struct Caller {
  std::unique_ptr<Executor> executor = NewThreadPool(1);
  pd::GrpcPdClient client;

  explicit Caller(const Place& place)
      : client({.address = place.address()}, *executor, SystemClock(), net::Poller::OfCalls()) {}
};

// Several threads get timestamps and IDs, while PD is killed and started again.
struct Draws {
  std::atomic<uint64_t> newest{0};  // The highest timestamp that a thread got.
  std::atomic<bool> is_over{false};
  std::atomic<bool> went_back{false};
  std::atomic<uint64_t> failures{0};
  std::atomic<uint64_t> draws{0};

  void DrawTimestamps(const Place& place) {
    Caller caller(place);
    while (!is_over) {
      const uint64_t before = newest;
      pd::v1::TsoRequest request;
      request.set_count(3);
      const auto response = pd::Await(caller.client, &pd::PdClient::Tso, request);
      if (!response.ok()) {
        ++failures;
        continue;
      }
      ++draws;
      if (response->first_timestamp() <= before) went_back = true;
      const uint64_t last = response->first_timestamp() + 2;
      uint64_t known = newest;
      while (known < last && !newest.compare_exchange_weak(known, last)) {
      }
    }
  }

  void DrawIds(const Place& place, std::vector<uint64_t>& ids) {
    Caller caller(place);
    while (!is_over) {
      const auto response =
          pd::Await(caller.client, &pd::PdClient::AllocId, pd::v1::AllocIdRequest());
      if (response.ok()) ids.push_back(response->first_id());
    }
  }
};

TEST_CASE("timestamps rise for all callers and ids are unique, however often PD is killed",
          "[pd][process]") {
  const Place place;
  auto run = place.StartReady();
  Draws draws;
  std::vector<std::vector<uint64_t>> ids(2);
  std::vector<std::thread> threads;
  for (int i = 0; i < 3; ++i) threads.emplace_back([&] { draws.DrawTimestamps(place); });
  for (auto& mine : ids) threads.emplace_back([&] { draws.DrawIds(place, mine); });
  for (int kill = 0; kill < 5; ++kill) {
    const uint64_t enough = draws.draws + 200;
    while (draws.draws < enough) SystemClock().SleepFor(absl::Milliseconds(1));
    REQUIRE(run->Kill(SIGKILL) == -1);
    run = place.StartReady();
  }
  const uint64_t enough = draws.draws + 200;
  while (draws.draws < enough) SystemClock().SleepFor(absl::Milliseconds(1));
  draws.is_over = true;
  for (std::thread& thread : threads) thread.join();
  REQUIRE_FALSE(draws.went_back.load());
  std::vector<uint64_t> all;
  for (const auto& mine : ids) all.insert(all.end(), mine.begin(), mine.end());
  std::sort(all.begin(), all.end());
  REQUIRE(all.size() > 100);
  REQUIRE(std::adjacent_find(all.begin(), all.end()) == all.end());
  REQUIRE(run->Kill(SIGTERM) == 0);
}

TEST_CASE("a topology's regions are known from the start, and their ids taken", "[pd][process]") {
  const Place place;
  const auto run = place.StartReady({"--config", NOKV_TOPOLOGY});
  Caller caller(place);
  const auto scan =
      pd::Await(caller.client, &pd::PdClient::ScanRegions, pd::v1::ScanRegionsRequest());
  REQUIRE(scan->routes_size() == 4);
  REQUIRE(scan->routes(0).region().peers_size() == 3);
  REQUIRE(pd::Await(caller.client, &pd::PdClient::AllocId, pd::v1::AllocIdRequest())->first_id() >
          304);
  REQUIRE(run->Kill(SIGTERM) == 0);
}

// Runs a command of `nokv` that must end with this exit code, and returns its output.
std::string Command(const Place& place, std::vector<std::string> arguments, int code) {
  arguments.insert(arguments.end(), {"--pd-addr", place.address()});
  Run run(place.file("command"), arguments);
  const int ended = run.Await();
  INFO(run.output());
  REQUIRE(ended == code);
  return run.output();
}

TEST_CASE("regions and stores are shown and changed through PD", "[pd][process]") {
  const Place place;
  const auto run = place.StartReady({"--config", NOKV_TOPOLOGY});
  const std::string regions = Command(place, {"region", "list"}, 0);
  REQUIRE_THAT(regions, Catch::Contains("none  1 (missing), 2 (missing), 3 (missing)"));
  REQUIRE_THAT(Command(place, {"region", "transfer", "1", "2"}, 1),
               Catch::Contains("there is no store 2"));
  REQUIRE_THAT(Command(place, {"store", "decommission", "9"}, 1),
               Catch::Contains("there is no store 9"));

  Caller caller(place);
  pd::v1::StoreHeartbeatRequest store;
  store.set_store_id(9);
  store.set_identity(9);
  store.set_address("127.0.0.1:1");
  REQUIRE(pd::Await(caller.client, &pd::PdClient::StoreHeartbeat, store).ok());
  REQUIRE_THAT(Command(place, {"store", "forget", "9"}, 1), Catch::Contains("drain it"));
  REQUIRE_THAT(Command(place, {"store", "decommission", "9"}, 0),
               Catch::Contains("has no replicas left"));
  REQUIRE_THAT(Command(place, {"store", "list"}, 0), Catch::Contains("9  127.0.0.1:1  draining"));
  REQUIRE_THAT(Command(place, {"store", "forget", "9", "--json"}, 0), Catch::Contains("removed"));
  REQUIRE(run->Kill(SIGTERM) == 0);
  REQUIRE_THAT(Command(place, {"region", "list", "--timeout", "100ms"}, 1),
               Catch::Contains("PD does not answer") && Catch::Contains("--pd-addr"));
}

TEST_CASE("PD is refused what is another's, and leaves it alone", "[pd][process]") {
  const Place place;
  {
    const auto run = place.StartReady({"--cluster-id", "abc"});
    const std::string in_use = place.Refusal({"pd", "--workdir", place.file("pd"), "--addr",
                                              fmt::format("127.0.0.1:{}", pd::FreeTestPort())});
    REQUIRE(in_use.find(place.file("pd")) != std::string::npos);
    const std::string taken =
        place.Refusal({"pd", "--workdir", place.file("other"), "--addr", place.address()});
    REQUIRE(taken.find(place.address()) != std::string::npos);
    Caller caller(place);
    REQUIRE(pd::Await(caller.client, &pd::PdClient::Tso, pd::v1::TsoRequest()).ok());
    REQUIRE(run->Kill(SIGTERM) == 0);
  }
  const std::string other_cluster =
      place.Refusal({"pd", "--workdir", place.file("pd"), "--cluster-id", "def"});
  REQUIRE(other_cluster.find("0000000000000abc") != std::string::npos);
  REQUIRE(other_cluster.find("0000000000000def") != std::string::npos);

  Run set(place.file("log"), {"set", "--workdir", place.file("db"), "key", "value"});
  REQUIRE(set.Await() == 0);
  REQUIRE(place.Refusal({"pd", "--workdir", place.file("db")}).find("that is not PD's") !=
          std::string::npos);
  Run get(place.file("log"), {"get", "--workdir", place.file("db"), "key"});
  REQUIRE(get.Await() == 0);
  REQUIRE(get.output() == "value");

  REQUIRE(::mkdir(place.file("letters").c_str(), 0755) == 0);
  std::ofstream(place.file("letters/letter.txt")) << "dear";
  REQUIRE(place.Refusal({"pd", "--workdir", place.file("letters")}).find("letter") !=
          std::string::npos);
}

TEST_CASE("a command line that makes no sense is a usage error", "[pd][process]") {
  const Place place;
  const std::vector<std::vector<std::string>> wrong = {
      {"pd"},
      {"pd", "--workdir", "w", "--addr", "nowhere"},
      {"pd", "--workdir", "w", "--cluster-id", "xyz"},
      {"pd", "--workdir", "w", "--gc-lag", "10"},
      {"pd", "--workdir", "w", "--store-down-after", "30"},
      {"pd", "--workdir", "w", "--join", "nowhere"},
      {"pd", "--workdir", "w", "--member", "1"},
      {"pd-member", "remove", "-1"},
      {"pd-member", "recover"},
      {"pd", "--workdir", "w", "--no-such-flag"},
  };
  for (const auto& arguments : wrong) {
    Run run(place.file("log"), arguments);
    REQUIRE(run.Await() == 2);
    REQUIRE_FALSE(run.output().empty());
  }
}

}  // namespace
}  // namespace nokv::cli
