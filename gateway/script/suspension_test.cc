// Runs that are suspended while others begin and end in the same interpreter.
#include "engine/base/mutex.h"
#include "gateway/script/loaded_functions.h"
#include "gateway/script/test_script.h"

#include <functional>
#include <memory>
#include <thread>
#include <utility>

namespace nokv::script {
namespace {

// A run that is suspended in each command and each Yield(). It has a thread in place of a fiber,
// and takes turns with the test. Each command replies with its last word.
class SuspendedRun final : public CommandRunner {
 public:
  using Body = std::function<absl::Status(CommandRunner&, resp::Writer&)>;

  // Runs `body` until it is suspended for the first time.
  explicit SuspendedRun(Body body) : body_(std::move(body)), thread_([this] { Main(); }) {
    Continue();
  }

  ~SuspendedRun() override {
    Finish();
    thread_.join();
  }

  bool is_done() const { return is_done_; }

  void Continue() {
    if (is_done_) return;
    GiveTurn(Turn::kScript);
    AwaitTurn(Turn::kTest);
  }

  // Returns the reply of the run.
  std::string Finish() {
    while (!is_done_) Continue();
    return reply_;
  }

  absl::Status Run(std::span<const std::string_view> words, resp::Protocol,
                   std::string* reply) override {
    Suspend();
    *reply += Bulk(words.back());
    return absl::OkStatus();
  }

  absl::Status Yield() override {
    Suspend();
    return absl::OkStatus();
  }

  bool HasCommand(std::span<const std::string_view>) const override { return true; }

  void Log(LogLevel, std::string_view) override {}

 private:
  enum class Turn : uint8_t { kTest, kScript };

  void Main() {
    AwaitTurn(Turn::kScript);
    resp::Writer writer(&reply_, resp::Protocol::kResp2);
    if (!body_(*this, writer).ok()) reply_ = "failed";
    is_done_ = true;
    GiveTurn(Turn::kTest);
  }

  void Suspend() {
    GiveTurn(Turn::kTest);
    AwaitTurn(Turn::kScript);
  }

  void GiveTurn(Turn turn) {
    MutexLock lock(mutex_);
    turn_ = turn;
    changed_.SignalAll();
  }

  void AwaitTurn(Turn turn) {
    MutexLock lock(mutex_);
    while (turn_ != turn) changed_.Wait(mutex_);
  }

  const Body body_;
  Mutex mutex_;
  CondVar changed_;
  Turn turn_ ABSL_GUARDED_BY(mutex_) = Turn::kTest;
  bool is_done_ = false;
  std::string reply_;
  std::thread thread_;  // Last, because it uses the other members.
};

// The script has `word` as its key and as its argument.
SuspendedRun::Body ScriptBody(Scripts& scripts, std::string_view source, const std::string& word) {
  const absl::StatusOr<const Script*> loaded = scripts.Load(source);
  REQUIRE(loaded.ok());
  const Script* const script = *loaded;
  return [&scripts, script, word](CommandRunner& commands, resp::Writer& reply) {
    const std::vector<std::string_view> words = {word};
    return scripts.Run({.function = script->function,
                        .name = script->sha,
                        .keys = words,
                        .arguments = words,
                        .commands = commands},
                       reply);
  };
}

SuspendedRun::Body FunctionBody(LoadedFunctions& functions, std::string_view name) {
  const RegisteredFunction* const found = functions.libraries().Find(name).function;
  REQUIRE(found != nullptr);
  return [&functions, found](CommandRunner& commands, resp::Writer& reply) {
    return functions.Run({.function = found->function, .name = found->name, .commands = commands},
                         reply);
  };
}

TEST_CASE("suspended runs keep their arguments, and end in any order", "[script]") {
  constexpr size_t kRuns = 21;  // More than an interpreter keeps for reuse.
  constexpr std::string_view kSource =
      "local _, a = pcall(redis.call, 'echo', KEYS[1]) "
      "local b = coroutine.wrap(function() return redis.call('echo', ARGV[1]) .. KEYS[1] end)() "
      "local c = ('.'):gsub('.', function() return redis.call('echo', ARGV[1]) end) "
      "collectgarbage() return a .. b .. c .. ARGV[1]";
  ScriptRunner run;
  std::vector<std::unique_ptr<SuspendedRun>> runs;
  const auto letter = [](size_t i) { return static_cast<char>('a' + i); };
  for (size_t i = 0; i < kRuns; ++i) {
    const std::string word(1, letter(i));
    runs.push_back(std::make_unique<SuspendedRun>(ScriptBody(run.scripts, kSource, word)));
  }
  for (const std::unique_ptr<SuspendedRun>& suspended : runs) suspended->Continue();
  for (size_t i = 0; i < kRuns; ++i) {
    CHECK(run("return KEYS[1]", {"other"}) == Bulk("other"));
    const size_t next = i * 8 % kRuns;
    CHECK(runs[next]->Finish() == Bulk(std::string(5, letter(next))));
  }
}

TEST_CASE("a suspended run keeps its settings, and others don't get them", "[script]") {
  ScriptRunner run;
  SuspendedRun suspended(ScriptBody(run.scripts,
                                    "cjson.encode_number_precision(3) math.randomseed(10) "
                                    "redis.setresp(3) redis.call('echo') "
                                    "return {cjson.encode(1/3), tostring(math.random()), false}",
                                    "a"));
  CHECK(run("return {cjson.encode(1/3), tostring(math.random()), false}") ==
        "*3\r\n" + Bulk("0.33333333333333") + Bulk("0") + "$-1\r\n");
  CHECK_THAT(run("while true do end"), Catch::Contains("took too long"));
  CHECK(suspended.Finish() == "*3\r\n" + Bulk("0.333") + Bulk("0.87885112309775") + ":0\r\n");
}

TEST_CASE("a run that computes lets others run", "[script]") {
  constexpr std::string_view kSource =
      "local t = {} for i = 1, 3000 do t[i] = ARGV[1] end return table.concat(t)";
  ScriptRunner run;
  SuspendedRun a(ScriptBody(run.scripts, kSource, "a"));
  SuspendedRun b(ScriptBody(run.scripts, kSource, "b"));
  CHECK_FALSE(a.is_done());
  while (!a.is_done()) {
    a.Continue();
    b.Continue();
  }
  CHECK(a.Finish() == Bulk(std::string(3000, 'a')));
  CHECK(b.Finish() == Bulk(std::string(3000, 'b')));
}

TEST_CASE("a suspended script survives SCRIPT FLUSH", "[script]") {
  ScriptRunner run;
  SuspendedRun suspended(ScriptBody(run.scripts, "redis.call('echo') error(KEYS[1], 0)", "key"));
  run.scripts.Clear();
  CHECK(run("return 1") == ":1\r\n");
  CHECK_THAT(suspended.Finish(), Catch::Matches("-ERR key script: [0-9a-f]{40}, on .*\r\n"));
}

TEST_CASE("the memory of other runs doesn't count for a suspended one", "[script]") {
  constexpr std::string_view kSource =
      "redis.call('echo') local t = {} for i = 1, 120 do t[i] = ARGV[1]:rep(1e5 + i) end "
      "for i = 1, 1e4 do end return #t";
  ScriptRunner run;
  SuspendedRun a(ScriptBody(run.scripts, kSource, "a"));
  SuspendedRun b(ScriptBody(run.scripts, kSource, "b"));
  while (!a.is_done()) {
    a.Continue();
    b.Continue();
  }
  CHECK(a.Finish() == ":120\r\n");
  CHECK(b.Finish() == ":120\r\n");
}

TEST_CASE("a suspended function ends with the library with which it began", "[script]") {
  ScriptRunner run;
  LoadedFunctions functions(run.clock, 16 << 20);
  const auto load = [&](const std::string& value) {
    auto library = functions.Load("#!lua name=lib\nlocal value = '" + value +
                                      "' redis.register_function('f', function() "
                                      "redis.call('echo') collectgarbage() return value end)",
                                  run, UINT64_MAX);
    REQUIRE(library.ok());
    functions.Set(FunctionLibraries(*std::move(library)), value);
  };
  load("old");
  SuspendedRun first(FunctionBody(functions, "f"));
  load("new");
  SuspendedRun second(FunctionBody(functions, "f"));
  functions.Set({}, "");
  CHECK(first.Finish() == Bulk("old"));
  CHECK(second.Finish() == Bulk("new"));
}

TEST_CASE("the time for which a script is suspended isn't its running time", "[script]") {
  ScriptRunner run;
  run.wait_nanos = 1000 * run.clock.step_nanos;
  CHECK(run("for i = 1, 2000 do redis.call('ping') end return 1") == ":1\r\n");
  const uint64_t start_nanos = run.clock.nanos;
  CHECK_THAT(run("redis.call('ping') while true do end"), Catch::Contains("took too long"));
  CHECK(run.clock.nanos - start_nanos == run.wait_nanos + 100 * run.clock.step_nanos);
}

TEST_CASE("an error of Yield stops the script and becomes its status", "[script]") {
  ScriptRunner run;
  run.yield_failure = absl::DeadlineExceededError("given up");
  CHECK(run("while true do pcall(function() while true do end end) end") == "status: given up");
  run.yield_failure = absl::OkStatus();
  CHECK(run("return 1") == ":1\r\n");
}

}  // namespace
}  // namespace nokv::script
