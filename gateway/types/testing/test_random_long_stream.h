// Compares a long stream with a simple model after random commands that change thousands of entries
// at once. For tests.
//
// Thread-safety: none.
#pragma once

#include "engine/base/random.h"
#include "gateway/types/test_replies.h"

#include <catch2/catch.hpp>

#include <algorithm>
#include <functional>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace nokv::types {

class RandomLongStream {
 public:
  using Words = std::vector<std::string>;

  // `run` runs a command and returns its reply.
  RandomLongStream(std::function<std::string(const Words&)> run, uint64_t seed)
      : run_(std::move(run)), random_(seed) {
    Expect({"XGROUP", "CREATE", "s", "g", "0", "MKSTREAM"}, "+OK\r\n");
  }

  void Step() {
    switch (random_.Uniform(12)) {
      case 0:
      case 1:
        return Trim();
      case 2:
        return Delete();
      case 3:
      case 4:
      case 5:
        return Read();
      case 6:
        return Acknowledge();
      case 7:
        return Claim();
      case 8:
        return random_.OneIn(2) ? RemoveConsumer() : RemoveGroup();
      case 9:
        return SetBack();
      default:
        return Add(1 + random_.Uniform(25'000));
    }
  }

  void Add(uint64_t count) {
    Expect(
        {"EVAL", "for i = ARGV[1], ARGV[2] do redis.call('XADD', KEYS[1], i .. '-0', 'f', 'v') end",
         "1", "s", std::to_string(last_ + 1), std::to_string(last_ + count)},
        "$-1\r\n");
    for (uint64_t i = 0; i < count; ++i) entries_.insert(entries_.end(), ++last_);
  }

  // Adds `count` entries, each in a batch of its own.
  void AddSlowly(uint64_t count) {
    for (; count > 0; --count) Add(1);
  }

  void Compare() {
    Expect({"XLEN", "s"}, Number(entries_.size()));
    if (!entries_.empty()) {
      CHECK(Strings(run_({"XRANGE", "s", "-", "+", "COUNT", "1"}))[0] == Id(*entries_.begin()));
      CHECK(Strings(run_({"XREVRANGE", "s", "+", "-", "COUNT", "1"}))[0] == Id(*entries_.rbegin()));
    }
    if (pending_.empty())
      return Expect({"XPENDING", "s", "g"}, "*4\r\n:0\r\n$-1\r\n$-1\r\n*-1\r\n");
    std::map<std::string, uint64_t> consumers;
    for (const auto& [id, consumer] : pending_) ++consumers[consumer];
    std::string reply = "*4\r\n" + Number(pending_.size()) + Bulk(Id(pending_.begin()->first)) +
                        Bulk(Id(pending_.rbegin()->first)) + "*" +
                        std::to_string(consumers.size()) + "\r\n";
    for (const auto& [consumer, count] : consumers) {
      reply += "*2\r\n" + Bulk(consumer) + Bulk(std::to_string(count));
    }
    Expect({"XPENDING", "s", "g"}, reply);
    const uint64_t middle = random_.Uniform(last_ + 1);
    const auto next = pending_.lower_bound(middle);
    const std::vector<std::string> found =
        Strings(run_({"XPENDING", "s", "g", Id(middle), "+", "1"}));
    CHECK(found == (next == pending_.end() ? Words{} : Words{Id(next->first), next->second}));
  }

 private:
  static std::string Number(uint64_t number) { return ":" + std::to_string(number) + "\r\n"; }

  static std::string Id(uint64_t id) { return std::to_string(id) + "-0"; }

  void Expect(const Words& words, const std::string& reply) {
    CAPTURE(words);
    REQUIRE(run_(words) == reply);
  }

  std::string AnyConsumer() { return random_.OneIn(2) ? "a" : "b"; }

  // Mostly the ID of an entry that exists or existed.
  uint64_t AnyId() { return 1 + random_.Uniform(last_ + 1); }

  void Trim() {
    const bool is_size = random_.OneIn(2);
    const uint64_t bound = is_size ? random_.Uniform(entries_.size() + 2) : AnyId();
    auto end = entries_.lower_bound(bound);
    if (is_size) {
      const uint64_t size = std::min<uint64_t>(bound, entries_.size());
      end = std::prev(entries_.end(), static_cast<ptrdiff_t>(size));
    }
    const auto removed = static_cast<uint64_t>(std::distance(entries_.begin(), end));
    Expect({"XTRIM", "s", is_size ? "MAXLEN" : "MINID", std::to_string(bound)}, Number(removed));
    entries_.erase(entries_.begin(), end);
  }

  void Delete() {
    const uint64_t id = AnyId();
    Expect({"XDEL", "s", Id(id)}, Number(entries_.erase(id)));
  }

  void Read() {
    const std::string consumer = AnyConsumer();
    const uint64_t count = 1 + random_.Uniform(15'000);
    std::vector<std::string> ids;
    for (auto next = entries_.upper_bound(read_); next != entries_.end() && ids.size() < count;
         ++next) {
      ids.push_back(Id(*next));
      pending_[*next] = consumer;
      read_ = *next;
    }
    const std::vector<std::string> words =
        Strings(run_({"XREADGROUP", "GROUP", "g", consumer, "COUNT", std::to_string(count),
                      "STREAMS", "s", ">"}));
    REQUIRE(words.size() == (ids.empty() ? 0 : 1 + 3 * ids.size()));
    for (size_t i = 0; i < ids.size(); ++i) REQUIRE(words[1 + 3 * i] == ids[i]);
  }

  void Acknowledge() {
    const auto found = pending_.lower_bound(AnyId());
    const uint64_t id = found == pending_.end() ? AnyId() : found->first;
    Expect({"XACK", "s", "g", Id(id)}, Number(pending_.erase(id)));
  }

  void Claim() {
    const uint64_t id = AnyId();
    const std::string consumer = AnyConsumer();
    const bool exists = entries_.contains(id);
    Expect({"XCLAIM", "s", "g", consumer, "0", Id(id), "FORCE", "JUSTID"},
           exists ? "*1\r\n" + Bulk(Id(id)) : "*0\r\n");
    if (exists) {
      pending_[id] = consumer;
    } else {
      pending_.erase(id);
    }
  }

  void RemoveConsumer() {
    const std::string consumer = AnyConsumer();
    const size_t removed =
        std::erase_if(pending_, [&](const auto& entry) { return entry.second == consumer; });
    Expect({"XGROUP", "DELCONSUMER", "s", "g", consumer}, Number(removed));
  }

  void RemoveGroup() {
    Expect({"XGROUP", "DESTROY", "s", "g"}, ":1\r\n");
    Expect({"XGROUP", "CREATE", "s", "g", "0"}, "+OK\r\n");
    pending_.clear();
    read_ = 0;
  }

  // Lets the group read again, or an empty stream get lower IDs again.
  void SetBack() {
    if (entries_.empty()) {
      last_ /= 2;
      return Expect({"XSETID", "s", Id(last_)}, "+OK\r\n");
    }
    read_ = AnyId();
    Expect({"XGROUP", "SETID", "s", "g", Id(read_)}, "+OK\r\n");
  }

  const std::function<std::string(const Words&)> run_;
  Random random_;
  std::set<uint64_t> entries_;
  std::map<uint64_t, std::string> pending_;  // Consumers by entry.
  uint64_t last_ = 0;                        // The last ID of the stream.
  uint64_t read_ = 0;                        // The last entry that the group has read.
};

}  // namespace nokv::types
