// Tests what unknown clients get from the server: health checks, reflection, and errors for invalid
// requests.
#include "lib/net/grpc/channel.h"
#include "pd/rpc/test_pd.h"
#include "proto/health.grpc.pb.h"

#include <grpcpp/channel.h>
#include <grpcpp/completion_queue.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/support/byte_buffer.h>
#include <vector>

namespace nokv::pd {
namespace {

grpc::ByteBuffer BufferOf(const std::string& bytes) {
  const grpc::Slice slice(bytes);
  return {&slice, 1};
}

std::string BytesOf(const grpc::ByteBuffer& buffer) {
  std::vector<grpc::Slice> slices;
  std::string bytes;
  if (!buffer.Dump(&slices).ok()) return bytes;
  for (const grpc::Slice& slice : slices) {
    bytes.append(reinterpret_cast<const char*>(slice.begin()), slice.size());
  }
  return bytes;
}

// Sends any bytes as one message to a method, and returns the answer.
class Stranger {
 public:
  explicit Stranger(const TestPd& driver)
      : stub_(net::NewChannel(driver.address(), {.message_bytes_max = 64 << 20})) {}

  ~Stranger() {
    queue_.Shutdown();
    while (Next()) {
    }
  }

  grpc::Status Say(const std::string& method, const std::string& bytes, std::string* answer) {
    grpc::ClientContext context;
    const auto stream = stub_.PrepareCall(&context, method, &queue_);
    grpc::ByteBuffer response;
    stream->StartCall(nullptr);
    bool ok = Next();
    if (ok) {
      stream->Write(BufferOf(bytes), nullptr);
      ok = Next();
    }
    if (ok) {
      stream->Read(&response, nullptr);
      if (Next()) *answer = BytesOf(response);
      stream->WritesDone(nullptr);
      Next();
    }
    grpc::Status status;
    stream->Finish(&status, nullptr);
    Next();
    return status;
  }

 private:
  bool Next() {
    void* tag = nullptr;
    bool ok = false;
    return queue_.Next(&tag, &ok) && ok;
  }

  grpc::GenericStub stub_;
  grpc::CompletionQueue queue_;
};

TEST_CASE("watchers get each change of health, and don't delay the shutdown", "[pd][rpc]") {
  using Response = grpc::health::v1::HealthCheckResponse;
  TestPd driver;
  grpc::health::v1::Health::Stub stub(net::NewChannel(driver.address(), {}));
  grpc::health::v1::HealthCheckRequest request;
  grpc::ClientContext context;
  const auto whole = stub.Watch(&context, request);
  request.set_service("other");
  grpc::ClientContext other_context;
  const auto other = stub.Watch(&other_context, request);
  const auto next = [](const auto& stream) {
    Response response;
    return stream->Read(&response) ? response.status() : Response::UNKNOWN;
  };
  REQUIRE(next(whole) == Response::SERVING);
  REQUIRE(next(other) == Response::SERVICE_UNKNOWN);
  driver.server->SetServing(true);
  driver.server->SetServing(false);
  REQUIRE(next(whole) == Response::NOT_SERVING);
  driver.server->SetServing(true);
  REQUIRE(next(whole) == Response::SERVING);

  driver.server->Drain(absl::Hours(1));
  REQUIRE(next(whole) == Response::NOT_SERVING);
  REQUIRE(next(other) == Response::UNKNOWN);
  REQUIRE(other->Finish().error_code() == grpc::StatusCode::UNAVAILABLE);
}

TEST_CASE("health and reflection answer", "[pd][rpc]") {
  TestPd driver;
  Stranger stranger(driver);
  std::string answer;
  REQUIRE(stranger.Say("/grpc.health.v1.Health/Check", "", &answer).ok());
  REQUIRE(answer == "\x08\x01");  // Serving.
  const std::string ours = "\x0a\x0dnokv.pd.v1.Pd";
  REQUIRE(stranger.Say("/grpc.health.v1.Health/Check", ours, &answer).ok());
  REQUIRE(answer == "\x08\x01");
  driver.server->SetServing(false);
  REQUIRE(stranger.Say("/grpc.health.v1.Health/Check", "", &answer).ok());
  REQUIRE(answer == "\x08\x02");
  const std::string list_services("\x3a\x00", 2);
  REQUIRE(stranger
              .Say("/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", list_services,
                   &answer)
              .ok());
  REQUIRE(answer.find("nokv.pd.v1.Pd") != std::string::npos);
}

TEST_CASE("bytes that are no message, and messages that are too large, are refused", "[pd][rpc]") {
  TestPd driver;
  Stranger stranger(driver);
  std::string answer;
  const std::string garbage = "\xff\xff\xff\xff\xff";
  const std::string too_large(17 << 20, 'x');
  for (const char* call : {"Tso", "StoreHeartbeat"}) {
    const std::string path = fmt::format("/nokv.pd.v1.Pd/{}", call);
    REQUIRE_FALSE(stranger.Say(path, garbage, &answer).ok());
    REQUIRE_FALSE(stranger.Say(path, too_large, &answer).ok());
  }
  for (const char* stream : {"TsoStream", "Heartbeats", "RouteStream"}) {
    const std::string path = fmt::format("/nokv.pd.v1.Pd/{}", stream);
    stranger.Say(path, garbage, &answer);  // The stream ends without an answer.
    stranger.Say(path, too_large, &answer);
  }
  REQUIRE(stranger.Say("/nokv.pd.v1.Pd/NoSuchCall", "", &answer).error_code() ==
          grpc::StatusCode::UNIMPLEMENTED);
  REQUIRE(answer.empty());
  const auto executor = NewThreadPool(1);
  GrpcPdClient client({.address = driver.address()}, *executor, SystemClock(),
                      net::Poller::OfCalls());
  REQUIRE(Await(client, &PdClient::Tso, v1::TsoRequest()).ok());  // The server still works.
}

TEST_CASE("an address that is taken is an error", "[pd][rpc]") {
  TestPd driver;
  const auto second =
      Server::Start({.address = driver.address()}, *driver.member, net::Poller::OfServer());
  REQUIRE(absl::IsAlreadyExists(second.status()));
  REQUIRE(StdView(second.status().message()).find(driver.address()) != std::string_view::npos);
}

}  // namespace
}  // namespace nokv::pd
