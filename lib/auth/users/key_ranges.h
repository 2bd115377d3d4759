// The keys that begin with one of several prefixes, as sorted ranges with gaps between them.
//
// Keys that begin with byte FF belong to the system. No prefix covers them, not even the empty one.
//
// Thread-safety: a constant value.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace nokv::users {

class KeyRanges {
 public:
  KeyRanges() = default;
  explicit KeyRanges(std::vector<std::string> prefixes);

  bool empty() const { return ranges_.empty(); }

  bool Covers(std::string_view key) const;

  // True if all keys in [start, end) are covered. An empty end, or one among the system's keys,
  // stands for the end of the clients' keys.
  bool Covers(std::string_view start, std::string_view end) const;

  // The next functions hide the boundaries of regions, which are made from keys.
  //
  // Look up the region of LookupKey(key), and pass its boundaries through HideStart() and
  // HideEnd(). The result contains `key`, has exactly the covered keys of the real region, and its
  // boundaries tell nothing about other keys. A list of regions must leave out those for which
  // IsHidden() is true. The others have no gaps between them.
  std::string LookupKey(std::string_view key) const;
  std::string HideStart(std::string_view start) const;
  std::string HideEnd(std::string_view end) const;

  // True if LookupKey() never leads to the region [start, end).
  bool IsHidden(std::string_view start, std::string_view end) const;

 private:
  struct Range {
    std::string start;
    std::string end;  // Never empty.
  };

  // Returns the first range that ends after `key`, or null.
  const Range* RangeFrom(std::string_view key) const;

  std::vector<Range> ranges_;
};

}  // namespace nokv::users
