// Lets gRPC's servers use the curves P-384 and P-521.
//
// gRPC limits OpenSSL to P-256 and has no option for it. In TLS 1.2 that limit also applies to the
// keys of clients, so it would refuse valid certificates.
//
// Thread-safety: safe.
#pragma once

namespace nokv::tls {

// Affects each server that the process creates later with OpenSSL, except those of this folder. So
// only daemons call it, never a library.
void AllowAllNistCurvesInGrpc();

}  // namespace nokv::tls
