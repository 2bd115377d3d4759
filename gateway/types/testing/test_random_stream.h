// Compares streams with a simple model after random commands. For tests of every backend.
//
// Thread-safety: none.
#pragma once

#include "gateway/types/testing/test_random_commands.h"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

namespace nokv::types {

class RandomStreams final : public RandomCommands {
 public:
  using RandomCommands::RandomCommands;

  // Compares all streams with the model.
  void CompareAll() {
    for (const std::string& key : keys_) {
      const Model& stream = model_[key];
      CAPTURE(key);
      REQUIRE(Ask({"XLEN", key}) == Number(stream.entries.size()));
      REQUIRE(Ask({"XRANGE", key, "-", "+"}) == Entries(stream.entries));
      REQUIRE(Ask({"EXISTS", key}) == Number(stream.exists ? 1 : 0));
      if (!stream.exists) continue;
      const std::string pending = Ask({"XPENDING", key, "g"});
      REQUIRE(pending.substr(0, pending.find('\n') + 1) == "*4\r\n");
      REQUIRE(pending.substr(4, pending.find('\n', 4) - 3) == Number(stream.pending.size()));
    }
  }

 private:
  using EntryMap = std::map<uint64_t, std::string>;  // Values by ID.

  struct Model {
    bool exists = false;
    uint64_t last_id = 0;
    uint64_t read_id = 0;  // The last entry that the group has read.
    EntryMap entries;
    std::map<uint64_t, std::string> pending;  // The consumer of each pending entry.
  };

  static std::string Number(uint64_t number) { return ":" + std::to_string(number) + "\r\n"; }

  static std::string Id(uint64_t id) { return std::to_string(id) + "-0"; }

  static std::string Entries(const EntryMap& entries) {
    std::string reply = "*" + std::to_string(entries.size()) + "\r\n";
    for (const auto& [id, value] : entries) {
      reply += "*2\r\n" + Bulk(Id(id)) + "*2\r\n" + Bulk("f") + Bulk(value);
    }
    return reply;
  }

  void AddCommand() override {
    const std::string& key = keys_[random_.Uniform(keys_.size())];
    Model& stream = model_[key];
    if (!stream.exists) {
      stream = {};
      stream.exists = true;
      return Add({"XGROUP", "CREATE", key, "g", "0", "MKSTREAM"}, "+OK\r\n");
    }
    switch (random_.Uniform(100)) {
      case 0:
        stream = {};
        return AddNumber({"DEL", key}, 1);
      case 1:
        return AddCopy(key, keys_[random_.Uniform(keys_.size())]);
      case 2:
      case 3:
        return AddTrim(key, stream);
      default:
        break;
    }
    switch (random_.Uniform(6)) {
      case 0:
        return AddDelete(key, stream);
      case 1:
        return AddReading(key, stream);
      case 2:
        return AddAcknowledgement(key, stream);
      default:
        return AddEntry(key, stream);
    }
  }

  void AddEntry(const std::string& key, Model& stream) {
    stream.last_id += 1 + random_.Uniform(3);
    // One in eight values is long, so that streams become large after few commands.
    const std::string value =
        std::to_string(random_.Next()) + std::string(random_.OneIn(8) ? 500 : 0, 'v');
    stream.entries[stream.last_id] = value;
    Add({"XADD", key, Id(stream.last_id), "f", value}, Bulk(Id(stream.last_id)));
  }

  void AddCopy(const std::string& from, const std::string& to) {
    if (from == to) return AddNumber({"EXISTS", from}, 1);
    AddNumber({"COPY", from, to, "REPLACE"}, 1);
    model_[to] = model_[from];
  }

  void AddTrim(const std::string& key, Model& stream) {
    const uint64_t size = random_.Uniform(stream.entries.size() + 2);
    uint64_t removed = 0;
    for (; stream.entries.size() > size; ++removed) stream.entries.erase(stream.entries.begin());
    AddNumber({"XTRIM", key, "MAXLEN", std::to_string(size)}, removed);
  }

  void AddDelete(const std::string& key, Model& stream) {
    std::vector<std::string> words = {"XDEL", key};
    uint64_t removed = 0;
    for (uint64_t i = 1 + random_.Uniform(3); i > 0; --i) {
      const uint64_t id = random_.Uniform(stream.last_id + 2);
      words.push_back(Id(id));
      removed += stream.entries.erase(id);
    }
    AddNumber(std::move(words), removed);
  }

  void AddReading(const std::string& key, Model& stream) {
    const std::string consumer = random_.OneIn(2) ? "a" : "b";
    const uint64_t count = 1 + random_.Uniform(4);
    EntryMap read;
    for (auto next = stream.entries.upper_bound(stream.read_id);
         next != stream.entries.end() && read.size() < count; ++next) {
      read.insert(*next);
      stream.pending[next->first] = consumer;
    }
    if (!read.empty()) stream.read_id = read.rbegin()->first;
    Add({"XREADGROUP", "GROUP", "g", consumer, "COUNT", std::to_string(count), "STREAMS", key, ">"},
        read.empty() ? "*-1\r\n" : "*1\r\n*2\r\n" + Bulk(key) + Entries(read));
  }

  void AddAcknowledgement(const std::string& key, Model& stream) {
    const uint64_t id = random_.Uniform(stream.read_id + 2);
    const auto found = stream.pending.lower_bound(id);
    const uint64_t chosen = found == stream.pending.end() ? id : found->first;
    AddNumber({"XACK", key, "g", Id(chosen)}, stream.pending.erase(chosen));
  }

  const std::vector<std::string> keys_ = {"{a}1", "{a}2", "b"};
  std::map<std::string, Model> model_;
};

}  // namespace nokv::types
