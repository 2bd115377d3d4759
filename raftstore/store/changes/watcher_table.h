// The watchers of a store, by their IDs and by their keys, in bounded memory.
//
// Thread-safety: used only by the loop.
#pragma once

#include "raftstore/store/changes/interval_tree.h"
#include "raftstore/store/changes/watcher.h"

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>

namespace nokv::store {

// IDs of watchers in the order of their arrival, without duplicates.
class WatcherQueue {
 public:
  void Push(uint64_t id) {
    if (members_.insert(id).second) order_.push_back(id);
  }

  uint64_t Pop() {
    const uint64_t id = order_.front();
    order_.pop_front();
    members_.erase(id);
    return id;
  }

  bool empty() const { return order_.empty(); }

 private:
  std::deque<uint64_t> order_;
  std::set<uint64_t> members_;
};

class WatcherTable {
 public:
  explicit WatcherTable(const StoreOptions& options);

  Watcher* Find(uint64_t id);  // May return null.

  // Finds or adds the watcher of a call, and moves it to the call's position. `newest_ts` is the
  // newest commit in the index. Returns null if there is no room.
  Watcher* Enter(const kv::v1::ChangesRequest& request, uint64_t newest_ts);

  void Erase(uint64_t id);

  // Notes a change in its watchers. Adds those that wait for it to `due`, unless that is null.
  void NoteChange(std::string_view reference, WatcherQueue* due);

  std::shared_ptr<const WatchedKeys> Covered(Watcher& watcher, const Resolver& resolver);

  // Forgets unused watchers. Adds those to `due` whose waiting time or coverage is over.
  void Sweep(uint64_t now_nanos, const Resolver& resolver, WatcherQueue& due);

  size_t size() const { return watchers_.size(); }

 private:
  Admission room_;
  Admission coverage_room_;
  std::map<uint64_t, Watcher> watchers_;
  IntervalTree tree_;
};

}  // namespace nokv::store
