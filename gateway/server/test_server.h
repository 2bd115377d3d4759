// A Server on a real loopback socket, with a backend in memory, and its clients. For tests.
//
// Thread-safety: as commented.
#pragma once

#include "engine/base/mutex.h"
#include "gateway/command/fake_keyspace.h"
#include "gateway/server/server.h"

#include <catch2/catch.hpp>

#include <algorithm>
#include <arpa/inet.h>
#include <atomic>
#include <cerrno>
#include <memory>
#include <netinet/in.h>
#include <string>
#include <string_view>
#include <sys/socket.h>
#include <thread>
#include <unistd.h>
#include <utility>
#include <vector>

namespace nokv::server {

class MapBackend final : public backend::Backend {
 public:
  explicit MapBackend(Clock& clock) : keyspace_(clock) {}

  // With `overlaps`, a batch that uses the key "stuck" waits for Release().
  bool may_overlap() const override { return overlaps; }

  void SetWaker(std::function<void()> wake) override { wake_ = std::move(wake); }

  void Release() {
    is_released_ = true;
    wake_();
  }

  void Continue() override {
    if (!is_released_) return;
    for (auto& [commands, done] : std::exchange(stuck_, {})) Run(*commands, std::move(done));
  }

  // With `finishes_elsewhere`, another thread finishes the batch after Execute() has returned.
  void Execute(backend::CommandBatch& commands, std::function<void()> done) override {
    std::vector<backend::KeyUse> uses;
    for (size_t i = 0; i < commands.size(); ++i) commands.NameKeys(i, &uses);
    const bool is_stuck = std::any_of(
        uses.begin(), uses.end(), [](const backend::KeyUse& use) { return use.key == "stuck"; });
    if (overlaps && is_stuck && !is_released_) {
      stuck_.emplace_back(&commands, std::move(done));
    } else {
      Run(commands, std::move(done));
    }
  }

  void Run(backend::CommandBatch& commands, std::function<void()> done) {
    for (size_t i = 0; i < commands.size(); ++i) {
      if (const absl::Status status = commands.Run(i, keyspace_); !status.ok())
        commands.Fail(i, status);
      if (fails) commands.Fail(i, ResourceExhaustedError("the disk is full"));
    }
    for (size_t i = 0; i < commands.size() && runs_twice; ++i) {
      CHECK(commands.Run(i, keyspace_).ok());
    }
    if (!finishes_elsewhere) return done();
    if (finisher_.joinable()) finisher_.join();
    finisher_ = std::thread(std::move(done));
  }

  backend::KeyCounts Counts(int) const override { return {}; }

  uint64_t expired_keys() const override { return 0; }

  ~MapBackend() override {
    if (finisher_.joinable()) finisher_.join();
  }

  std::atomic<bool> overlaps{false};
  std::atomic<bool> fails{false};
  std::atomic<bool> finishes_elsewhere{false};
  std::atomic<bool> runs_twice{false};

 private:
  command::FakeKeyspace keyspace_;
  std::thread finisher_;
  std::function<void()> wake_;
  std::atomic<bool> is_released_{false};
  std::vector<std::pair<backend::CommandBatch*, std::function<void()>>> stuck_;
};

class Peer {
 public:
  explicit Peer(uint16_t port) : socket_(socket(AF_INET, SOCK_STREAM, 0)) {
    const timeval timeout{.tv_sec = 10, .tv_usec = 0};
    setsockopt(socket_, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout));
    setsockopt(socket_, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout));
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(port);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    // The kernel doesn't restart an interrupted call if the socket has a timeout.
    int error = EINTR;
    while (error == EINTR) {
      const int result = connect(socket_, reinterpret_cast<sockaddr*>(&address), sizeof(address));
      error = result == 0 || errno == EISCONN ? 0 : errno;
    }
    REQUIRE(error == 0);
  }

  ~Peer() { close(socket_); }

  void Send(std::string_view bytes) {
    while (!bytes.empty()) {
      const ssize_t count = send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (count < 0 && errno == EINTR) continue;
      if (count <= 0) return;
      bytes.remove_prefix(static_cast<size_t>(count));
    }
  }

  void FinishSending() { shutdown(socket_, SHUT_WR); }

  // Returns `size` bytes, or fewer if the connection ends.
  std::string Receive(size_t size) {
    std::string bytes(size, '\0');
    size_t received = 0;
    while (received < size) {
      const ssize_t count = recv(socket_, bytes.data() + received, size - received, 0);
      if (count < 0 && errno == EINTR) continue;
      if (count <= 0) break;
      received += static_cast<size_t>(count);
    }
    bytes.resize(received);
    return bytes;
  }

  // Returns the bytes that have arrived, without waiting.
  std::string ReceiveArrived() {
    std::string bytes(4096, '\0');
    const ssize_t count = recv(socket_, bytes.data(), bytes.size(), MSG_DONTWAIT);
    bytes.resize(count < 0 ? 0 : static_cast<size_t>(count));
    return bytes;
  }

  std::string ReceiveToEnd() { return Receive(16 << 20); }

  std::string Ask(std::string_view request, size_t reply_bytes) {
    Send(request);
    return Receive(reply_bytes);
  }

 private:
  const int socket_;
};

inline const std::string kPeerToken(40, 't');  // All servers belong to one cluster.

class Fixture {
 public:
  explicit Fixture(ServerOptions options = {}, std::string_view password = "") {
    options.local_sender_nanos_min = 0;  // Pipelines use the sender, however fast the machine is.
    host.config.password = password;
    host.peers.token = kPeerToken;
    backend.overlaps = GENERATE(false, true);
    auto made = Server::Create({"127.0.0.1", 0}, options, host, backend, [this](const auto& line) {
      MutexLock lock(mutex_);
      log_ += line + "\n";
    });
    REQUIRE(made.ok());
    server = *std::move(made);
    loop_ = std::thread([this] { status_ = server->Run(); });
  }

  ~Fixture() { Stop(); }

  void Stop() {
    if (!loop_.joinable()) return;
    server->Stop();
    loop_.join();
    CHECK(status_.ok());
  }

  std::string log() {
    MutexLock lock(mutex_);
    return log_;
  }

  // Call it before the client reads, because reading frees the server's memory.
  void AwaitLog(std::string_view text) {
    for (int i = 0; i < 20'000 && log().find(text) == std::string::npos; ++i) {
      SystemClock().SleepFor(absl::Milliseconds(1));
    }
    CHECK_THAT(log(), Catch::Contains(std::string(text)));
  }

  uint16_t port() const { return server->port(); }

  MapBackend backend{SystemClock()};
  command::Host host{SystemClock(), backend};
  std::unique_ptr<Server> server;

 private:
  std::thread loop_;
  absl::Status status_;
  Mutex mutex_;
  std::string log_;
};

inline std::string SetCommand(std::string_view key, std::string_view value) {
  return fmt::format("*3\r\n$3\r\nSET\r\n${}\r\n{}\r\n${}\r\n{}\r\n", key.size(), key, value.size(),
                     value);
}

}  // namespace nokv::server
