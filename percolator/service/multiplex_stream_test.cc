#include "percolator/service/multiplex_stream.h"

#include "percolator/service/leader_hints.h"
#include "percolator/service/test_calls.h"
#include "percolator/service/test_server.h"

#include <catch2/catch.hpp>

#include <grpcpp/client_context.h>
#include <map>
#include <string>

namespace nokv::txn {
namespace {

struct OpenStream {
  explicit OpenStream(TestServer& server) : stream(server.stub->Multiplex(&context)) {}

  v1::Call& Add() {
    v1::Call& call = *request.add_calls();
    call.set_id(++last_id);
    return call;
  }

  void AddPut(const std::string& key, size_t bytes) {
    v1::WriteRequest& write = *Add().mutable_write();
    write.set_key(key);
    write.set_put(std::string(bytes, 'v'));
  }

  // Sends the added calls, and waits for all replies or for the end of the stream.
  void Exchange(bool is_last = false) {
    stream->Write(std::exchange(request, {}));
    if (is_last) stream->WritesDone();
    for (v1::MultiplexResponse response; replies.size() < last_id && stream->Read(&response);) {
      for (const v1::Reply& reply : response.replies()) {
        REQUIRE(replies.emplace(reply.id(), reply).second);
      }
    }
  }

  v1::ErrorReason ReasonAt(uint64_t id) const {
    REQUIRE(replies.at(id).error().details_size() == 1);
    return replies.at(id).error().details(0).value().reason();
  }

  grpc::ClientContext context;
  std::unique_ptr<grpc::ClientReaderWriter<v1::MultiplexRequest, v1::MultiplexResponse>> stream;
  v1::MultiplexRequest request;
  std::map<uint64_t, v1::Reply> replies;
  uint64_t last_id = 0;
};

TEST_CASE("a stream answers each call once, also after its client's last message", "[multiplex]") {
  TestServer server;
  OpenStream open(server);
  for (size_t i = 1; i <= 300; ++i) open.AddPut(std::to_string(i), i);
  open.Exchange();
  for (size_t i = 1; i <= 300; ++i) open.Add().mutable_get()->set_key(std::to_string(i));
  open.Exchange(/*is_last=*/true);
  for (size_t i = 1; i <= 300; ++i) {
    const v1::KeyValue& found = open.replies.at(300 + i).get().found();
    REQUIRE(found.value().size() == i);
    REQUIRE(found.commit_ts() == open.replies.at(i).write().commit_ts());
  }
  CHECK(open.stream->Finish().ok());
}

TEST_CASE("a bad or large call fails alone, and a bad message ends the stream", "[multiplex]") {
  TestServer server;
  OpenStream open(server);
  open.AddPut("a", 40 << 10);
  open.AddPut("b", 40 << 10);
  open.AddPut("c", 70 << 10);
  open.AddPut("", 1);
  open.Add();
  open.Exchange();
  v1::BeginAndGetRequest& both = *open.Add().mutable_begin_and_get();
  both.add_keys("a");
  both.add_keys("b");
  open.Exchange();
  CHECK(open.replies.at(1).has_write());
  CHECK(open.ReasonAt(3) == v1::ERROR_REASON_NEEDS_OWN_CALL);
  CHECK(open.ReasonAt(4) == v1::ERROR_REASON_INVALID_KEY);
  CHECK(open.ReasonAt(5) == v1::ERROR_REASON_NOT_UPGRADED);
  CHECK(open.ReasonAt(6) == v1::ERROR_REASON_NEEDS_OWN_CALL);

  if (GENERATE(false, true)) {
    open.AddPut("d", MultiplexStream::kMessageBytesMax);
  } else {
    for (size_t i = 0; i < 2 * MultiplexStream::kCallsMax; ++i) open.AddPut("d", 1);
  }
  open.Exchange();
  CHECK(open.replies.size() == 6);
  CHECK(open.stream->Finish().error_code() == grpc::StatusCode::INVALID_ARGUMENT);
}

TEST_CASE("streams and their calls are limited, and give their room back", "[multiplex]") {
  TestServer server({.streams_max = 1, .stream_bytes_max = 32 << 10});
  OpenStream open(server);
  for (int i = 0; i < 100; ++i) {
    open.AddPut("a", 4 << 10);
    open.Add().mutable_get()->set_key("a");
    open.Exchange();
  }
  for (const auto& reply : open.replies) REQUIRE_FALSE(reply.second.has_error());
  open.AddPut("a", 40 << 10);
  open.Exchange();
  CHECK(open.ReasonAt(open.last_id) == v1::ERROR_REASON_BUSY);
  CHECK(OpenStream(server).stream->Finish().error_code() == grpc::StatusCode::RESOURCE_EXHAUSTED);
}

TEST_CASE("hints name other leaders, and no key outside the permissions", "[multiplex]") {
  Calls calls;
  REQUIRE(calls.Write(calls.Start(), {Put("a", "1"), Put("k1", "1")}).ok());
  v1::MultiplexRequest request;
  for (const char* key : {"k2", "a", "k1"}) request.add_calls()->mutable_get()->set_key(key);
  const auto hints = [&](uint64_t own_store_id, const users::Caller& caller) {
    v1::MultiplexResponse response;
    AddLeaderHints(calls.client, own_store_id, caller, request, response);
    return response.leaders();
  };
  const auto all = hints(0, users::Caller::Unchecked(false));
  REQUIRE(all.size() == 2);
  CHECK(all[1].start_key() == "h");
  CHECK(all[1].end_key() == "p");

  const auto account = std::make_shared<users::Account>(users::User());
  account->usable = users::KeyRanges(std::vector<std::string>{"k"});
  const auto own = hints(0, users::Caller::Of(account));
  REQUIRE(own.size() == 1);
  CHECK(own[0].address() == all[1].address());
  CHECK(own[0].start_key().empty());
  CHECK(own[0].end_key().empty());
  CHECK(hints(own[0].store_id(), users::Caller::Of(account)).empty());
}

}  // namespace
}  // namespace nokv::txn
