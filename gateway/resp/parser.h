// Finds commands in the bytes of one client: arrays of bulk strings, or inline commands.
//
// The parser owns no input. The caller keeps the bytes of the unfinished command together and
// passes them again with the bytes that have arrived since. The parser continues where it stopped,
// so neither cost nor result depends on how the network splits the stream. It allocates no memory
// for a declared length, only for bytes received.
//
// Grammar (CRLF is any two bytes whose first is CR, as in Redis):
//   command = "*" count CRLF count * ("$" length CRLF length * byte CRLF)
//           | words LF        words are separated by blanks, quoted by "..." or '...'
//
// Thread-safety: none; one parser, one client.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::resp {

struct Limits {
  int64_t arguments_max = INT32_MAX;
  int64_t argument_bytes_max = 512 << 20;
  size_t line_bytes_max = 64 << 10;

  // Before authentication a client may send only as much as AUTH or HELLO needs.
  bool is_authenticated = true;
};

enum class Progress {
  kNeedMore,  // The command is not complete.
  kCommand,   // One command; an empty line or "*0" gives no arguments.
  kError,     // The stream is unusable from here on; error() says why.
};

class Parser {
 public:
  // `input` begins with the first byte of the current command. On kCommand its arguments are
  // appended to `arguments` as views of `input` (inline quotes are resolved in place). consumed()
  // is the length of the command; the next call begins after it.
  Progress Parse(std::span<char> input, const Limits& limits,
                 std::vector<std::string_view>* arguments);

  size_t consumed() const { return consumed_; }

  // The message without the error code, for example "Protocol error: invalid bulk length".
  const std::string& error() const { return error_; }

  // Bytes still missing from the current argument, if known: a hint for the size of the next read.
  size_t missing_bytes_hint() const { return missing_bytes_; }

  // The same for the whole command, if its remaining arguments are like the finished ones.
  size_t EstimateMissingBytes() const {
    if (arguments_left_ <= 0 || slices_.empty()) return missing_bytes_;
    return missing_bytes_ + position_ / slices_.size() * static_cast<size_t>(arguments_left_ - 1);
  }

 private:
  struct Slice {
    size_t offset;
    size_t size;
  };

  Progress ParseArray(std::string_view input, const Limits& limits,
                      std::vector<std::string_view>* arguments);
  Progress ParseCount(std::string_view input, const Limits& limits);
  Progress ParseArgument(std::string_view input, const Limits& limits);
  Progress ParseInline(std::span<char> input, const Limits& limits,
                       std::vector<std::string_view>* arguments);

  // Reads the line at position_, without its first byte and its line end. Then advances position_
  // to the next line.
  Progress TakeLine(std::string_view input, size_t line_bytes_max, std::string_view too_long,
                    std::string_view* line);

  Progress Fail(std::string_view what);
  Progress Finish(size_t consumed);

  size_t position_ = 0;          // Everything before it has been parsed.
  size_t scanned_ = 0;           // [position_, scanned_) has no line end.
  int64_t arguments_left_ = -1;  // -1: the count is not known yet.
  int64_t argument_bytes_ = -1;  // -1: the next length is not known yet.
  size_t missing_bytes_ = 0;
  std::vector<Slice> slices_;
  size_t consumed_ = 0;
  std::string error_;
};

// Splits a line into words, resolving quotes in place. False if a quote is not closed, or is closed
// in the middle of a word.
bool SplitInline(std::span<char> line, std::vector<std::string_view>* words);

}  // namespace nokv::resp
