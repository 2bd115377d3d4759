// Orders and payments in the style of TPC-C, with two warehouses. An order reads its warehouse's
// tax and its customer, and counts up a district and five of 1,000 items. A payment counts up a
// customer, a district and a warehouse. Both add a row. The tables lie evenly among the records.
//
// Thread-safety: constant.
#pragma once

#include "benchmark/cluster/target.h"
#include "engine/base/random.h"

#include <cstdint>
#include <string>

namespace nokv::bench {

class Shop {
 public:
  explicit Shop(uint64_t records) : records_(records) {}

  Transaction NextSale(Random& random) const;

  // Returns the number of orders and payments so far, or DataLoss if the warehouses and their
  // districts disagree. It blocks. No sale may be running.
  absl::StatusOr<uint64_t> CountSales(Target& target) const;

 private:
  std::string Key(uint64_t table, const char* column, uint64_t row) const;

  const uint64_t records_;
};

}  // namespace nokv::bench
