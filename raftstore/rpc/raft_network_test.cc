#include "raftstore/rpc/raft_network.h"

#include "proto/raft.grpc.pb.h"
#include "raftstore/rpc/server.h"
#include "raftstore/rpc/testing/eventually.h"
#include "raftstore/transport/transport.h"

#include <catch2/catch.hpp>
#include <fmt/format.h>

#include <atomic>
#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace nokv::rpc {
namespace {

using testing::Eventually;
using transport::Envelope;

class NoCommands final : public KvHandler {
 public:
  void Submit(kv::v1::Command, KvDone) override {}
};

class Addresses final : public transport::Resolver {
 public:
  void Resolve(StoreId store,
               std::function<void(const absl::StatusOr<std::string>&)> done) override {
    std::string address;
    {
      MutexLock lock(mutex_);
      address = fmt::format("127.0.0.1:{}", ports_[store]);
    }
    done(address);
  }

  void Set(StoreId store, uint16_t port) {
    MutexLock lock(mutex_);
    ports_[store] = port;
  }

  uint16_t port(StoreId store) {
    MutexLock lock(mutex_);
    return ports_[store];
  }

 private:
  Mutex mutex_;
  std::map<StoreId, uint16_t> ports_ ABSL_GUARDED_BY(mutex_);
};

class Messages final : public transport::Inbox {
 public:
  void OnMessages(StoreId, std::vector<Envelope> messages) override {
    MutexLock lock(mutex_);
    for (Envelope& message : messages) taken_.push_back(std::move(message));
  }

  void OnUndelivered(StoreId, std::vector<transport::Undelivered> undelivered) override {
    MutexLock lock(mutex_);
    undelivered_ += undelivered.size();
  }

  std::vector<Envelope> taken() {
    MutexLock lock(mutex_);
    return taken_;
  }

  size_t count() {
    MutexLock lock(mutex_);
    return taken_.size();
  }

  size_t undelivered() {
    MutexLock lock(mutex_);
    return undelivered_;
  }

 private:
  Mutex mutex_;
  std::vector<Envelope> taken_ ABSL_GUARDED_BY(mutex_);
  size_t undelivered_ ABSL_GUARDED_BY(mutex_) = 0;
};

transport::TransportOptions QuickOptions() {
  transport::TransportOptions options;
  options.backoff_min = absl::Milliseconds(1);
  options.backoff_max = absl::Milliseconds(5);
  return options;
}

// A store that consists only of a transport and its server.
class Store {
 public:
  Store(StoreId id, uint64_t incarnation, uint16_t port, Addresses& addresses)
      : executor_(NewThreadPool(1)), random_(id) {
    auto transport = transport::Transport::Create(
        {.cluster = 7, .store = id, .incarnation = incarnation}, QuickOptions(),
        {.network = network_,
         .resolver = addresses,
         .executor = *executor_,
         .clock = SystemClock(),
         .inbox = messages,
         .random = random_});
    REQUIRE(transport.ok());
    transport_ = *std::move(transport);
    auto server = Server::Start(
        {.address = fmt::format("127.0.0.1:{}", port)},
        {.handler = no_commands_, .clock = SystemClock(), .acceptor = transport_->acceptor()},
        poller_);
    INFO(server.status().ToString());
    REQUIRE(server.ok());
    server_ = *std::move(server);
    addresses.Set(id, server_->port());
  }

  ~Store() {
    transport_->Close();
    server_.reset();
    executor_.reset();
  }

  transport::Transport& transport() { return *transport_; }

  Messages messages;

 private:
  NoCommands no_commands_;
  const std::shared_ptr<net::Poller> poller_ = net::Poller::OfServer();
  RaftNetwork network_{poller_};
  std::unique_ptr<Executor> executor_;
  Random random_;
  std::unique_ptr<transport::Transport> transport_;
  std::unique_ptr<Server> server_;
};

Envelope Heartbeat(uint64_t round) {
  Envelope envelope{.region = 5};
  envelope.message.type = raft::MessageType::kHeartbeat;
  envelope.message.from = 1;
  envelope.message.to = 2;
  envelope.message.round = round;
  return envelope;
}

Envelope Append(uint64_t index, const std::string& bytes) {
  Envelope envelope{.region = 5};
  envelope.message.type = raft::MessageType::kAppend;
  envelope.message.from = 1;
  envelope.message.to = 2;
  envelope.message.log_index = index - 1;
  envelope.message.entries.push_back({.index = index, .term = 3, .data = raft::Payload(bytes)});
  return envelope;
}

// Sends messages until one has arrived. The first messages may be dropped during a backoff.
void SayUntilHeard(Store& from, StoreId to, Store& heard) {
  const size_t before = heard.messages.count();
  REQUIRE(Eventually([&] {
    from.transport().Send(to, {Heartbeat(1)});
    return heard.messages.count() > before;
  }));
}

// Stands for a store whose rounds run on the poller. The first one lasts until `may_go_on`.
struct Rounds final : transport::Acceptor,
                      transport::ConnectionEvents,
                      std::enable_shared_from_this<Rounds> {
  std::shared_ptr<transport::ConnectionEvents> Accept(
      std::shared_ptr<transport::Connection>) override {
    return shared_from_this();
  }

  void OnWritable() override {}

  void OnReceived(transport::Pieces) override {
    ++frames;
    if (std::exchange(is_scheduled, true)) return;
    poller->Post([self = shared_from_this()] {
      self->is_scheduled = false;
      if (++self->rounds == 1) Eventually([&] { return self->may_go_on.load(); });
    });
  }

  void OnClosed(const absl::Status&) override {}

  net::Poller* poller = nullptr;
  bool is_scheduled = false;
  std::atomic<bool> may_go_on = false;
  std::atomic<int> frames = 0;
  std::atomic<int> rounds = 0;
};

TEST_CASE("small frames that have waited for a round share the next ones", "[rpc][sockets]") {
  constexpr int kFrames = 400;
  const std::shared_ptr<net::Poller> poller = net::Poller::OfServer();
  const auto store = std::make_shared<Rounds>();
  store->poller = poller.get();
  NoCommands no_commands;
  const auto server =
      Server::Start({.address = "127.0.0.1:0"},
                    {.handler = no_commands, .clock = SystemClock(), .acceptor = store}, poller);
  REQUIRE(server.ok());
  const auto stub = raft::v1::RaftTransport::NewStub(
      net::NewChannel(fmt::format("127.0.0.1:{}", (*server)->port()), {}));
  grpc::ClientContext context;
  const auto stream = stub->Stream(&context);
  raft::v1::Frame frame;
  frame.set_frame("small");
  for (int i = 0; i < kFrames; ++i) REQUIRE(stream->Write(frame));
  store->may_go_on = true;
  CHECK(Eventually([&] { return store->frames == kFrames; }));
  CHECK(store->rounds < kFrames / 2);
  context.TryCancel();
}

TEST_CASE("messages go both ways over sockets, small and large, unchanged and in order",
          "[rpc][sockets]") {
  Addresses addresses;
  Store one(1, 1, 0, addresses);
  Store two(2, 1, 0, addresses);

  constexpr uint64_t kCount = 300;
  std::vector<std::string> bytes;
  for (uint64_t i = 1; i <= kCount; ++i) {
    bytes.push_back(std::string(i % 10 == 0 ? 200'000 : i * 3, static_cast<char>('a' + i % 26)));
  }
  for (uint64_t i = 1; i <= kCount; ++i) {
    one.transport().Send(2, {Append(i, bytes[i - 1])});
    two.transport().Send(1, {Heartbeat(i)});
  }
  REQUIRE(
      Eventually([&] { return two.messages.count() == kCount && one.messages.count() == kCount; }));
  const std::vector<Envelope> appends = two.messages.taken();
  const std::vector<Envelope> heartbeats = one.messages.taken();
  for (uint64_t i = 0; i < kCount; ++i) {
    REQUIRE(appends[i].message.entries.size() == 1);
    REQUIRE(appends[i].message.entries[0].data.view() == bytes[i]);
    REQUIRE(heartbeats[i].message.round == i + 1);
  }
}

TEST_CASE("a message as large as the transport allows passes", "[rpc][sockets]") {
  Addresses addresses;
  Store one(1, 1, 0, addresses);
  Store two(2, 1, 0, addresses);
  const std::string large(11 << 20, 'L');
  one.transport().Send(2, {Append(1, large)});
  REQUIRE(Eventually([&] { return two.messages.count() == 1; }));
  CHECK(two.messages.taken()[0].message.entries[0].data.view() == large);
}

TEST_CASE("a store that dies is noticed, and found again when it is back", "[rpc][sockets]") {
  Addresses addresses;
  Store one(1, 1, 0, addresses);
  auto two = std::make_unique<Store>(2, 1, 0, addresses);
  SayUntilHeard(one, 2, *two);
  const uint16_t port = addresses.port(2);

  two.reset();
  REQUIRE(Eventually([&] {
    one.transport().Send(2, {Heartbeat(2)});
    return one.messages.undelivered() > 0;
  }));

  SECTION("at its old address") { two = std::make_unique<Store>(2, 2, port, addresses); }
  SECTION("at another address") { two = std::make_unique<Store>(2, 2, 0, addresses); }
  SayUntilHeard(one, 2, *two);
}

TEST_CASE("a dead store does not hold up what goes to others", "[rpc][sockets]") {
  Addresses addresses;
  Store one(1, 1, 0, addresses);
  Store two(2, 1, 0, addresses);
  addresses.Set(3, 1);  // No server listens on port 1.
  for (uint64_t i = 1; i <= 100; ++i) {
    one.transport().Send(3, {Heartbeat(i)});
    one.transport().Send(2, {Heartbeat(i)});
  }
  REQUIRE(Eventually([&] { return two.messages.count() == 100; }));
  REQUIRE(Eventually([&] { return one.messages.undelivered() > 0; }));
}

TEST_CASE("a store is told why it is refused: an older incarnation of itself", "[rpc][sockets]") {
  Addresses addresses;
  Store two(2, 1, 0, addresses);
  Store newer(1, 9, 0, addresses);
  SayUntilHeard(newer, 2, two);
  Store older(1, 8, 0, addresses);
  older.transport().Send(2, {Heartbeat(1)});
  REQUIRE(Eventually([&] { return two.transport().receiver().refused > 0; }));
  REQUIRE(Eventually([&] {
    for (const transport::LaneStatus& lane : older.transport().lanes()) {
      if (lane.last_error.find("incarnation") != std::string::npos) return true;
    }
    return false;
  }));
}

TEST_CASE("a stranger's bytes end its stream and nothing else", "[rpc][sockets]") {
  Addresses addresses;
  Store one(1, 1, 0, addresses);
  Store two(2, 1, 0, addresses);
  SayUntilHeard(one, 2, two);

  const auto channel = net::NewChannel(fmt::format("127.0.0.1:{}", addresses.port(2)), {});
  for (const std::string& bytes : {std::string(), std::string("hello"), std::string(1000, '\0')}) {
    grpc::ClientContext context;
    const auto stream = raft::v1::RaftTransport::NewStub(channel)->Stream(&context);
    raft::v1::Frame frame;
    frame.set_frame(bytes);
    stream->Write(frame);
    raft::v1::Frame answer;
    while (stream->Read(&answer)) {
    }
    stream->Finish();  // The test succeeds if the stream ends.
  }
  const size_t before = two.messages.count();
  one.transport().Send(2, {Heartbeat(5)});
  REQUIRE(Eventually([&] { return two.messages.count() > before; }));
}

TEST_CASE("stores end while messages are on their way", "[rpc][sockets]") {
  for (int i = 0; i < 20; ++i) {
    Addresses addresses;
    auto one = std::make_unique<Store>(1, 1, 0, addresses);
    auto two = std::make_unique<Store>(2, 1, 0, addresses);
    for (uint64_t n = 1; n <= 20; ++n) {
      one->transport().Send(2, {Append(n, std::string(50'000, 'x'))});
      two->transport().Send(1, {Heartbeat(n)});
    }
    const StoreId ended = i % 2 == 0 ? 1 : 2;
    (ended == 1 ? one : two).reset();

    // The other store notices the end. Whatever it has received is whole and in order.
    Store& other = ended == 1 ? *two : *one;
    const size_t undelivered = other.messages.undelivered();
    REQUIRE(Eventually([&] {
      other.transport().Send(ended, {Heartbeat(21)});
      return other.messages.undelivered() > undelivered;
    }));
    uint64_t last = 0;
    for (const Envelope& envelope : other.messages.taken()) {
      const raft::Message& message = envelope.message;
      if (ended == 1) {
        REQUIRE(message.entries.size() == 1);
        REQUIRE(message.entries[0].data.view() == std::string(50'000, 'x'));
      }
      const uint64_t number = ended == 1 ? message.entries[0].index : message.round;
      REQUIRE(number > last);
      last = number;
    }
    REQUIRE(last <= 20);
  }
}

}  // namespace
}  // namespace nokv::rpc
