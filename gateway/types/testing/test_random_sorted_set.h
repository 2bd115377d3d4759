// Compares sorted sets with a simple model after random commands. For tests of every backend.
//
// Thread-safety: none.
#pragma once

#include "gateway/types/testing/test_random_commands.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace nokv::types {

class RandomSortedSets final : public RandomCommands {
 public:
  using RandomCommands::RandomCommands;

  // Compares all sorted sets with the model.
  void CompareAll() {
    for (const std::string& key : keys_) {
      const Model& model = models_[key];
      const std::string size = ":" + std::to_string(model.order.size()) + "\r\n";
      CAPTURE(key);
      REQUIRE(Ask({"ZCARD", key}) == size);
      REQUIRE(Ask({"ZCOUNT", key, "-inf", "inf"}) == size);
      REQUIRE(Ask({"ZRANGE", key, "0", "-1", "WITHSCORES"}) == Reply(Slice(model, 0, SIZE_MAX)));
      std::vector<std::string> words;
      for (const auto& [score, member] : model.order) {
        words.push_back(member);
        words.push_back(std::to_string(score));
      }
      REQUIRE(Sorted(Scan("ZSCAN", key)) == Sorted(words));
      REQUIRE(Ask({"EXISTS", key}) == (model.order.empty() ? ":0\r\n" : ":1\r\n"));
    }
  }

 private:
  using Element = std::pair<int, std::string>;

  struct Model {
    void Set(const std::string& member, int score) {
      Remove(member);
      scores[member] = score;
      order.insert({score, member});
    }

    bool Remove(const std::string& member) {
      const auto found = scores.find(member);
      if (found == scores.end()) return false;
      order.erase({found->second, member});
      scores.erase(found);
      return true;
    }

    std::map<std::string, int> scores;
    std::set<Element> order;
  };

  static std::vector<Element> Slice(const Model& model, size_t first, size_t count) {
    std::vector<Element> slice;
    if (first >= model.order.size()) return slice;
    auto element = std::next(model.order.begin(), static_cast<ptrdiff_t>(first));
    for (; count > 0 && element != model.order.end(); --count) slice.push_back(*element++);
    return slice;
  }

  static std::string Reply(const std::vector<Element>& elements) {
    std::string reply = "*" + std::to_string(2 * elements.size()) + "\r\n";
    for (const auto& [score, member] : elements)
      reply += Bulk(member) + Bulk(std::to_string(score));
    return reply;
  }

  const std::string& RandomKey() { return keys_[random_.Uniform(keys_.size())]; }

  std::string RandomMember() { return "member" + std::to_string(random_.Uniform(9000)); }

  // Returns one of 200 scores, so that many members have equal scores.
  int RandomScore() { return static_cast<int>(random_.Uniform(200)) - 100; }

  void AddCommand() override {
    const std::string key = RandomKey();
    Model& model = models_[key];
    switch (random_.Uniform(60)) {
      case 0:
        AddNumber({"DEL", key}, model.order.empty() ? 0 : 1);
        model = {};
        return;
      case 1:
        return AddCopy(key, RandomKey());
      case 2:
      case 3:
      case 4:
        return AddMany(key, model);
      case 5:
        return AddRemoveRange(key, model);
      default:
        break;
    }
    switch (random_.Uniform(6)) {
      case 0:
        return AddRank(key, model);
      case 1:
        return AddRange(key, model);
      case 2:
        return AddCount(key, model);
      case 3:
        return AddPop(key, model);
      default:
        return AddChange(key, model);
    }
  }

  void AddCopy(const std::string& from, const std::string& to) {
    if (from == to) return;
    const Model copy = models_[from];
    if (copy.order.empty() || random_.OneIn(2)) {
      AddNumber({"ZRANGESTORE", to, from, "0", "-1"}, copy.order.size());
    } else if (random_.OneIn(2)) {
      AddNumber({"COPY", from, to, "REPLACE"}, 1);
    } else {
      Add({"RENAME", from, to}, "+OK\r\n");
      models_[from] = {};
    }
    models_[to] = copy;
  }

  void AddMany(const std::string& key, Model& model) {
    std::vector<std::string> words = {"ZADD", key};
    const size_t before = model.order.size();
    for (uint64_t i = random_.OneIn(4) ? 3000 : 200; i > 0; --i) {
      const int score = RandomScore();
      words.push_back(std::to_string(score));
      words.push_back(RandomMember());
      model.Set(words.back(), score);
    }
    AddNumber(std::move(words), model.order.size() - before);
  }

  void AddRemoveRange(const std::string& key, Model& model) {
    const int first = RandomScore();
    const int last = RandomScore();
    const auto start = model.order.lower_bound({first, ""});
    const auto end = model.order.lower_bound({std::max(first, last + 1), ""});
    const std::vector<Element> removed(start, end);
    for (const auto& [score, member] : removed) model.Remove(member);
    AddNumber({"ZREMRANGEBYSCORE", key, std::to_string(first), std::to_string(last)},
              removed.size());
  }

  void AddRank(const std::string& key, const Model& model) {
    const std::string member = RandomMember();
    const auto found = model.scores.find(member);
    const bool is_reverse = random_.OneIn(2);
    std::vector<std::string> words = {is_reverse ? "ZREVRANK" : "ZRANK", key, member};
    if (found == model.scores.end()) return Add(std::move(words), "$-1\r\n");
    const auto place = model.order.find({found->second, member});
    AddNumber(std::move(words),
              static_cast<size_t>(is_reverse ? std::distance(place, model.order.end()) - 1
                                             : std::distance(model.order.begin(), place)));
  }

  void AddRange(const std::string& key, const Model& model) {
    const size_t first = random_.Uniform(model.order.size() + 2);
    const size_t last = first + random_.Uniform(20);
    std::vector<Element> slice = Slice(model, first, last - first + 1);
    if (random_.OneIn(2)) {
      return Add({"ZRANGE", key, std::to_string(first), std::to_string(last), "WITHSCORES"},
                 Reply(slice));
    }
    const size_t size = model.order.size();
    const size_t end = size - std::min(first, size);
    const size_t count = std::min(end, last - first + 1);
    slice = Slice(model, end - count, count);
    std::reverse(slice.begin(), slice.end());
    Add({"ZREVRANGE", key, std::to_string(first), std::to_string(last), "WITHSCORES"},
        Reply(slice));
  }

  void AddCount(const std::string& key, const Model& model) {
    const int first = RandomScore();
    const int last = first + static_cast<int>(random_.Uniform(50));
    const auto start = model.order.lower_bound({first, ""});
    const auto end = model.order.lower_bound({last, ""});
    AddNumber({"ZCOUNT", key, std::to_string(first), "(" + std::to_string(last)},
              static_cast<size_t>(std::distance(start, end)));
  }

  void AddPop(const std::string& key, Model& model) {
    const size_t count = random_.Uniform(5);
    const bool takes_highest = random_.OneIn(2);
    const size_t size = model.order.size();
    std::vector<Element> popped =
        takes_highest ? Slice(model, size - std::min(size, count), count) : Slice(model, 0, count);
    if (takes_highest) std::reverse(popped.begin(), popped.end());
    for (const auto& [score, member] : popped) model.Remove(member);
    Add({takes_highest ? "ZPOPMAX" : "ZPOPMIN", key, std::to_string(count)}, Reply(popped));
  }

  void AddChange(const std::string& key, Model& model) {
    const size_t before = model.order.size();
    const bool adds = random_.Uniform(5) < 3;
    std::vector<std::string> words = {adds ? "ZADD" : "ZREM", key};
    for (uint64_t i = 1 + random_.Uniform(6); i > 0; --i) {
      const std::string member = RandomMember();
      if (adds) {
        const int score = RandomScore();
        words.push_back(std::to_string(score));
        model.Set(member, score);
      } else {
        model.Remove(member);
      }
      words.push_back(member);
    }
    AddNumber(std::move(words), adds ? model.order.size() - before : before - model.order.size());
  }

  const std::vector<std::string> keys_ = {"{a}1", "{a}2", "b"};
  std::map<std::string, Model> models_;
};

}  // namespace nokv::types
