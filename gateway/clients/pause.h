// Implements CLIENT PAUSE: delays the commands of all clients for a while, or only commands that
// may write.
//
// A delayed client is *held*: the server returns its commands to its input and reads nothing more
// from it. When the pause ends, the commands run.
//
// Thread-safety: none; the event loop's thread owns it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <utility>

namespace nokv::command {

class Pause {
 public:
  // Times are those of Host::now_ms(). If a pause is already in force, the longer time and the
  // stricter mode win.
  void Begin(uint64_t end_ms, bool holds_reads) {
    end_ms_ = std::max(end_ms_, end_ms);
    holds_reads_ |= holds_reads;
  }

  void End() { *this = Pause(std::move(held_)); }

  bool is_on() const { return end_ms_ != 0; }

  uint64_t end_ms() const { return end_ms_; }

  // Returns true if only commands that may write are delayed.
  bool allows_reads() const { return !holds_reads_; }

  void Hold(uint64_t client) { held_.insert(client); }

  void Forget(uint64_t client) { held_.erase(client); }

  bool Holds(uint64_t client) const { return held_.contains(client); }

  size_t held() const { return held_.size(); }

  // Returns the held clients once the pause has ended, in the order in which they connected.
  std::set<uint64_t> TakeReleased() {
    return is_on() ? std::set<uint64_t>() : std::exchange(held_, {});
  }

  Pause() = default;

 private:
  explicit Pause(std::set<uint64_t> held) : held_(std::move(held)) {}

  uint64_t end_ms_ = 0;  // 0: there is no pause.
  bool holds_reads_ = false;
  std::set<uint64_t> held_;
};

}  // namespace nokv::command
