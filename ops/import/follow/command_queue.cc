#include "ops/import/follow/command_queue.h"

#include "gateway/text/words.h"

#include <span>

namespace nokv::backup {

absl::Status CommandQueue::Add(std::string_view bytes) {
  input_.erase(0, popped_offset_ - start_offset_);
  start_offset_ = popped_offset_;
  if (input_.size() + bytes.size() > bytes_max_) {
    return absl::AbortedError(
        AbslView(fmt::format("the commands at offset {} are one block of more than {} bytes",
                             start_offset_, bytes_max_)));
  }
  input_ += bytes;
  std::vector<std::string_view> words;
  while (parsed_offset_ - start_offset_ < input_.size()) {
    const std::span<char> rest = std::span(input_).subspan(parsed_offset_ - start_offset_);
    words.clear();
    const resp::Progress progress = rest[0] == '*' || rest[0] == '\n'
                                        ? parser_.Parse(rest, {}, &words)
                                        : resp::Progress::kError;
    if (progress == resp::Progress::kNeedMore) break;
    if (progress == resp::Progress::kError) {
      return DataLossError("the source has sent no valid command at offset {}", parsed_offset_);
    }
    parsed_offset_ += parser_.consumed();
    for (const std::string_view word : words) {
      words_.push_back({.offset = start_offset_ + static_cast<size_t>(word.data() - input_.data()),
                        .size = word.size()});
    }
    if (!words.empty() && command::IsWord(words[0], is_in_block_ ? "exec" : "multi")) {
      is_in_block_ = !is_in_block_;
    }
    entries_.push_back(
        {.words = words.size(), .end_offset = parsed_offset_, .is_in_block = is_in_block_});
    if (!is_in_block_) complete_ = entries_.size();
  }
  return absl::OkStatus();
}

void CommandQueue::Peek(size_t count, CommandRun* run) const {
  run->entries.clear();
  run->words.clear();
  auto word = words_.begin();
  for (size_t i = 0; i < complete_ && (i < count || entries_[i - 1].is_in_block); ++i) {
    run->entries.emplace_back(entries_[i]).first_word = run->words.size();
    for (size_t taken = 0; taken < entries_[i].words; ++taken, ++word) {
      run->words.emplace_back(input_.data() + (word->offset - start_offset_), word->size);
    }
  }
}

void CommandQueue::Pop(size_t count) {
  for (size_t i = 0; i < count; ++i) {
    words_.erase(words_.begin(), words_.begin() + static_cast<ptrdiff_t>(entries_.front().words));
    popped_offset_ = entries_.front().end_offset;
    entries_.pop_front();
  }
  complete_ -= count;
}

}  // namespace nokv::backup
