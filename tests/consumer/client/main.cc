#include <iostream>
#include <nokv/client.h>
#include <string>

using nokv::client::Connection;
using nokv::client::Transaction;

// Both keys change together, or none does.
absl::Status CountVisit(Transaction& transaction) {
  auto visits = transaction.GetForUpdate("visits");
  if (!visits.ok()) return visits.status();
  const std::string next = std::to_string(std::stoi(visits->value_or("0")) + 1);
  if (auto status = transaction.Put("visits", next); !status.ok()) return status;
  return transaction.Put("last-visit", "number " + next);
}

int main(int argc, char** argv) {
  auto connection = Connection::Open({.pd_address = argc > 1 ? argv[1] : "127.0.0.1:2379"});
  if (!connection.ok()) {
    std::cerr << "open failed: " << connection.status() << "\n";
    return 1;
  }
  // Runs the function again after a conflict.
  if (auto status = (*connection)->RunTransaction(CountVisit); !status.ok()) {
    std::cerr << "commit failed: " << status << "\n";
    return 1;
  }
  auto last = (*connection)->Get("last-visit");
  if (!last.ok()) {
    std::cerr << "get failed: " << last.status() << "\n";
    return 1;
  }
  std::cout << "last-visit=" << last->value_or("(absent)") << "\n";
}
