// A scripted Redis and a cluster in memory, and an import between them on one thread, for tests.
//
// Thread-safety: none.
#pragma once

#include "engine/db.h"
#include "engine/vfs/mem_file_system.h"
#include "gateway/backend/key_encoding.h"
#include "gateway/backend/object_encoding.h"
#include "gateway/resp/parser.h"
#include "gateway/resp/writer.h"
#include "gateway/text/words.h"
#include "ops/import/follow/follower.h"
#include "tests/support/require_ok.h"

#include <catch2/catch.hpp>

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace nokv::backup::follow_test {

struct ScriptedRedis {
  // Adds commands. Spaces separate their words.
  void Write(std::initializer_list<std::string_view> lines) {
    resp::Writer writer(&commands, resp::Protocol::kResp2);
    for (const std::string_view line : lines) {
      const std::vector<std::string_view> words = command::SplitWords(line);
      writer.Array(words.size());
      for (const std::string_view word : words) writer.Bulk(word);
    }
  }

  std::string id = std::string(40, 'a');
  // Each full copy is this file, with the key "base", at offset 0.
  std::string file = std::string("REDIS0010\0\4base\0011\xff", 18) + std::string(8, '\0');
  std::string commands;
  size_t unsent_bytes = 0;  // INFO counts them, but they never arrive.
  bool is_diskless = true;
  bool has_backlog = true;
  bool is_reachable = true;
  std::string info = "db0:keys=1\r\n";
  // Returns after how many bytes of the reply to PSYNC the connection breaks.
  std::function<size_t()> life_bytes = [] { return SIZE_MAX; };
  size_t packet_bytes = 1000;
  int full_copies = 0;
  std::string nodes = {};  // The reply to CLUSTER NODES.
};

class ScriptedConnection final : public Connection {
 public:
  ScriptedConnection(ScriptedRedis& redis, Clock& clock) : redis_(redis), clock_(clock) {}

  absl::Status Send(std::string_view bytes) override {
    std::string input(bytes);
    std::vector<std::string_view> words;
    REQUIRE(resp::Parser().Parse(input, {}, &words) == resp::Progress::kCommand);
    if (words[0] == "INFO") {
      resp::Writer(&output_, resp::Protocol::kResp2)
          .Bulk(fmt::format("#\r\nmaster_replid:{}\r\nmaster_repl_offset:{}\r\n{}", redis_.id,
                            redis_.commands.size() + redis_.unsent_bytes, redis_.info));
    } else if (words[0] == "CLUSTER") {
      resp::Writer(&output_, resp::Protocol::kResp2).Bulk(redis_.nodes);
    } else if (words[0] == "PSYNC") {
      Synchronize(words);
    } else if (words[1] == "ACK") {
      REQUIRE(words[2] == "0");
      sends_commands_ = true;
    } else {
      output_ += "+OK\r\n";
    }
    return absl::OkStatus();
  }

  absl::StatusOr<size_t> Receive(std::span<char> buffer, absl::Duration wait) override {
    if (life_bytes_ == 0 || !redis_.is_reachable) return UnavailableError("broken");
    if (sends_commands_) {
      output_.append(redis_.commands, offset_);
      offset_ = redis_.commands.size();
    }
    const size_t size = std::min({buffer.size(), output_.size(), life_bytes_, redis_.packet_bytes});
    if (size == 0) clock_.SleepFor(wait);
    output_.copy(buffer.data(), size);
    output_.erase(0, size);
    life_bytes_ -= size;
    return size;
  }

 private:
  void Synchronize(const std::vector<std::string_view>& words) {
    life_bytes_ = redis_.life_bytes();
    if (words[1] == redis_.id && redis_.has_backlog) {
      offset_ = std::stoull(std::string(words[2])) - 1;
      output_ += "+CONTINUE\r\n";
      sends_commands_ = true;
      return;
    }
    ++redis_.full_copies;
    const std::string mark(40, 'm');
    output_ += fmt::format("\n+FULLRESYNC {} 0\r\n\n\n", redis_.id);
    output_ += redis_.is_diskless ? fmt::format("$EOF:{}\r\n{}{}", mark, redis_.file, mark)
                                  : fmt::format("${}\r\n{}", redis_.file.size(), redis_.file);
    sends_commands_ = !redis_.is_diskless;
  }

  ScriptedRedis& redis_;
  Clock& clock_;
  std::string output_;
  size_t offset_ = 0;
  size_t life_bytes_ = SIZE_MAX;
  bool sends_commands_ = false;
};

struct MemoryCluster {
  std::map<std::string, std::string> rows;
  std::string source;  // Names the unfinished restore.
  bool is_copied = false;
};

class MemoryRestore final : public ClusterRestore {
 public:
  // `changed` is called after each row.
  MemoryRestore(MemoryCluster& cluster, std::function<void()> changed)
      : cluster_(cluster), changed_(std::move(changed)) {}

  bool is_continued() const override { return false; }

  absl::Status Copy(RowSource& source, Progress&) override {
    if (cluster_.is_copied) return absl::OkStatus();
    RETURN_IF_ERROR(source.Scan({}, [&](const Row& row) -> absl::StatusOr<bool> {
      cluster_.rows[std::string(row.key)] = row.value;
      changed_();
      return true;
    }));
    cluster_.is_copied = true;
    return absl::OkStatus();
  }

  absl::Status Write(std::span<const RowChange> changes) override {
    for (const RowChange& change : changes) {
      cluster_.rows.erase(change.key);
      if (change.value) cluster_.rows[change.key] = *change.value;
      changed_();
    }
    return absl::OkStatus();
  }

  absl::Status DeleteRange(const KeyRange& range) override {
    cluster_.rows.erase(cluster_.rows.lower_bound(range.start),
                        cluster_.rows.lower_bound(range.end));
    return absl::OkStatus();
  }

  absl::Status Finish(Progress&) override {
    cluster_.source.clear();
    return absl::OkStatus();
  }

 private:
  MemoryCluster& cluster_;
  const std::function<void()> changed_;
};

// The user presses Ctrl-C as soon as the copy has caught up.
class Import final : public Progress {
 public:
  absl::StatusOr<FollowResult> Run(const std::function<void(FollowOptions&)>& change = {}) {
    const auto connect =
        [this](const SourceAddress& address) -> absl::StatusOr<std::unique_ptr<Connection>> {
      ScriptedRedis& node = address.host == "source" ? redis : other_nodes.at(address.host);
      if (!node.is_reachable) return UnavailableError("refused");
      return std::make_unique<ScriptedConnection>(node, clock);
    };
    ManualExecutor executor(&random);
    FollowOptions options{.source = {.address = {.host = "source"}, .connect = connect},
                          .database = EngineOptions(),
                          .follows = true,
                          .spool_piece_bytes = 500,
                          .seed = random.Next(),
                          .files = wrapper != nullptr ? *wrapper : *files,
                          .clock = clock,
                          .executor = &executor};
    options.show = [this](FollowState state, const auto&) {
      if (state == FollowState::kCaughtUp && !is_cancelled) is_cancelled = caught_up();
    };
    if (cluster) options.cluster = Target();
    if (change) change(options);
    is_cancelled = false;
    unsupported = Unsupported();
    return CopyServer(options, &unsupported, *this);
  }

  Options EngineOptions() const {
    return {.directory = "/data",
            .memory_bytes = 4 << 20,
            .segment_bytes_max = 256 << 10,
            .reserve_bytes = 0,
            .environment = {.files = files.get()}};
  }

  bool is_open() const {
    if (cluster) return cluster->source.empty() && cluster->is_copied;
    Options options = EngineOptions();
    options.create_if_missing = false;
    return DB::Open(options).ok();
  }

  // Returns the string at a key of the finished target, or "absent".
  std::string Get(std::string_view key, int database = 0) const {
    REQUIRE(is_open());
    const std::string encoded = backend::EncodeObjectKey(database, key);
    std::optional<std::string> row;
    if (!cluster) {
      const std::unique_ptr<DB> db = *DB::Open(EngineOptions());
      REQUIRE(db->ListColumnFamilies().size() == 1);
      row = *db->Get(encoded);
    } else if (cluster->rows.contains(encoded)) {
      row = cluster->rows.at(encoded);
    }
    if (!row) return "absent";
    backend::Object object;
    REQUIRE_OK(backend::DecodeObject(*row, &object));
    return std::string(object.payload);
  }

  void BeginStep(std::string_view, uint64_t, uint64_t) override {}

  absl::Status Advance(uint64_t) override {
    REQUIRE(clock.MonotonicNanos() < uint64_t{100'000} * 1'000'000'000);
    tick();
    return is_cancelled ? absl::CancelledError("signal") : absl::OkStatus();
  }

  void Say(std::string_view text) override { said.append(text).append("\n"); }

  ScriptedRedis redis;
  std::map<std::string, ScriptedRedis> other_nodes;  // By host.
  std::unique_ptr<vfs::MemFileSystem> files = std::make_unique<vfs::MemFileSystem>();
  vfs::FileSystem* wrapper = nullptr;  // If set, Run() reaches `files` through it.
  std::optional<MemoryCluster> cluster;
  ManualClock clock;
  Random random{1};
  Unsupported unsupported;
  std::string said;
  bool is_cancelled = false;
  std::function<bool()> caught_up = [] { return true; };  // Returns true to press Ctrl-C.
  std::function<void()> tick = [] {};                     // Called often.

 private:
  ClusterTarget Target() {
    const auto check = [this](const RestoreOptions& options) {
      const bool is_free =
          cluster->source.empty() || cluster->source == options.source || options.starts_over;
      return is_free ? absl::OkStatus() : FailedPreconditionError("another restore");
    };
    const auto begin = [this, check](const RestoreOptions& options,
                                     Progress&) -> absl::StatusOr<std::unique_ptr<ClusterRestore>> {
      RETURN_IF_ERROR(check(options));
      if (options.starts_over) cluster = MemoryCluster();
      cluster->source = options.source;
      return std::make_unique<MemoryRestore>(*cluster, [this] { tick(); });
    };
    return {.check = check, .begin = begin};
  }
};

template <typename T>
std::string ErrorOf(const absl::StatusOr<T>& result) {
  return std::string(StdView(result.status().message()));
}

}  // namespace nokv::backup::follow_test
