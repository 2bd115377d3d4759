#include "raftstore/store/requests/read_index_batcher.h"

#include "raftstore/store/runtime/injected_fault.h"

#include <algorithm>

namespace nokv::store {
namespace {

// An answer may take this long, and a multiple of the store's usual delay. So a store that hangs
// delays only a few reads, and only by milliseconds.
constexpr uint64_t kPatienceNanos = 5'000'000;
constexpr uint64_t kPatienceDelays = 4;
constexpr uint64_t kDelayNanosMax = 100'000'000;
constexpr uint64_t kAveragedAnswers = 4;

// While there are reads, each store is asked this often, to find out which one answers fastest.
constexpr uint64_t kTrialNanos = 250'000'000;

}  // namespace

transport::Envelope ReadIndexBatcher::AnswerTo(const transport::Envelope& question) const {
  return {.message = {.hint_term = mark_,
                      .round = question.message.round,
                      .sent_tick = question.message.sent_tick},
          .signal = transport::Signal::kAnswer};
}

std::optional<uint64_t> ReadIndexBatcher::DelayOf(StoreId store, uint64_t mark) const {
  const auto link = links_.find(store);
  if (mark == 0 || link == links_.end() || link->second.mark != mark) return std::nullopt;
  return link->second.delay_nanos;
}

ReadIndexBatcher::Witness ReadIndexBatcher::Ask(StoreId store, RegionId region) {
  Link& link = links_.at(store);
  const bool joins_open = link.open != 0 && Injected(Fault::kConfirmedByEarlierQuestion);
  (joins_open ? link.asked : link.waiting).push_back(region);
  return {.store = store, .mark = link.mark, .number = joins_open ? link.open : questions_ + 1};
}

ReadIndexBatcher::Verdict ReadIndexBatcher::Judge(const Witness& witness) const {
  const Link& link = links_.at(witness.store);
  if (link.answered >= witness.number) {
    return link.answered_mark == witness.mark ? Verdict::kConfirmed : Verdict::kFailed;
  }
  return link.mark == witness.mark ? Verdict::kOpen : Verdict::kFailed;
}

void ReadIndexBatcher::TakeAnswer(StoreId from, const transport::Envelope& answer,
                                  uint64_t now_nanos) {
  const raft::Message& message = answer.message;
  const auto found = links_.find(from);
  if (found == links_.end() || message.sent_tick != process_) return;
  Link& link = found->second;
  if (link.open == 0 || message.round != link.open) return;
  link.answered = std::exchange(link.open, 0);
  link.mark = link.answered_mark = message.hint_term;
  const uint64_t delay_nanos = std::min(now_nanos - link.asked_nanos, kDelayNanosMax);
  link.delay_nanos = (link.delay_nanos * (kAveragedAnswers - 1) + delay_nanos) / kAveragedAnswers;
  MakeDue(link.asked);
}

std::vector<RegionId> ReadIndexBatcher::TakeDue(uint64_t now_nanos) {
  for (auto& [store, link] : links_) {
    const uint64_t waited_nanos = now_nanos - link.asked_nanos;
    if (link.open != 0 && waited_nanos > kPatienceNanos + kPatienceDelays * link.delay_nanos) {
      link.open = 0;
      link.mark = 0;
      link.delay_nanos = std::min(waited_nanos, kDelayNanosMax);
    }
    if (link.mark != 0) continue;
    MakeDue(link.asked);
    MakeDue(link.waiting);
  }
  return std::exchange(due_, {});
}

uint64_t ReadIndexBatcher::SendQuestions(uint64_t now_nanos, Post post) {
  const bool has_reads = std::any_of(links_.begin(), links_.end(),
                                     [](const auto& link) { return !link.second.waiting.empty(); });
  if (!has_reads) return 0;
  const uint64_t before = questions_;
  for (auto& [store, link] : links_) {
    if (link.open != 0 || link.mark == 0) continue;
    if (link.waiting.empty() && now_nanos - link.asked_nanos < kTrialNanos) continue;
    link.open = ++questions_;
    link.asked_nanos = now_nanos;
    link.asked.swap(link.waiting);
    post(store, {.message = {.round = link.open, .sent_tick = process_},
                 .signal = transport::Signal::kQuestion});
  }
  return questions_ - before;
}

void ReadIndexBatcher::MakeDue(std::vector<RegionId>& regions) {
  due_.insert(due_.end(), regions.begin(), regions.end());
  regions.clear();
}

}  // namespace nokv::store
