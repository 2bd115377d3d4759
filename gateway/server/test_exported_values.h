// Checks the RDB file of a backend's snapshot against the replies of its commands. For tests.
//
// Thread-safety: none.
#pragma once

#include "gateway/backend/backend.h"
#include "gateway/rdb/dump_format.h"
#include "gateway/rdb/rdb_writer.h"

#include <catch2/catch.hpp>

#include <algorithm>
#include <atomic>
#include <deque>
#include <functional>
#include <string>
#include <vector>

namespace nokv::server {

struct ExportedFile {
  std::string bytes;
  size_t chunk_bytes_max = 0;
};

inline ExportedFile ExportOf(backend::Snapshot& snapshot, const command::RdbContent& content = {}) {
  ExportedFile file;
  const absl::Status status = command::WriteRdb(snapshot, content, [&](std::string_view chunk) {
    file.bytes += chunk;
    file.chunk_bytes_max = std::max(file.chunk_bytes_max, chunk.size());
    return absl::OkStatus();
  });
  INFO(status.ToString());
  REQUIRE(status.ok());
  return file;
}

// Stores values of all types, and remembers the bytes that a file must have for each.
class ExportedValues {
 public:
  using Words = std::vector<std::string>;

  // `run` returns the reply to a command.
  explicit ExportedValues(std::function<std::string(const Words&)> run) : run_(std::move(run)) {
    for (const int size : {3, 400, 5000}) AddCollections(size);
    AddStream("small stream", 3);
    AddStream("large stream", 2500);
    Run({"SET", "short", "12", "PXAT", "4000000000000"});
    ExpectDump("short", std::string("\xfc\x00\x40\x94\x52\xa3\x03\x00\x00", 9));
    Run({"SETRANGE", "sparse", "3000000", "middle"});
    Run({"SETBIT", "sparse", "32000000", "0"});
    ExpectDump("sparse");
    Run({"HSET", "long name", std::string(100'000, 'n'), "value", "short", "value"});
    ExpectDump("long name");
  }

  void Check(const ExportedFile& file) const {
    CHECK(file.chunk_bytes_max < 512 << 10);
    for (const auto& [key, bytes] : expected_) {
      INFO(key);
      const bool has_value = file.bytes.find(bytes) != std::string::npos;
      CHECK(has_value);
    }
  }

 private:
  std::string Run(const Words& words) {
    std::string reply = run_(words);
    if (reply.starts_with('-')) FAIL(words[0] + ": " + reply);
    return reply;
  }

  void AddCollections(int size) {
    const std::string suffix = std::to_string(size);
    Words hash = {"HSET", "hash" + suffix};
    Words set = {"SADD", "set" + suffix};
    Words sorted = {"ZADD", "sorted" + suffix};
    Words list = {"LPUSH", "list" + suffix};
    std::deque<std::string> elements;
    for (int i = 0; i < size; ++i) {
      const std::string member = std::to_string(i) + std::string(size > 3 ? 80 : 0, 'm');
      hash.insert(hash.end(), {member, "value"});
      set.push_back(member);
      sorted.insert(sorted.end(), {std::to_string(i % 7), member});
      list.push_back(elements.emplace_front(member));
    }
    for (const Words& words : {hash, set, sorted, list}) Run(words);
    for (int i = 0; i < 3; ++i) {  // These stay in the journal of a large sorted set.
      Run({"ZINCRBY", sorted[1], "0.5", elements[static_cast<size_t>(i)]});
    }
    Run({"LINSERT", list[1], "BEFORE", elements[elements.size() / 2], "inserted"});
    elements.insert(elements.begin() + size / 2, "inserted");
    for (const std::string& key : {hash[1], set[1], sorted[1]}) ExpectDump(key);
    command::DumpWriter expected(command::DumpType::kList);
    expected.AddString(list[1]);
    expected.AddLength(elements.size());
    for (const std::string& element : elements) expected.AddString(element);
    expected_.emplace_back(list[1], expected.bytes());
  }

  void AddStream(const std::string& key, int size) {
    Run({"CONFIG", "SET", "stream-node-max-entries", "2"});
    Run({"EVAL", "for i = 1, ARGV[1] do redis.call('XADD', KEYS[1], i, 'f', ARGV[2]) end", "1", key,
         std::to_string(size), std::string(100, 'v')});
    Run({"XGROUP", "CREATE", key, "group", "0"});
    for (const std::string consumer : {"b", "a"}) {
      Run({"XREADGROUP", "GROUP", "group", consumer, "COUNT", std::to_string(size / 3), "STREAMS",
           key, ">"});
    }
    Run({"XDEL", key, "1", "5", "6"});
    ExpectDump(key);
  }

  void ExpectDump(const std::string& key, const std::string& before = {}) {
    constexpr size_t kEndBytes = 12;  // The version, the checksum and the end of the line.
    const std::string reply = Run({"DUMP", key});
    const size_t start = reply.find('\n') + 1;
    command::DumpWriter expected;
    expected.AddBytes(before + reply[start]);
    expected.AddString(key);
    expected.AddBytes(
        std::string_view(reply).substr(start + 1, reply.size() - start - 1 - kEndBytes));
    expected_.emplace_back(key, expected.bytes());
  }

  const std::function<std::string(const Words&)> run_;
  std::vector<std::pair<std::string, std::string>> expected_;
};

}  // namespace nokv::server
