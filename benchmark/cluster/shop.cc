#include "benchmark/cluster/shop.h"

#include "benchmark/cluster/closed_loop.h"

#include <future>
#include <set>

namespace nokv::bench {
namespace {

enum Table : uint8_t { kCustomer, kDistrict, kOrder, kStock, kWarehouse, kTables };

constexpr uint64_t kWarehouses = 2;
constexpr uint64_t kDistricts = 10 * kWarehouses;

uint64_t NumberIn(const std::string& value) { return std::strtoull(value.c_str(), nullptr, 10); }

}  // namespace

std::string Shop::Key(uint64_t table, const char* column, uint64_t row) const {
  return fmt::format("{}/{}/{}", KeyOf(records_ * table / kTables), column, row);
}

Transaction Shop::NextSale(Random& random) const {
  const uint64_t district = random.Uniform(kDistricts);
  const std::string customer = Key(kCustomer, "balance", random.Uniform(3000));
  Transaction sale{.is_serializable = true};
  if (random.Uniform(2) == 0) {
    std::set<std::string> changed = {Key(kDistrict, "orders", district)};
    while (changed.size() < 6) changed.insert(Key(kStock, "sold", random.Uniform(1000)));
    sale.reads.assign(changed.begin(), changed.end());
    sale.reads.push_back(Key(kWarehouse, "tax", district % kWarehouses));
    sale.reads.push_back(customer);
    sale.for_update = changed.size();
  } else {
    sale.reads = {customer, Key(kDistrict, "paid", district),
                  Key(kWarehouse, "total", district % kWarehouses)};
    sale.for_update = sale.reads.size();
  }
  sale.change = [keys = sale.reads, changed = sale.for_update,
                 row = Key(kOrder, "row", random.Next())](const std::vector<std::string>& values) {
    Puts puts = {{row, std::string(100, 'v')}};
    for (size_t i = 0; i < changed; ++i) {
      puts.emplace_back(keys[i], std::to_string(NumberIn(values[i]) + 1));
    }
    return puts;
  };
  return sale;
}

absl::StatusOr<uint64_t> Shop::CountSales(Target& target) const {
  const auto sum = [&](Table table, const char* column, uint64_t rows) -> absl::StatusOr<uint64_t> {
    uint64_t total = 0;
    for (uint64_t row = 0; row < rows; ++row) {
      const auto read = std::make_shared<std::promise<absl::StatusOr<std::string>>>();
      auto answer = read->get_future();
      target.Get(0, Key(table, column, row), [read](const auto& got) { read->set_value(got); });
      const absl::StatusOr<std::string> value = answer.get();
      if (!value.ok() && !absl::IsNotFound(value.status())) return value.status();
      total += NumberIn(value.value_or("0"));
    }
    return total;
  };
  ASSIGN_OR_RETURN(const uint64_t orders, sum(kDistrict, "orders", kDistricts));
  ASSIGN_OR_RETURN(const uint64_t paid, sum(kDistrict, "paid", kDistricts));
  ASSIGN_OR_RETURN(const uint64_t total, sum(kWarehouse, "total", kWarehouses));
  if (paid != total) return DataLossError("districts have {} payments, warehouses {}", paid, total);
  return orders + paid;
}

}  // namespace nokv::bench
