// The queue of clients with input to read or to parse. Woken clients are at its front.
//
// The caller adds each client at most once.
//
// Thread-safety: none.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace nokv::server {

class ReadyClients {
 public:
  void Add(uint64_t client) { clients_.push_back(client); }

  // Marks the `count` clients that were added last as woken, and moves them to the front.
  void MarkLastAsWoken(size_t count) {
    std::rotate(clients_.begin(), clients_.end() - static_cast<ptrdiff_t>(count), clients_.end());
    woken_ += count;
  }

  std::vector<uint64_t> TakeAll() {
    woken_ = 0;
    return std::exchange(clients_, {});
  }

  // Takes only the woken clients if there are any, and otherwise all.
  std::vector<uint64_t> TakeWokenOrAll() {
    if (woken_ == 0) return TakeAll();
    const auto end = clients_.begin() + static_cast<ptrdiff_t>(std::exchange(woken_, 0));
    std::vector<uint64_t> woken(clients_.begin(), end);
    clients_.erase(clients_.begin(), end);
    return woken;
  }

  bool empty() const { return clients_.empty(); }

  size_t size() const { return clients_.size(); }

 private:
  std::vector<uint64_t> clients_;
  size_t woken_ = 0;  // How many of them, at the front, have waited for a key.
};

}  // namespace nokv::server
