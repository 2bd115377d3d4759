// Splits the source's bytes into commands, and holds back a MULTI block until it is complete.
//
// Thread-safety: none.
#pragma once

#include "engine/base/status.h"
#include "gateway/resp/parser.h"

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::backup {

// Whole blocks of commands. The words are valid until the queue changes.
struct CommandRun {
  struct Entry {
    size_t first_word = 0;
    size_t words = 0;          // 0 for an empty line.
    uint64_t end_offset = 0;   // The replication offset after the command.
    bool is_in_block = false;  // More commands of its block follow.
  };

  std::vector<Entry> entries = {};
  std::vector<std::string_view> words = {};
};

class CommandQueue {
 public:
  // `offset` is that of the first byte.
  explicit CommandQueue(uint64_t offset, size_t bytes_max = size_t{2} << 30)
      : bytes_max_(bytes_max), start_offset_(offset), parsed_offset_(offset) {}

  // DataLoss if the bytes are not commands. Aborted if a block exceeds `bytes_max`: only a new full
  // copy gets past it.
  absl::Status Add(std::string_view bytes);

  bool has_commands() const { return complete_ > 0; }

  // Returns the first commands: `count` if there are so many, and the rest of their last block.
  void Peek(size_t count, CommandRun* run) const;

  void Pop(size_t count);

 private:
  struct Word {
    uint64_t offset = 0;
    size_t size = 0;
  };

  const size_t bytes_max_;
  std::string input_;
  uint64_t start_offset_;  // The offset of `input_`.
  uint64_t parsed_offset_;
  uint64_t popped_offset_ = start_offset_;
  resp::Parser parser_;
  std::deque<CommandRun::Entry> entries_;
  std::deque<Word> words_;
  size_t complete_ = 0;  // The number of entries before an unfinished block.
  bool is_in_block_ = false;
};

}  // namespace nokv::backup
