#include "gateway/clients/outbox.h"

#include <algorithm>

namespace nokv::command {

void Outbox::Add(Topic kind, std::string_view channel, std::string_view payload) {
  Add({.kind = kind, .channel = std::string(channel), .payload = std::string(payload)});
}

void Outbox::AddKeyUse(Topic kind, std::string_view key, uint64_t client, uint64_t expires_in_ms) {
  Add({.kind = kind,
       .channel = std::string(key),
       .payload = {},
       .client = client,
       .expires_in_ms = expires_in_ms});
}

void Outbox::Add(Message message) {
  bytes_ += BytesOf(message);
  messages_.push_back({.run = run_, .batch = batch_, .message = std::move(message)});
}

void Outbox::Drop(uint64_t run) {
  if (messages_.empty() || run == 0) return;
  std::erase_if(messages_, [&](const Sent& sent) {
    if (sent.run != run) return false;
    bytes_ -= BytesOf(sent.message);
    return true;
  });
}

bool Outbox::HasNews(uint64_t batch) const {
  return std::ranges::any_of(messages_, [batch](const Sent& sent) { return sent.batch == batch; });
}

std::vector<Message> Outbox::Take(uint64_t batch) {
  std::vector<Message> messages = std::exchange(first_, {});
  if (!std::ranges::is_sorted(messages_, {}, &Sent::run)) {
    std::ranges::stable_sort(messages_, {}, &Sent::run);
  }
  for (Sent& sent : std::exchange(messages_, {})) {
    if (sent.batch != batch) {
      messages_.push_back(std::move(sent));
      continue;
    }
    bytes_ -= BytesOf(sent.message);
    messages.push_back(std::move(sent.message));
  }
  return messages;
}

}  // namespace nokv::command
