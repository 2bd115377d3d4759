// Compares hashes with a simple model after random commands. For tests of every backend.
//
// Thread-safety: none.
#pragma once

#include "gateway/types/testing/test_random_commands.h"

#include <map>
#include <string>
#include <vector>

namespace nokv::types {

class RandomHashes final : public RandomCommands {
 public:
  using RandomCommands::RandomCommands;

  // Compares all hashes with the model.
  void CompareAll() {
    for (const std::string& key : keys_) {
      const Fields& fields = model_[key];
      std::vector<std::string> words;
      for (const auto& [name, value] : fields) {
        words.push_back(name);
        words.push_back(value);
      }
      CAPTURE(key);
      REQUIRE(Ask({"HLEN", key}) == ":" + std::to_string(fields.size()) + "\r\n");
      REQUIRE(Sorted(Strings(Ask({"HGETALL", key}))) == Sorted(words));
      REQUIRE(Sorted(Scan("HSCAN", key)) == Sorted(words));
      REQUIRE(Ask({"EXISTS", key}) == (fields.empty() ? ":0\r\n" : ":1\r\n"));
    }
  }

 private:
  using Fields = std::map<std::string, std::string>;

  const std::string& RandomKey() { return keys_[random_.Uniform(keys_.size())]; }

  // One in eight values is long, so that hashes become large after few commands.
  std::string RandomValue() {
    return std::to_string(random_.Next()) + std::string(random_.OneIn(8) ? 500 : 0, 'v');
  }

  std::string RandomField() { return "f" + std::to_string(random_.Uniform(60)); }

  void AddCommand() override {
    const std::string key = RandomKey();
    Fields& fields = model_[key];
    switch (random_.Uniform(40)) {
      case 0:
        AddNumber({"DEL", key}, fields.empty() ? 0 : 1);
        fields.clear();
        return;
      case 1:
        Add({"SET", key, "v"}, "+OK\r\n");
        AddNumber({"DEL", key}, 1);
        fields.clear();
        return;
      case 2:
        return AddCopy(key, RandomKey());
      case 3:
        return AddRename(key, RandomKey());
      default:
        break;
    }
    random_.OneIn(3) ? AddRead(key, fields) : AddChange(key, fields);
  }

  void AddCopy(const std::string& from, const std::string& to) {
    if (from == to) return AddNumber({"EXISTS", from}, model_[from].empty() ? 0 : 1);
    AddNumber({"COPY", from, to, "REPLACE"}, model_[from].empty() ? 0 : 1);
    if (!model_[from].empty()) model_[to] = model_[from];
  }

  void AddRename(const std::string& from, const std::string& to) {
    if (model_[from].empty()) return Add({"RENAME", from, to}, "-ERR no such key\r\n");
    Add({"RENAME", from, to}, "+OK\r\n");
    if (from == to) return;
    model_[to] = model_[from];
    model_[from].clear();
  }

  void AddRead(const std::string& key, const Fields& fields) {
    std::vector<std::string> words = {"HMGET", key};
    std::string reply;
    const uint64_t count = 1 + random_.Uniform(5);
    for (uint64_t i = 0; i < count; ++i) {
      words.push_back(RandomField());
      const auto found = fields.find(words.back());
      reply += found == fields.end() ? "$-1\r\n" : Bulk(found->second);
    }
    Add(std::move(words), "*" + std::to_string(count) + "\r\n" + reply);
  }

  void AddChange(const std::string& key, Fields& fields) {
    const size_t before = fields.size();
    const bool sets = random_.Uniform(5) < 3;
    std::vector<std::string> words = {sets ? "HSET" : "HDEL", key};
    for (uint64_t i = 1 + random_.Uniform(6); i > 0; --i) {
      words.push_back(RandomField());
      if (sets) {
        const std::string name = words.back();
        words.push_back(fields[name] = RandomValue());
      } else {
        fields.erase(words.back());
      }
    }
    AddNumber(std::move(words), sets ? fields.size() - before : before - fields.size());
  }

  const std::vector<std::string> keys_ = {"{a}1", "{a}2", "b"};
  std::map<std::string, Fields> model_;
};

}  // namespace nokv::types
