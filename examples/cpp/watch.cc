// Follows the settings in a cluster, with a watch and with a mirror.
#include "percolator/client/grpc/connection.h"

#include <iostream>
#include <string>

absl::Status Run(const std::string& pd_address) {
  auto opened = nokv::client::Connection::Open({.pd_address = pd_address});
  if (!opened.ok()) return opened.status();
  nokv::client::Connection& db = **opened;
  const nokv::client::KeyRange settings = nokv::client::PrefixRange("settings/");

  auto mirror = db.NewMirror({.range = settings});
  if (!mirror.ok()) return mirror.status();
  auto watcher = db.Watch({.ranges = {settings}});
  if (!watcher.ok()) return watcher.status();

  const auto commit = db.Run({}, [](nokv::client::Transaction& transaction) {
    if (auto status = transaction.Put("settings/color", "blue"); !status.ok()) return status;
    return transaction.Put("settings/size", "12");
  });
  if (!commit.ok()) return commit.status();

  // To resume later, save `resolved` and `history_id` of a batch.
  for (nokv::mvcc::Timestamp resolved; resolved < *commit;) {
    const auto batch = watcher->Next();
    if (!batch.ok()) return batch.status();
    for (const auto& transaction : batch->transactions) {
      for (const auto& change : transaction.changes) {
        std::cout << change.key << (change.is_delete ? " deleted" : "=" + change.value) << "\n";
      }
    }
    resolved = batch->resolved;
  }

  // A mirror answers from memory.
  if (auto status = (*mirror)->WaitFor(*commit); !status.ok()) return status;
  const auto color = (*mirror)->Get("settings/color");
  std::cout << "the mirror has " << (color ? color->bytes : "no color") << "\n";
  return absl::OkStatus();
}

int main(int argc, char** argv) {
  const absl::Status status = Run(argc > 1 ? argv[1] : "127.0.0.1:2379");
  if (!status.ok()) std::cerr << status << "\n";
  return status.ok() ? 0 : 1;
}
