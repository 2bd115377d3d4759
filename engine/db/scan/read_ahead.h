// Decides for which values a reader asks the system to read them from disk ahead of their use.
//
// Reading a mapped value that is not in memory causes one page fault after another, and the thread
// waits for each. If the reader asks first, the whole value is read at once, and the reads of
// several values overlap. But asking is a system call, which costs as much as reading several
// values from memory. So readers ask about a few values only, and about every value after one was
// not in memory.
//
// Thread-safety: safe.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>

namespace nokv {

class ReadAhead {
 public:
  // True if values were recently read from disk.
  bool is_active() const { return left_.load(std::memory_order_relaxed) > 0; }

  // True if the reader should ask about the next value. Then the count of pages restarts.
  bool TakeQuestion() const {
    if (!is_active() && pages_ < PagesPerQuestion()) return false;
    pages_ = 0;
    return true;
  }

  // Call for each value that is read without asking. Counts pages, because a large value causes
  // more page faults, so that asking costs relatively less.
  void Count(size_t bytes) const { pages_ += 1 + bytes / kPageBytes; }

  // Counts a value of `bytes`, and calls TakeQuestion().
  bool ShouldAsk(size_t bytes) const {
    Count(bytes);
    return TakeQuestion();
  }

  // Like ShouldAsk(), for a reader that needs only this value. Such a reader gains nothing from an
  // early start of the read. So it asks seldom: only to notice when values are in memory again.
  bool ShouldAskAboutOne(size_t bytes) const {
    if (!is_active()) return ShouldAsk(bytes);
    const size_t pages = unasked_.load(std::memory_order_relaxed) + 1 + bytes / kPageBytes;
    const bool is_due = pages >= kPagesPerSample;
    unasked_.store(is_due ? 0 : pages, std::memory_order_relaxed);
    return is_due;
  }

  // Call with the answer about a value: true if it had to be read from disk.
  void Note(bool was_on_disk) { NoteAnswer(was_on_disk, 1); }

  // The same, after ShouldAskAboutOne().
  void NoteSample(bool was_on_disk) { NoteAnswer(was_on_disk, kValuesPerSample); }

 private:
  // Even one question for 128 pages slows scans down by 4 %.
  size_t PagesPerQuestion() const {
    const bool is_calm = calm_answers_.load(std::memory_order_relaxed) == kCalmAnswers;
    return is_calm ? kPagesPerCalmQuestion : kPagesPerQuestion;
  }

  // `values` is how many values the answer stands for.
  void NoteAnswer(bool was_on_disk, uint32_t values) {
    const uint32_t left = left_.load(std::memory_order_relaxed);
    const uint32_t now = was_on_disk ? kValuesAfterMiss : left - std::min(left, values);
    // Threads may overwrite each other's changes. Then readers only stop asking a little earlier or
    // later.
    if (now != left) left_.store(now, std::memory_order_relaxed);
    const uint32_t calm = calm_answers_.load(std::memory_order_relaxed);
    const uint32_t calm_now = was_on_disk ? 0 : std::min(calm + 1, kCalmAnswers);
    if (calm_now != calm) calm_answers_.store(calm_now, std::memory_order_relaxed);
  }

  static constexpr size_t kPageBytes = 4096;
  static constexpr size_t kPagesPerQuestion = 128;
  static constexpr size_t kPagesPerCalmQuestion = 1024;
  static constexpr uint32_t kCalmAnswers = 1024;
  static constexpr size_t kPagesPerSample = 16;
  // So many values of `left_` end with each sample in memory. With more, a few cached values in a
  // row would be taken for a database in memory.
  static constexpr uint32_t kValuesPerSample = 2;
  static constexpr uint32_t kValuesAfterMiss = 128;

  // Number of pages that this thread has read since TakeQuestion() last returned true, in all
  // databases together. Each value counts as at least one page.
  inline static constinit thread_local size_t pages_ = 0;

  // Readers ask about this many more values, unless another one is not in memory. Every read loads
  // this counter, so it has a cache line of its own.
  alignas(64) std::atomic<uint32_t> left_{0};

  // How many values in a row were in memory, up to kCalmAnswers.
  std::atomic<uint32_t> calm_answers_{0};

  // Number of pages since the last sample, in all threads.
  mutable std::atomic<size_t> unasked_{0};
};

}  // namespace nokv
