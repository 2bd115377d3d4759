#include "percolator/client/grpc/store_refusals.h"

#include "lib/net/tls/ca.h"
#include "lib/net/tls/certificates.h"

#include <catch2/catch.hpp>

namespace nokv::client::store_refusals_test {
namespace {

TEST_CASE("a refusal of plain text is final only while no other store works", "[client][grpc]") {
  ManualClock clock;
  StoreRefusals refusals({}, clock);
  const auto refuse = [&] {
    clock.Advance(absl::Seconds(1));
    return refusals.NoteEnd("a:1", absl::UnauthenticatedError("use TLS"), /*has_served=*/false);
  };
  CHECK(refuse() == absl::UnavailableError("a:1: use TLS"));
  refusals.NoteServing();
  CHECK(absl::IsUnavailable(refuse()));
  CHECK(absl::IsUnavailable(refuse()));

  CHECK(absl::IsUnavailable(refusals.NoteEnd("b:1", absl::CancelledError(), /*has_served=*/true)));
  CHECK(absl::IsUnavailable(refuse()));
  CHECK(refuse() == absl::UnauthenticatedError("a:1: use TLS"));
}

TEST_CASE("a refusal of the user is final at once, but a busy store is not", "[client][grpc]") {
  ManualClock clock;
  const auto authority = tls::CreateCa(tls::ValidFor(clock, absl::Hours(1)));
  StoreRefusals refusals(
      {.certificates = *tls::Certificates::FromPem({.ca = authority->cert_pem}, clock)}, clock);
  refusals.NoteServing();
  const absl::Status wrong = absl::UnauthenticatedError("wrong password");
  CHECK(absl::IsUnauthenticated(refusals.NoteEnd("a:1", wrong, /*has_served=*/false)));
  CHECK(absl::IsUnavailable(
      refusals.NoteEnd("a:1", absl::ResourceExhaustedError("busy"), /*has_served=*/false)));
  // The calls of a stream that has served may have been executed.
  CHECK(absl::IsUnavailable(refusals.NoteEnd("b:1", wrong, /*has_served=*/true)));
}

}  // namespace
}  // namespace nokv::client::store_refusals_test
