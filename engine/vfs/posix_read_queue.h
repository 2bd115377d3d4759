// A queue of the kernel for reads of files that were opened with O_DIRECT, and their buffer.
//
// It uses the calls of io_submit(2). Unlike io_uring, they are allowed in Docker's containers. A
// process has few queues and keeps them, because destroying one takes milliseconds.
//
// Thread-safety: Take() is safe. A queue has one owner.
#pragma once

#include "engine/base/zeroed_memory.h"
#include "engine/vfs/reopening_file.h"

#include <cstddef>
#include <cstdint>
#include <linux/aio_abi.h>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

namespace nokv::vfs {

class ReadQueue {
 public:
  static constexpr size_t kQueuesMax = 32;
  static constexpr size_t kCallsBeforeRetry = 1000;
  static constexpr size_t kRequestsMax = 128;
  static constexpr size_t kBufferBytes = 1 << 20;

  // Waits for the requests, and lets others take the queue.
  struct GiveBack {
    void operator()(ReadQueue* queue) const;
  };

  using Lease = std::unique_ptr<ReadQueue, GiveBack>;

  // Returns null if all queues are in use, or if the system refuses another one. After a
  // refusal, kCallsBeforeRetry calls that find no idle queue don't ask the system.
  static Lease Take();

  // Adds a request for [begin, end) of `file`. Returns false if the queue has no room for it.
  bool Add(const ReopeningFile& file, uint64_t begin, uint64_t end);

  // Passes the requests to the kernel. Their files are not needed afterwards.
  void Start();

  // Waits for the requests and empties the queue. Returns the bytes of each request, valid until
  // the next Start(). They are fewer than requested after an error or at the end of the file.
  std::span<const std::string_view> Finish();

 private:
  struct Request {
    const ReopeningFile* file;
    uint64_t skipped_bytes;  // Before `begin`, because the kernel reads whole blocks.
    iocb control;
  };

  ReadQueue(aio_context_t context, std::unique_ptr<ZeroedMemory> buffer)
      : context_(context), buffer_(std::move(buffer)) {}

  static std::unique_ptr<ReadQueue> Create();

  // Returns how many of the requests the kernel has accepted.
  size_t Submit(std::span<Request> requests) const;

  // Waits until so many requests have ended, and sets the results of all that have.
  void TakeResults(size_t count_min);

  const aio_context_t context_;
  const std::unique_ptr<ZeroedMemory> buffer_;
  size_t used_bytes_ = 0;
  size_t running_ = 0;
  bool may_poll_ = true;  // False if the file of any request forbids it.
  std::vector<Request> requests_;
  std::vector<std::string_view> results_;
};

}  // namespace nokv::vfs
