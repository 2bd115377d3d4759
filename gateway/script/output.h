// Collects the text that a library function returns, within the limits of the script. Functions can
// be nested, because gsub() calls functions of the script. So the limit is for all texts together.
//
// Thread-safety: none.
#pragma once

#include "gateway/script/context.h"

#include <string>
#include <string_view>

namespace nokv::script {

class Output {
 public:
  explicit Output(lua_State* lua)
      : lua_(lua), guard_(lua), run_(RunOf(lua)), bytes_max_(ContextOf(lua).script_bytes_max) {}

  ~Output() { run_.output_bytes -= text_.size(); }

  Output(const Output&) = delete;
  Output& operator=(const Output&) = delete;

  void Add(char byte) {
    Check(1);
    text_ += byte;
    ++run_.output_bytes;
  }

  void Add(std::string_view bytes) {
    Check(bytes.size());
    text_ += bytes;
    run_.output_bytes += bytes.size();
  }

  void AddRepeated(std::string_view bytes, size_t count) {
    if (bytes.empty() || count == 0) return;
    CheckRoom(bytes.size(), count);
    if (bytes.size() == 1) {
      text_.append(count, bytes[0]);
    } else {
      for (size_t i = 0; i < count; ++i) text_ += bytes;
    }
    run_.output_bytes += bytes.size() * count;
  }

  // Pushes the text as a Lua string.
  void Push() const { PushText(lua_, text_); }

 private:
  void Check(size_t size) {
    guard_.Step();
    CheckRoom(size, 1);
  }

  // Raises an error if there is no room for `count` pieces of `size` bytes.
  void CheckRoom(size_t size, size_t count) {
    const size_t room = bytes_max_ - run_.output_bytes;
    if (size > room / count) Raise(lua_, "not enough memory");
  }

  lua_State* const lua_;
  LoopGuard guard_;
  RunState& run_;
  const size_t bytes_max_;
  std::string text_;
};

}  // namespace nokv::script
