#include "gateway/server/socket_calls.h"

#include "engine/base/check.h"

#include <liburing.h>
#include <sys/socket.h>
#include <utility>

namespace nokv::server {

std::unique_ptr<SocketCalls> SocketCalls::Create() {
  auto ring = std::make_unique<io_uring>();
  constexpr unsigned kFlags = IORING_SETUP_SUBMIT_ALL | IORING_SETUP_COOP_TASKRUN;
  if (io_uring_queue_init(kCallsMax, ring.get(), kFlags) != 0) return nullptr;
  return std::unique_ptr<SocketCalls>(new SocketCalls(std::move(ring)));
}

SocketCalls::SocketCalls(std::unique_ptr<io_uring> ring) : ring_(std::move(ring)) {}

SocketCalls::~SocketCalls() { Close(); }

void SocketCalls::Close() {
  if (ring_ != nullptr) io_uring_queue_exit(ring_.get());
  ring_ = nullptr;
}

// Without MSG_DONTWAIT, io_uring would wait for a socket even if that is non-blocking.
void SocketCalls::Receive(std::span<SocketCall> calls) {
  NOKV_CHECK(calls.size() <= kCallsMax);
  if (ring_ == nullptr) return;
  for (SocketCall& call : calls) {
    io_uring_sqe* const request = io_uring_get_sqe(ring_.get());
    io_uring_prep_recv(request, call.file_descriptor, call.bytes.data(), call.bytes.size(),
                       MSG_DONTWAIT);
    io_uring_sqe_set_data(request, &call);
  }
  Run(calls);
}

void SocketCalls::Send(std::span<SocketCall> calls) {
  NOKV_CHECK(calls.size() <= kCallsMax);
  if (ring_ == nullptr) return;
  for (SocketCall& call : calls) {
    io_uring_sqe* const request = io_uring_get_sqe(ring_.get());
    io_uring_prep_send(request, call.file_descriptor, call.bytes.data(), call.bytes.size(),
                       MSG_DONTWAIT | MSG_NOSIGNAL);
    io_uring_sqe_set_data(request, &call);
  }
  Run(calls);
}

void SocketCalls::Run(std::span<SocketCall> calls) {
  const int submitted = io_uring_submit(ring_.get());
  for (int done = 0; done < submitted;) {
    io_uring_cqe* completion = nullptr;
    const int waited = io_uring_wait_cqe(ring_.get(), &completion);
    if (waited == -EINTR || waited == -EAGAIN) continue;
    NOKV_CHECK(waited == 0);  // Otherwise nobody knows which bytes were sent or received.
    static_cast<SocketCall*>(io_uring_cqe_get_data(completion))->result = completion->res;
    io_uring_cqe_seen(ring_.get(), completion);
    ++done;
  }
  // The other requests are still in the ring. They must not run later.
  if (std::cmp_less(submitted, calls.size())) Close();
}

}  // namespace nokv::server
