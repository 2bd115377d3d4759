// The credentials with which a process calls others.
//
// Thread-safety: a value.
#pragma once

#include <memory>
#include <string>

namespace nokv::tls {
class Certificates;
}

namespace nokv::net {

struct Credentials {
  std::shared_ptr<tls::Certificates> certificates = {};  // Null for plain text.
  std::string user = {};  // If not empty, each call has the user and the password. This needs TLS.
  std::string password = {};
};

}  // namespace nokv::net
