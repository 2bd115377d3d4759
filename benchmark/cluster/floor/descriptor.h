// Owns a file descriptor, which is negative if the call that should open it has failed.
//
// Thread-safety: none.
#pragma once

#include <unistd.h>
#include <utility>

namespace nokv::bench {

class Descriptor {
 public:
  explicit Descriptor(int number) : number_(number) {}

  Descriptor(Descriptor&& other) noexcept : number_(std::exchange(other.number_, -1)) {}

  Descriptor& operator=(Descriptor&&) = delete;

  ~Descriptor() {
    if (number_ >= 0) ::close(number_);
  }

  int get() const { return number_; }

 private:
  int number_;
};

}  // namespace nokv::bench
