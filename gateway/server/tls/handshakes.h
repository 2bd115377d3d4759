// A thread that takes new connections through their TLS handshakes, so that the event loop spends
// no time on them. The first byte tells TLS from plain text.
//
// An unfinished connection is not a client. Its time and its input are limited. If there are too
// many, the oldest one of the host with the most gives way, so a host displaces only its own. While
// the thread is behind, is_full() holds new connections back in the listener's queue.
//
// A refused connection stays open until the peer closes it, within the same limits. Otherwise
// unread input would reset it, and the peer could miss the reason.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "engine/base/status.h"
#include "gateway/server/options.h"
#include "gateway/server/tls/tls_filter.h"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

namespace nokv::server {

// A connection that is ready for its first command.
struct Arrival {
  int socket = -1;
  std::unique_ptr<TlsFilter> tls = {};  // Null for plain text.
  std::string input = {};               // Decrypted bytes that came with the handshake.
};

class Handshakes {
 public:
  // `options` must have a guard with certificates. It and `clock` must outlive the result. The
  // thread calls `wake` when there are arrivals, and when is_full() has ended.
  static absl::StatusOr<std::unique_ptr<Handshakes>> Start(const ServerOptions& options,
                                                           Clock& clock,
                                                           std::function<void()> wake);

  // Closes the connections that nobody has taken.
  ~Handshakes();

  Handshakes(const Handshakes&) = delete;
  Handshakes& operator=(const Handshakes&) = delete;

  // Takes a non-blocking socket over.
  void Add(int socket);

  // True if Add() must wait.
  bool is_full() const;

  std::vector<Arrival> TakeArrivals();

 private:
  struct Unfinished {
    int socket = -1;
    std::string address = {};
    uint64_t deadline_nanos = 0;
    size_t received_bytes = 0;
    std::unique_ptr<TlsFilter> tls = {};  // Null before the first byte, and for plain text.
    bool is_refused = false;
  };

  Handshakes(const ServerOptions& options, Clock& clock, std::function<void()> wake);

  void Run();
  void WakeThread() const;
  void BeginAdded();
  void Begin(int socket);
  void Advance(uint64_t id);
  // These two return false if the connection is no longer unfinished.
  bool Inspect(uint64_t id, Unfinished& connection, char first_byte);
  bool Continue(uint64_t id, Unfinished& connection, std::string_view received);
  void Refuse(Unfinished& connection, std::string_view reason);
  void GiveUp(uint64_t id, std::string_view reason);
  void PassOn(uint64_t id, std::string_view input);
  void Close(uint64_t id);
  Unfinished Remove(uint64_t id);

  const ServerOptions& options_;
  Clock& clock_;
  const std::function<void()> wake_;
  int poller_ = -1;
  int waker_ = -1;

  // The thread owns these three. Older connections have lower IDs.
  uint64_t next_id_ = 1;
  std::map<uint64_t, Unfinished> unfinished_;
  std::map<std::string, std::set<uint64_t>> by_host_;

  mutable Mutex mutex_;
  std::vector<int> added_ ABSL_GUARDED_BY(mutex_);
  std::vector<Arrival> arrivals_ ABSL_GUARDED_BY(mutex_);
  std::atomic<bool> is_stopping_ = false;
  std::thread thread_;
};

}  // namespace nokv::server
