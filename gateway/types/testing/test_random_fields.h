// Random commands for a hash with expiring fields, and a model of it. For tests of every backend.
//
// Time passes in periods. Commands run in the first half of one, and fields expire in the second.
//
// Thread-safety: none.
#pragma once

#include "gateway/types/testing/test_random_commands.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace nokv::types {

class RandomFields : public RandomCommands {
 public:
  // An even seed makes large hashes.
  RandomFields(Run run, uint64_t seed)
      : RandomCommands(std::move(run), seed), is_large_(seed % 2 == 0) {}

  // Returns the milliseconds by which the caller must advance the clock.
  int64_t NextPeriod() {
    const uint64_t now_ms = std::stoull(Strings(Ask({"TIME"}))[0]) * 1000;
    start_ms_ = now_ms + kPeriodMs - now_ms % kPeriodMs;
    std::erase_if(model_, [this](const auto& field) {
      return field.second.expiry_ms != 0 && field.second.expiry_ms < start_ms_;
    });
    return static_cast<int64_t>(start_ms_ - now_ms);
  }

  void CompareAll() {
    std::vector<std::string> words;
    for (const auto& [name, field] : model_) {
      words.insert(words.end(), {name, field.value});
      REQUIRE(Ask({"HPEXPIRETIME", key_, "FIELDS", "1", name}) ==
              One(field.expiry_ms == 0 ? -1 : static_cast<int64_t>(field.expiry_ms)));
    }
    REQUIRE(Sorted(Strings(Ask({"HGETALL", key_}))) == Sorted(words));
    REQUIRE(Sorted(Scan("HSCAN", key_)) == Sorted(words));
    REQUIRE(Strings(Ask({"KEYS", "*"})).size() == (model_.empty() ? 0 : 1));
    REQUIRE(Ask({"TTL", key_}) == (model_.empty() ? ":-2\r\n" : ":-1\r\n"));
    const std::vector<std::string> chosen = Strings(Ask({"HRANDFIELD", key_, "-3"}));
    REQUIRE(chosen.size() == (model_.empty() ? 0 : 3));
    for (const std::string& name : chosen) REQUIRE(model_.contains(name));
  }

 private:
  static constexpr uint64_t kPeriodMs = 60'000;

  struct Field {
    std::string value;
    uint64_t expiry_ms = 0;
  };

  static std::string One(int64_t number) { return "*1\r\n:" + std::to_string(number) + "\r\n"; }

  void AddCommand() override {
    const uint64_t number = random_.Uniform(12);
    // One name needs chunks, and another one only in its order record.
    const std::string name = is_large_ && number < 2
                                 ? std::string(number == 0 ? 70'000 : 65'505, 'n')
                                 : std::to_string(number);
    const std::string value(random_.Uniform(is_large_ ? 1500 : 20), 'v');
    const uint64_t expiry_ms = start_ms_ + random_.Uniform(3) * kPeriodMs + kPeriodMs / 2 +
                               random_.Uniform(random_.OneIn(2) ? 2 : kPeriodMs / 3);
    const std::string time = std::to_string(expiry_ms);
    const bool exists = model_.contains(name);
    const uint64_t choice = random_.Uniform(20);
    if (choice < 7) {
      model_[name] = {value, expiry_ms};
      AddNumber({"HSETEX", key_, "PXAT", time, "FIELDS", "1", name, value}, 1);
    } else if (choice < 12) {
      if (exists) model_[name].expiry_ms = expiry_ms;
      Add({"HPEXPIREAT", key_, time, "FIELDS", "1", name}, One(exists ? 1 : -2));
    } else if (choice < 15) {
      Add({"HGET", key_, name}, exists ? Bulk(model_[name].value) : "$-1\r\n");
      AddNumber({"HDEL", key_, name, name}, model_.erase(name));
    } else if (choice == 15) {
      model_[name] = {value, 0};
      AddNumber({"HSET", key_, name, value}, exists ? 0 : 1);
    } else if (choice == 16 && exists) {
      Add({"HPERSIST", key_, "FIELDS", "1", name},
          One(std::exchange(model_[name].expiry_ms, 0) == 0 ? -1 : 1));
    } else if (choice == 17 && exists) {
      AddNumber({"COPY", key_, "copy"}, 1);
      AddNumber({"DEL", std::exchange(key_, "h" + std::to_string(number))}, 1);
      Add({"RENAME", "copy", key_}, "+OK\r\n");
    } else {
      AddNumber({"HLEN", key_}, model_.size());
    }
  }

  const bool is_large_;
  std::string key_ = "h";
  uint64_t start_ms_ = 0;
  std::map<std::string, Field> model_;
};

}  // namespace nokv::types
