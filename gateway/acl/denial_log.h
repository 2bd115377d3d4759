// The entries of ACL LOG: refused commands and authentication failures, the newest first.
//
// Thread-safety: none.
#pragma once

#include "gateway/acl/selector.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

namespace nokv::acl {

class DenialLog {
 public:
  static constexpr size_t kEntriesMax = 10'000;
  static constexpr size_t kTextBytesMax = 1024;  // Callers cut longer texts.

  struct Entry {
    Reason reason = Reason::kCommand;
    std::string_view context = {};  // A constant: "toplevel", "multi" or "lua".
    std::string object = {};        // The command, key or channel.
    std::string user = {};
    std::string client = {};  // Its line of CLIENT LIST.
    uint64_t time_ms = 0;
    uint64_t count = 1;
  };

  // As in Redis, the entry replaces an equal one of the last minute, and continues its count.
  void Add(Entry entry);

  void Clear() { entries_.clear(); }

  // The limit holds from the next new entry on.
  void set_entries_max(size_t entries_max);

  const std::deque<Entry>& entries() const { return entries_; }

 private:
  size_t entries_max_ = 128;
  std::deque<Entry> entries_;
};

}  // namespace nokv::acl
