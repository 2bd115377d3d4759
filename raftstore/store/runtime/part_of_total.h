// The contribution of one object to a total, such as the memory of one region to that of the whole
// store. The destructor subtracts it.
//
// Thread-safety: none. The owner of the total changes all contributions.
#pragma once

#include <cstdint>
#include <utility>

namespace nokv::store {

class PartOfTotal {
 public:
  // `total` must outlive this object.
  explicit PartOfTotal(uint64_t& total, uint64_t part = 0) : total_(total) { Set(part); }

  ~PartOfTotal() { Set(0); }

  PartOfTotal(const PartOfTotal&) = delete;
  PartOfTotal& operator=(const PartOfTotal&) = delete;

  void Set(uint64_t part) { total_ = total_ - std::exchange(part_, part) + part; }

 private:
  uint64_t& total_;
  uint64_t part_ = 0;
};

}  // namespace nokv::store
