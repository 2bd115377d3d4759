#include "percolator/client/watch/watch.h"

#include "percolator/client/blocking_client.h"

#include <utility>

namespace nokv::client {

absl::StatusOr<Watcher> Watcher::Open(Client& client, Executor& executor, WatchRequest request) {
  Watcher watcher;
  watcher.executor_ = &executor;
  watcher.stream_ = client.Watch(std::move(request));
  ASSIGN_OR_RETURN(watcher.first_, watcher.Next());
  return watcher;
}

absl::StatusOr<WatchBatch> Watcher::Next() {
  if (first_) return *std::exchange(first_, std::nullopt);
  return Await<WatchBatch>(*executor_, [this](auto done) { stream_->Next(std::move(done)); });
}

}  // namespace nokv::client
