// Compares sets with a simple model after random commands. For tests of every backend.
//
// Thread-safety: none.
#pragma once

#include "gateway/types/testing/test_random_commands.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace nokv::types {

class RandomSets final : public RandomCommands {
 public:
  using RandomCommands::RandomCommands;

  // Compares all sets with the model, and pops some members.
  void CompareAll() {
    for (const std::string& key : keys_) {
      Members& members = model_[key];
      const std::vector<std::string> expected(members.begin(), members.end());
      CAPTURE(key);
      REQUIRE(Ask({"SCARD", key}) == ":" + std::to_string(members.size()) + "\r\n");
      REQUIRE(Sorted(Strings(Ask({"SMEMBERS", key}))) == expected);
      REQUIRE(Sorted(Scan("SSCAN", key)) == expected);
      REQUIRE(Ask({"EXISTS", key}) == (members.empty() ? ":0\r\n" : ":1\r\n"));
      const std::vector<std::string> popped = Strings(Ask({"SPOP", key, "3"}));
      REQUIRE(popped.size() == std::min<size_t>(members.size(), 3));
      for (const std::string& member : popped) REQUIRE(members.erase(member) == 1);
    }
  }

 private:
  using Members = std::set<std::string>;

  const std::string& RandomKey() { return keys_[random_.Uniform(keys_.size())]; }

  // One in eight members is long, so that sets become large after few commands.
  std::string RandomMember() {
    const uint64_t number = random_.Uniform(80);
    return std::to_string(number) + std::string(number % 8 == 0 ? 700 : 0, 'v');
  }

  void AddCommand() override {
    const std::string key = RandomKey();
    Members& members = model_[key];
    switch (random_.Uniform(30)) {
      case 0:
        AddNumber({"DEL", key}, members.empty() ? 0 : 1);
        members.clear();
        return;
      case 1:
      case 2:
        return AddCombined(key, RandomKey(), RandomKey());
      case 3:
        return AddMove(key, RandomKey());
      default:
        return random_.OneIn(3) ? AddRead(key, members) : AddChange(key, members);
    }
  }

  void AddCombined(const std::string& target, const std::string& a, const std::string& b) {
    const Members& first = model_[a];
    const Members& second = model_[b];
    Members result;
    const auto end = std::inserter(result, result.end());
    const uint64_t kind = random_.Uniform(3);
    if (kind == 0) {
      std::set_union(first.begin(), first.end(), second.begin(), second.end(), end);
    } else if (kind == 1) {
      std::set_intersection(first.begin(), first.end(), second.begin(), second.end(), end);
    } else {
      std::set_difference(first.begin(), first.end(), second.begin(), second.end(), end);
    }
    const char* const names[] = {"SUNIONSTORE", "SINTERSTORE", "SDIFFSTORE"};
    AddNumber({names[kind], target, a, b}, result.size());
    model_[target] = result;
  }

  void AddMove(const std::string& from, const std::string& to) {
    const std::string member = RandomMember();
    const bool moves = model_[from].erase(member) > 0;
    if (moves) model_[to].insert(member);
    AddNumber({"SMOVE", from, to, member}, moves ? 1 : 0);
  }

  void AddRead(const std::string& key, const Members& members) {
    std::vector<std::string> words = {"SMISMEMBER", key};
    std::string reply;
    const uint64_t count = 1 + random_.Uniform(5);
    for (uint64_t i = 0; i < count; ++i) {
      words.push_back(RandomMember());
      reply += members.contains(words.back()) ? ":1\r\n" : ":0\r\n";
    }
    Add(std::move(words), "*" + std::to_string(count) + "\r\n" + reply);
  }

  void AddChange(const std::string& key, Members& members) {
    const size_t before = members.size();
    const bool adds = random_.Uniform(5) < 3;
    std::vector<std::string> words = {adds ? "SADD" : "SREM", key};
    for (uint64_t i = 1 + random_.Uniform(6); i > 0; --i) {
      words.push_back(RandomMember());
      if (adds) {
        members.insert(words.back());
      } else {
        members.erase(words.back());
      }
    }
    AddNumber(std::move(words), adds ? members.size() - before : before - members.size());
  }

  const std::vector<std::string> keys_ = {"{a}1", "{a}2", "b"};
  std::map<std::string, Members> model_;
};

}  // namespace nokv::types
