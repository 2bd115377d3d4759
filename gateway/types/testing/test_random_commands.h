// Runs random commands and checks their replies against a model. For tests of every backend.
//
// Thread-safety: none.
#pragma once

#include "engine/base/random.h"
#include "gateway/types/test_replies.h"

#include <catch2/catch.hpp>

#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace nokv::types {

class RandomCommands {
 public:
  // Runs commands in one batch, as one client, and returns all replies.
  using Run = std::function<std::string(const std::vector<std::vector<std::string>>&)>;

  RandomCommands(Run run, uint64_t seed) : random_(seed), run_(std::move(run)) {}

  virtual ~RandomCommands() = default;

  // Runs a few random commands in one batch, sometimes as a MULTI block.
  void Step() {
    commands_.clear();
    expected_.clear();
    const bool is_block = random_.OneIn(5);
    for (uint64_t i = 1 + random_.Uniform(6); i > 0; --i) AddCommand();
    if (is_block) {
      std::string replies = "+OK\r\n";
      for (size_t i = 0; i < commands_.size(); ++i) replies += "+QUEUED\r\n";
      expected_ = replies + "*" + std::to_string(commands_.size()) + "\r\n" + expected_;
      commands_.insert(commands_.begin(), {"MULTI"});
      commands_.push_back({"EXEC"});
    }
    REQUIRE(run_(commands_) == expected_);
  }

 protected:
  // Calls Add() with a random command, and applies the command to the model.
  virtual void AddCommand() = 0;

  void Add(std::vector<std::string> words, const std::string& reply) {
    commands_.push_back(std::move(words));
    expected_ += reply;
  }

  void AddNumber(std::vector<std::string> words, size_t reply) {
    Add(std::move(words), ":" + std::to_string(reply) + "\r\n");
  }

  std::string Ask(const std::vector<std::string>& words) { return run_({words}); }

  // Returns all elements that a complete HSCAN, SSCAN or ZSCAN finds, with their values if they
  // have any.
  std::vector<std::string> Scan(const std::string& command, const std::string& key) {
    std::vector<std::string> found;
    std::string cursor = "0";
    do {
      const std::vector<std::string> strings =
          Strings(Ask({command, key, cursor, "COUNT", std::to_string(1 + random_.Uniform(30))}));
      cursor = strings[0];
      found.insert(found.end(), strings.begin() + 1, strings.end());
    } while (cursor != "0");
    return found;
  }

  Random random_;

 private:
  const Run run_;
  std::vector<std::vector<std::string>> commands_;
  std::string expected_;
};

}  // namespace nokv::types
