#include "lib/net/tls/stream.h"

#include "engine/base/random.h"
#include "lib/net/tls/test_certificates.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

namespace nokv::tls {
namespace {

using Catch::Contains;

struct End {
  void ReceiveFrom(End& other, size_t size_max = SIZE_MAX) {
    const std::string piece = other.wire.substr(0, size_max);
    other.wire.erase(0, piece.size());
    status = stream->Receive(piece, plain, wire);
  }

  std::unique_ptr<Stream> stream;
  std::string plain = {};
  std::string wire = {};
  absl::Status status = {};
};

struct Conversation {
  Conversation(const std::shared_ptr<const Material>& of_server,
               const std::shared_ptr<const Material>& of_client,
               const std::string& host = "localhost", size_t piece_size = SIZE_MAX)
      : server{ValueOf(Stream::OfServer(*of_server))},
        client{ValueOf(Stream::OfClient(*of_client, host))} {
    Deliver(piece_size);
  }

  void Deliver(size_t piece_size = SIZE_MAX) {
    do {
      client.ReceiveFrom(server, piece_size);
      server.ReceiveFrom(client, piece_size);
    } while (!client.wire.empty() || !server.wire.empty());
    REQUIRE(ERR_peek_error() == 0);
  }

  End server;
  End client;
};

std::shared_ptr<const Material> UpTo(int version, std::shared_ptr<const Material> material) {
  REQUIRE(SSL_CTX_set_max_proto_version(material->client_context.get(), version) == 1);
  return material;
}

TEST_CASE("bytes arrive unchanged, however the wire is cut", "[tls]") {
  const int version = GENERATE(TLS1_2_VERSION, TLS1_3_VERSION);
  const auto piece_size = GENERATE(as<size_t>(), 1, 1000, 16'400, SIZE_MAX);
  const TestCa authority;
  Conversation talk(authority.Trusting(authority.Node()),
                    UpTo(version, authority.Trusting(authority.Client())), "localhost", piece_size);
  REQUIRE(talk.server.stream->peer()->common_name == "alice");
  REQUIRE(talk.client.stream->peer()->common_name == kNodeName);

  Random random(1);
  std::string sent;
  for (const size_t size : std::vector<size_t>{0, 1, 16'384, 3, 16'385, 40'000, 7}) {
    std::string bytes(size, '\0');
    for (char& byte : bytes) byte = static_cast<char>(random.Next());
    REQUIRE_OK(talk.client.stream->Send(bytes, talk.client.wire));
    sent += bytes;
  }
  talk.Deliver(piece_size);
  REQUIRE(talk.server.plain == sent);
  CHECK_FALSE(talk.server.stream->has_peer_closed());

  // A client that has closed its half still gets the answer to its last request.
  REQUIRE_OK(talk.client.stream->Send("last", talk.client.wire));
  talk.client.stream->Close(talk.client.wire);
  talk.Deliver(piece_size);
  CHECK(talk.server.plain == sent + "last");
  CHECK(talk.server.stream->has_peer_closed());
  REQUIRE_OK(talk.server.stream->Send("answer", talk.server.wire));
  talk.server.stream->Close(talk.server.wire);
  talk.Deliver(piece_size);
  CHECK(talk.client.plain == "answer");
  CHECK(talk.client.stream->has_peer_closed());
}

TEST_CASE("a client needs no certificate, and a server without authorities asks for none",
          "[tls]") {
  const TestCa authority;
  const CertifiedKey node = authority.Node();
  const auto without_authorities =
      ValueOf(Certificates::FromPem({.cert = node.cert_pem, .key = node.key_pem}, SystemClock()));
  for (const Conversation& talk :
       {Conversation(authority.Trusting(node), authority.Trusting({})),
        Conversation(without_authorities->Current(), authority.Trusting(authority.Client()))}) {
    CHECK(talk.server.stream->is_established());
    CHECK_FALSE(talk.server.stream->peer().has_value());
  }
}

TEST_CASE("a client checks the server's host name or address", "[tls]") {
  const TestCa authority;
  const auto server = authority.Trusting(authority.Node());
  const auto client = authority.Trusting({});
  for (const char* host : {"", "db1.example.com", "DB1.example.com.", "10.0.0.1", "::1", "[::1]"}) {
    REQUIRE_OK(Conversation(server, client, host).client.status);
  }
  for (const std::string host : {"db2.example.com", "10.0.0.2", "nokv-node"}) {
    const Conversation talk(server, client, host);
    CHECK_THAT(MessageOf(talk.client.status),
               Contains("not valid for the host " + host + ", only for db1.example.com, 10.0.0.1"));
    CHECK_FALSE(talk.server.stream->is_established());
  }
  for (const char* host : {".", "[]", ".example.com"}) {
    CHECK_FALSE(Stream::OfClient(*client, host).ok());
  }
}

TEST_CASE("both sides learn why a certificate is refused", "[tls]") {
  const int version = GENERATE(TLS1_2_VERSION, TLS1_3_VERSION);
  const TestCa authority;
  ManualClock past = TwoDaysAgo();
  const auto good = UpTo(version, authority.Trusting(authority.Node()));
  const auto foreign = UpTo(version, authority.Trusting(TestCa().Node()));
  const auto expired = UpTo(version, authority.Trusting(authority.Node(Days(-3, -1)), past));
  const auto check = [](const Conversation& talk, const std::string& whose, const char* cause) {
    for (const End* end : {&talk.server, &talk.client}) {
      CHECK(absl::IsUnauthenticated(end->status));
      CHECK_THAT(MessageOf(end->status), Contains(whose + "'s certificate") && Contains(cause));
    }
    CHECK_FALSE(talk.server.stream->peer().has_value());
  };
  check(Conversation(good, foreign), "client", "unknown CA");
  check(Conversation(foreign, good), "server", "unknown CA");
  check(Conversation(good, expired), "client", "has expired");
  check(Conversation(expired, good), "server", "has expired");
  check(Conversation(authority.Trusting(authority.Client()), good, ""), "server", "serverAuth");
}

TEST_CASE("plain text and changed bytes end a stream", "[tls]") {
  const TestCa authority;
  const auto material = authority.Trusting(authority.Node());
  std::string plain;
  std::string wire;
  const auto server = ValueOf(Stream::OfServer(*material));
  CHECK_THAT(MessageOf(server->Receive("*1\r\n$4\r\nPING\r\n", plain, wire)),
             Contains("the client does not speak TLS"));
  const auto client = ValueOf(Stream::OfClient(*material, ""));
  CHECK_THAT(MessageOf(client->Receive("-ERR unknown command\r\n", plain, wire)),
             Contains("the server does not speak TLS"));

  Conversation talk(material, material);
  REQUIRE_OK(talk.client.stream->Send("hello", talk.client.wire));
  talk.client.wire.back() ^= 1;
  talk.Deliver();
  CHECK_FALSE(talk.server.status.ok());
  CHECK(talk.server.plain.empty());
  CHECK(talk.server.stream->Send("x", wire) == talk.server.status);
}

}  // namespace
}  // namespace nokv::tls
