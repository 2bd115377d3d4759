// Tracks the pending gRPC operations of one user: a server, or a part of the process that calls
// others.
//
// An operation of gRPC is started with a tag, and the completion queue returns the tag when the
// operation has ended. Here a tag is a Step: it keeps its owner alive while the operation is
// pending, and then calls it.
//
// Invariants: no operation begins after Close(), and Stop() returns only when all pending
// operations have ended. The caller of Stop() must make them end, by cancelling calls or shutting
// servers down; otherwise Stop() waits for ever. Objects may outlive Stop() and keep a reference to
// the loop, but they can't begin an operation any more.
//
// Thread-safety: safe. Steps run on the poller's thread, one after the other.
#pragma once

#include "engine/base/mutex.h"
#include "lib/net/grpc/poller.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

namespace nokv::net {

// The target of a tag: the poller calls it when the operation with this tag has ended.
class Completion {
 public:
  virtual void Complete(bool ok) = 0;

 protected:
  ~Completion() = default;
};

class CompletionLoop : public std::enable_shared_from_this<CompletionLoop> {
 public:
  explicit CompletionLoop(std::shared_ptr<Poller> poller, size_t index = 0)
      : poller_(std::move(poller)), index_(index) {}

  // The position of this loop in the `Loops` of its server.
  size_t index() const { return index_; }

  // After this call no operation can begin.
  void Close();

  // Closes, waits for pending operations, and releases the poller. Call it once, and not on the
  // poller's thread.
  void Stop();

  // Use these only for an operation that has begun.
  grpc::CompletionQueue* queue() const { return &poller_->queue(); }

  grpc::ServerCompletionQueue* server_queue() const { return poller_->server_queue(); }

  // Runs `task` as a step: inside this call if it is made on the poller's thread, otherwise soon. A
  // closed loop drops the task.
  void Run(std::function<void()> task);

  // Like Run(), but never inside this call.
  void Post(std::function<void()> task);

  // Ends the operation with this tag on the poller's thread, after the tasks that wait there.
  void CompleteSoon(void* tag) const {
    poller_->Post([tag] { static_cast<Completion*>(tag)->Complete(true); });
  }

 private:
  template <typename Owner>
  friend class Step;

  bool Begin();
  void End();

  std::shared_ptr<Poller> poller_;
  const size_t index_;

  Mutex mutex_;
  CondVar idle_;
  bool is_closed_ ABSL_GUARDED_BY(mutex_) = false;
  uint64_t under_way_ ABSL_GUARDED_BY(mutex_) = 0;
};

// The loops that serve one service, each on a thread of its own. A call stays on the loop that has
// accepted it. State that calls share must be thread-safe.
using Loops = std::vector<std::shared_ptr<CompletionLoop>>;

// One kind of operation of an owner, which may have at most one of them pending.
//
//   if (void* tag = read_.Begin(loop, shared_from_this())) stream.Read(&buffer, tag);
template <typename Owner>
class Step final : public Completion {
 public:
  using Then = void (Owner::*)(bool ok);

  explicit Step(Then then) : then_(then) {}

  // Returns the tag for an operation, which the caller must then start. Null if the loop is closed.
  void* Begin(const std::shared_ptr<CompletionLoop>& loop, std::shared_ptr<Owner> owner) {
    if (!loop->Begin()) return nullptr;
    loop_ = loop;
    owner_ = std::move(owner);
    return static_cast<Completion*>(this);
  }

  // The tag for grpc::ServerContext::AsyncNotifyWhenDone(). gRPC needs the tag before there is a
  // call, and returns it only if a call arrives.
  void* tag() { return static_cast<Completion*>(this); }

  // Call this in the step that accepts the call, because from then on gRPC will return the tag.
  void Expect(const std::shared_ptr<CompletionLoop>& loop, std::shared_ptr<Owner> owner) {
    loop_ = loop->Begin() ? loop : nullptr;
    owner_ = std::move(owner);
  }

  // Releases the owner before it tells the loop that the operation has ended. The release may
  // destroy this object, so don't use members after it.
  void Complete(bool ok) override {
    const std::shared_ptr<CompletionLoop> loop = std::move(loop_);
    std::shared_ptr<Owner> owner = std::move(owner_);
    if (loop == nullptr) return;  // The loop was closed when the call came.
    (owner.get()->*then_)(ok);
    owner.reset();
    loop->End();
  }

 private:
  const Then then_;
  std::shared_ptr<CompletionLoop> loop_;
  std::shared_ptr<Owner> owner_;
};

}  // namespace nokv::net
