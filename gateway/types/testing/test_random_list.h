// Compares lists with a simple model after random commands. For tests of every backend.
//
// Thread-safety: none.
#pragma once

#include "gateway/types/testing/test_random_commands.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace nokv::types {

class RandomLists final : public RandomCommands {
 public:
  using RandomCommands::RandomCommands;

  // Compares all lists with the model.
  void CompareAll() {
    for (const std::string& key : keys_) {
      CAPTURE(key);
      const Elements& elements = model_[key];
      REQUIRE(Ask({"LLEN", key}) == Number(elements.size()));
      REQUIRE(Ask({"LRANGE", key, "0", "-1"}) == Array(elements));
      REQUIRE(Ask({"EXISTS", key}) == Number(elements.empty() ? 0 : 1));
    }
  }

 private:
  using Elements = std::vector<std::string>;

  static std::string Number(size_t number) { return ":" + std::to_string(number) + "\r\n"; }

  static std::string Array(const Elements& elements) {
    std::string reply = "*" + std::to_string(elements.size()) + "\r\n";
    for (const std::string& element : elements) reply += Bulk(element);
    return reply;
  }

  // Some values occur often, and some are so long that lists become large after few commands.
  std::string RandomValue() {
    if (random_.OneIn(3)) return "v" + std::to_string(random_.Uniform(5));
    constexpr size_t kSizes[] = {0, 10, 100, 400, 1500};
    return std::to_string(random_.Next()) + std::string(kSizes[random_.Uniform(5)], 'v');
  }

  void AddCommand() override {
    const std::string& key = keys_[random_.Uniform(3)];
    Elements& list = model_[key];
    switch (random_.Uniform(16)) {
      case 0:
        return AddKeyCommand(key, keys_[random_.Uniform(3)]);
      case 1:
      case 2:
        return AddPop(key, list);
      case 3:
        return AddTrim(key, list);
      case 4:
        return AddRemove(key, list);
      case 5:
        return AddInsert(key, list);
      case 6:
        return AddMove(key, keys_[random_.Uniform(3)]);
      case 7:
      case 8:
      case 9:
        return list.empty() ? AddPush(key, list) : AddAtIndex(key, list);
      default:
        return AddPush(key, list);
    }
  }

  void AddKeyCommand(const std::string& from, const std::string& to) {
    Elements& list = model_[from];
    if (random_.OneIn(3)) {
      Add({"DEL", from}, Number(list.empty() ? 0 : 1));
      list.clear();
    } else if (from != to && !list.empty()) {
      model_[to] = list;
      if (random_.OneIn(2)) return Add({"COPY", from, to, "REPLACE"}, Number(1));
      list.clear();
      Add({"RENAME", from, to}, "+OK\r\n");
    }
  }

  void AddPush(const std::string& key, Elements& list) {
    const bool is_front = random_.OneIn(2);
    Elements words = {is_front ? "LPUSH" : "RPUSH", key};
    for (uint64_t i = 1 + random_.Uniform(random_.OneIn(10) ? 50 : 4); i > 0; --i) {
      words.push_back(RandomValue());
      list.insert(is_front ? list.begin() : list.end(), words.back());
    }
    Add(std::move(words), Number(list.size()));
  }

  void AddPop(const std::string& key, Elements& list) {
    const bool is_front = random_.OneIn(2);
    const size_t count = 1 + random_.Uniform(random_.OneIn(5) ? 100 : 4);
    if (list.empty()) return Add({"LPOP", key, std::to_string(count)}, "*-1\r\n");
    Elements popped;
    while (popped.size() < count && !list.empty()) {
      popped.push_back(is_front ? list.front() : list.back());
      list.erase(is_front ? list.begin() : list.end() - 1);
    }
    Add({is_front ? "LPOP" : "RPOP", key, std::to_string(count)}, Array(popped));
  }

  void AddTrim(const std::string& key, Elements& list) {
    const size_t first = random_.OneIn(3) ? random_.Uniform(list.size() + 1) : 0;
    const size_t last = list.size() - std::min<size_t>(list.size(), random_.Uniform(5));
    Add({"LTRIM", key, std::to_string(first), std::to_string(last)}, "+OK\r\n");
    const size_t end = std::min(list.size(), last + 1);
    list = first < end ? Elements(list.begin() + static_cast<ptrdiff_t>(first),
                                  list.begin() + static_cast<ptrdiff_t>(end))
                       : Elements();
  }

  void AddRemove(const std::string& key, Elements& list) {
    const std::string value = "v" + std::to_string(random_.Uniform(5));
    const int count = static_cast<int>(random_.Uniform(9)) - 4;
    const size_t count_max = count == 0 ? SIZE_MAX : static_cast<size_t>(std::abs(count));
    if (count < 0) std::reverse(list.begin(), list.end());
    size_t removed = 0;
    std::erase_if(list, [&](const std::string& element) {
      return element == value && removed < count_max && ++removed > 0;
    });
    if (count < 0) std::reverse(list.begin(), list.end());
    Add({"LREM", key, std::to_string(count), value}, Number(removed));
  }

  void AddInsert(const std::string& key, Elements& list) {
    const std::string pivot = "v" + std::to_string(random_.Uniform(5));
    const std::string value = RandomValue();
    const bool is_after = random_.OneIn(2);
    const bool is_empty = list.empty();
    const auto found = std::find(list.begin(), list.end(), pivot);
    const bool is_found = found != list.end();
    if (is_found) list.insert(found + (is_after ? 1 : 0), value);
    Add({"LINSERT", key, is_after ? "AFTER" : "BEFORE", pivot, value},
        is_found || is_empty ? Number(list.size()) : ":-1\r\n");
  }

  void AddMove(const std::string& from, const std::string& to) {
    if (model_[from].empty()) return Add({"RPOPLPUSH", from, to}, "$-1\r\n");
    const std::string moved = model_[from].front();
    model_[from].erase(model_[from].begin());
    model_[to].push_back(moved);
    Add({"LMOVE", from, to, "LEFT", "RIGHT"}, Bulk(moved));
  }

  void AddAtIndex(const std::string& key, Elements& list) {
    const size_t index = random_.Uniform(list.size());
    const std::string text = std::to_string(index);
    if (random_.OneIn(3)) {
      list[index] = RandomValue();
      return Add({"LSET", key, text, list[index]}, "+OK\r\n");
    }
    if (random_.OneIn(3)) {
      const size_t first =
          static_cast<size_t>(std::find(list.begin(), list.end(), list[index]) - list.begin());
      return Add({"LPOS", key, list[index]}, Number(first));
    }
    if (random_.OneIn(2)) return Add({"LINDEX", key, text}, Bulk(list[index]));
    const size_t end = std::min(list.size(), index + 1 + random_.Uniform(20));
    Add({"LRANGE", key, text, std::to_string(end - 1)},
        Array({list.begin() + static_cast<ptrdiff_t>(index),
               list.begin() + static_cast<ptrdiff_t>(end)}));
  }

  const std::vector<std::string> keys_ = {"{a}1", "{a}2", "b"};
  std::map<std::string, Elements> model_;
};

}  // namespace nokv::types
