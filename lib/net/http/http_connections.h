// The connections of a small HTTP server. The thread that calls Run() serves all of them.
//
// An idle connection needs a file descriptor, but no thread. If a new connection exceeds
// kHttpConnectionsMax, or finds no free descriptor, the one that was idle for the longest time is
// closed. Monitoring clients reconnect automatically.
//
// The first byte of a connection tells whether it uses TLS.
//
// Thread-safety: Respond() and Stop() are safe. Run() may be called only once.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "lib/auth/authn/guard.h"
#include "lib/net/http/http.h"
#include "lib/net/tls/stream.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::daemon {

inline constexpr size_t kHttpConnectionsMax = 64;

class HttpConnections {
 public:
  // Run() calls this function for each request. Each request must be answered by a call of
  // Respond(). Each connection has only one request at a time. `client` has no password yet.
  using OnRequest =
      std::function<void(uint64_t id, const HttpRequest& request, const users::Presented& client)>;

  // Takes ownership of `listener`, a non-blocking socket. `guard` may be null.
  HttpConnections(int listener, Clock& clock, const users::Guard* guard, OnRequest on_request);
  ~HttpConnections();

  HttpConnections(const HttpConnections&) = delete;
  HttpConnections& operator=(const HttpConnections&) = delete;

  // Serves until Stop() is called. Doesn't wait for clients after that.
  void Run();
  void Stop();

  // Sends the response to a request. Does nothing if the client has disconnected.
  void Respond(uint64_t id, std::string text);

 private:
  struct Connection {
    int socket = -1;
    std::string address = {};
    std::unique_ptr<tls::Stream> tls = {};  // Null for plain text.
    std::string input = {};                 // Decrypted.
    std::string output = {};                // Encrypted.
    bool has_received = false;
    bool has_sent = false;
    bool is_waiting = false;   // A request waits for Respond().
    bool is_last = false;      // No further request will be read.
    uint64_t moved_nanos = 0;  // When the last byte was received or sent.

    bool is_in_handshake() const { return tls != nullptr && !tls->is_established(); }
  };

  // The next functions return false if the connection must be closed.
  bool Receive(uint64_t id, Connection& connection);
  bool Decrypt(uint64_t id, Connection& connection, std::string_view received);
  bool Send(uint64_t id, Connection& connection);
  bool HandleInput(uint64_t id, Connection& connection);
  bool HasTimeLeft(const Connection& connection) const;

  static void AddOutput(Connection& connection, std::string_view text);
  static void RefuseInput(Connection& connection, std::string_view reason);
  void Accept();
  void TakeResponses();
  void Serve(uint64_t id, int events);  // `events` as returned by poll().
  void Close(uint64_t id);

  Clock& clock_;
  const users::Guard* const guard_;
  const OnRequest on_request_;
  const int listener_;
  const int wake_;  // An eventfd.
  uint64_t last_id_ = 0;
  std::map<uint64_t, Connection> connections_;  // Used only by the thread in Run().

  Mutex mutex_;
  bool is_stopping_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<std::pair<uint64_t, std::string>> responses_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace nokv::daemon
