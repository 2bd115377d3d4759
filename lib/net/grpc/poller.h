// The thread of a process that waits for gRPC, and its completion queue.
//
// gRPC has one set of connections for the whole process. Any thread that waits gets the events of
// all queues, and has to wake the threads of the other queues. So a server and all clients of its
// process share one poller, and each of them has its own CompletionLoop. With CPUs to spare, a
// server also has workers: more pollers, which serve the calls of its clients.
//
// The thread also runs tasks (poller_executor.h). Before it runs them, it handles the completions
// that are ready. So one task can serve all messages that have arrived.
//
// Thread-safety: safe. Stop all loops before the destructor runs. The destructor joins the thread,
// so it must not run on that thread.
#pragma once

#include <functional>
#include <memory>
#include <thread>
#include <vector>

namespace grpc {
class CompletionQueue;
class ServerBuilder;
class ServerCompletionQueue;
}  // namespace grpc

namespace nokv::net {

class Poller {
 public:
  // For a process that only calls others.
  static std::shared_ptr<Poller> OfCalls();

  // For a process that serves. It may call others too, even before it serves. The server must have
  // reflection: without it, gRPC answers calls of unknown methods on this queue, and no loop would
  // know that these calls still use the server.
  static std::shared_ptr<Poller> OfServer(size_t workers = 0);

  const std::vector<std::shared_ptr<Poller>>& workers() const { return workers_; }

  Poller(const Poller&) = delete;
  Poller& operator=(const Poller&) = delete;
  ~Poller();

  grpc::CompletionQueue& queue() { return *queue_; }

  // Returns the builder with which to create the server. Only for a server, and only once.
  std::unique_ptr<grpc::ServerBuilder> TakeBuilder();

  grpc::ServerCompletionQueue* server_queue() { return server_queue_; }

  bool IsThisThread() const { return thread_.get_id() == std::this_thread::get_id(); }

  // Runs `task` on the poller's thread, never inside this call. Tasks run in order.
  void Post(std::function<void()> task);

 private:
  class Tasks;

  Poller();
  explicit Poller(std::unique_ptr<grpc::ServerCompletionQueue> queue);

  void Run();
  void CompleteReady();

  std::unique_ptr<grpc::ServerBuilder> builder_;  // Null once it is taken.
  std::vector<std::shared_ptr<Poller>> workers_;
  grpc::ServerCompletionQueue* server_queue_ = nullptr;
  std::unique_ptr<grpc::CompletionQueue> queue_;
  const std::unique_ptr<Tasks> tasks_;

  std::thread thread_;  // Last, because it uses the others.
};

}  // namespace nokv::net
