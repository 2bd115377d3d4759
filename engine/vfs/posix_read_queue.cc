#include "engine/vfs/posix_read_queue.h"

#include "engine/base/check.h"
#include "engine/base/fork.h"
#include "engine/base/mutex.h"
#include "engine/vfs/polled_read.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <optional>
#include <sys/syscall.h>
#include <unistd.h>
#include <utility>

namespace nokv::vfs {
namespace {

uint64_t RoundUp(uint64_t bytes, uint64_t unit) { return (bytes + unit - 1) / unit * unit; }

// Each request of a call needs an open descriptor until the call returns.
constexpr size_t kRequestsPerCall = 16;

// Enough for the record of a point read.
constexpr size_t kPolledBytesMax = 8 << 10;

struct Pool {
  Pool() {
    CountForks();
    KeepFreeInChildren(mutex);
  }

  Mutex mutex;
  std::vector<std::unique_ptr<ReadQueue>> idle ABSL_GUARDED_BY(mutex);
  size_t made ABSL_GUARDED_BY(mutex) = 0;  // Includes the queues that are being created.
  size_t calls_before_retry ABSL_GUARDED_BY(mutex) = 0;
  uint32_t forks ABSL_GUARDED_BY(mutex) = 0;
};

Pool& ThePool() {
  // Never destroyed, because threads may still run after main() returns.
  static Pool* const pool = new Pool;
  return *pool;
}

}  // namespace

std::unique_ptr<ReadQueue> ReadQueue::Create() {
  std::unique_ptr<ZeroedMemory> buffer = ZeroedMemory::Allocate(kBufferBytes);
  aio_context_t context = 0;
  if (buffer == nullptr || ::syscall(SYS_io_setup, kRequestsMax, &context) != 0) return nullptr;
  return std::unique_ptr<ReadQueue>(new ReadQueue(context, std::move(buffer)));
}

ReadQueue::Lease ReadQueue::Take() {
  Pool& pool = ThePool();
  {
    MutexLock lock(pool.mutex);
    if (std::exchange(pool.forks, ForkCount()) != ForkCount()) {  // They belong to the parent.
      pool.idle.clear();
      pool.made = 0;
      pool.calls_before_retry = 0;
    }
    if (!pool.idle.empty()) {
      Lease queue(pool.idle.back().release());
      pool.idle.pop_back();
      return queue;
    }
    if (pool.made == kQueuesMax) return nullptr;
    if (pool.calls_before_retry > 0) {
      --pool.calls_before_retry;
      return nullptr;
    }
    ++pool.made;
  }
  Lease queue(Create().release());
  if (queue == nullptr) {
    MutexLock lock(pool.mutex);
    --pool.made;
    pool.calls_before_retry = kCallsBeforeRetry;
  }
  return queue;
}

void ReadQueue::GiveBack::operator()(ReadQueue* queue) const {
  queue->Finish();
  Pool& pool = ThePool();
  MutexLock lock(pool.mutex);
  pool.idle.emplace_back(queue);
}

bool ReadQueue::Add(const ReopeningFile& file, uint64_t begin, uint64_t end) {
  const uint64_t offset = begin / file.block_bytes() * file.block_bytes();
  const uint64_t size = RoundUp(end - offset, file.block_bytes());
  NOKV_CHECK(size <= kBufferBytes);
  if (requests_.size() == kRequestsMax || used_bytes_ + size > kBufferBytes) return false;
  iocb control{};
  control.aio_data = requests_.size();
  control.aio_lio_opcode = IOCB_CMD_PREAD;
  control.aio_buf = reinterpret_cast<uintptr_t>(buffer_->data()) + used_bytes_;
  control.aio_nbytes = size;
  control.aio_offset = static_cast<int64_t>(offset);
  may_poll_ = may_poll_ && file.polling() == Polling::kOn;
  requests_.push_back({&file, begin - offset, control});
  used_bytes_ += RoundUp(size, ReopeningFile::kBlockBytesMax);
  return true;
}

void ReadQueue::Start() {
  for (size_t i = 0; i < requests_.size(); i += kRequestsPerCall) {
    const size_t count = std::min(kRequestsPerCall, requests_.size() - i);
    running_ += Submit(std::span(requests_).subspan(i, count));
  }
}

size_t ReadQueue::Submit(std::span<Request> requests) const {
  std::vector<ReopeningFile::Use> uses;
  uses.reserve(requests.size());
  std::array<iocb*, kRequestsPerCall> controls;
  for (Request& request : requests) {
    absl::StatusOr<ReopeningFile::Use> use = request.file->Open();
    if (!use.ok()) continue;
    request.control.aio_fildes = static_cast<uint32_t>(use->descriptor().get());
    controls[uses.size()] = &request.control;
    uses.push_back(*std::move(use));
  }
  const auto accepted = ::syscall(SYS_io_submit, context_, uses.size(), controls.data());
  return accepted < 0 ? 0 : static_cast<size_t>(accepted);
}

void ReadQueue::TakeResults(size_t count_min) {
  std::array<io_event, kRequestsMax> events;
  timespec at_once{};
  const auto ended = ::syscall(SYS_io_getevents, context_, count_min, running_, events.data(),
                               count_min == 0 ? &at_once : nullptr);
  if (ended < 0) {
    NOKV_CHECK(errno == EINTR);  // All other errors are those of wrong arguments.
    return;
  }
  for (const io_event& event : std::span(events).first(static_cast<size_t>(ended))) {
    const Request& request = requests_[event.data];
    if (std::cmp_less_equal(event.res, request.skipped_bytes)) continue;
    const std::string_view blocks(reinterpret_cast<const char*>(request.control.aio_buf),
                                  static_cast<size_t>(event.res));
    results_[event.data] = blocks.substr(request.skipped_bytes);
  }
  running_ -= static_cast<size_t>(ended);
}

std::span<const std::string_view> ReadQueue::Finish() {
  results_.assign(requests_.size(), {});
  std::optional<DiskWait> wait;
  if (may_poll_ && running_ == 1 && used_bytes_ <= kPolledBytesMax) {
    wait.emplace().Poll([this] {
      TakeResults(0);
      return running_ == 0;
    });
  }
  while (running_ > 0) TakeResults(running_);
  requests_.clear();
  used_bytes_ = 0;
  may_poll_ = true;
  return results_;
}

}  // namespace nokv::vfs
