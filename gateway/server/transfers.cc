#include "gateway/server/transfers.h"

#include "engine/base/clock.h"
#include "gateway/resp/writer.h"
#include "lib/net/socket/tcp_client.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace nokv::server {
namespace {

constexpr size_t kReplyBytesMax = 64 << 10;  // A longer line is no reply to RESTORE.

// A connection to the other server. Each step has the same time limit.
class Target {
 public:
  Target(const std::atomic<bool>& is_stopping, const command::Transfer& transfer)
      : client_(SystemClock(),
                {.each = absl::Milliseconds(transfer.timeout_ms),
                 .is_cancelled = [&] { return is_stopping || transfer.is_cancelled; }}) {}

  bool Connect(const std::string& host, const std::string& service) {
    const std::optional<uint16_t> port = net::LookUpPort(service);
    return port && client_.Connect({host, *port}).ok();
  }

  bool Send(std::string_view bytes) { return client_.Send(bytes).ok(); }

  // Returns the next line without its end.
  std::optional<std::string> ReadLine() {
    while (true) {
      const size_t end = input_.find("\r\n");
      if (end != std::string::npos) {
        std::string line = input_.substr(0, end);
        input_.erase(0, end + 2);
        return line;
      }
      if (input_.size() > kReplyBytesMax) return std::nullopt;
      const std::string more = client_.Receive().value_or("");
      if (more.empty()) return std::nullopt;
      input_ += more;
    }
  }

 private:
  net::TcpClient client_;
  std::string input_;
};

std::string Request(std::initializer_list<std::string_view> words) {
  std::string request;
  resp::Writer writer(&request, resp::Protocol::kResp2);
  writer.Array(words.size());
  for (const std::string_view word : words) writer.Bulk(word);
  return request;
}

bool SendRequests(const command::Transfer& transfer, Target& target) {
  std::string login;
  if (transfer.user) {
    login = Request({"AUTH", *transfer.user, *transfer.password});
  } else if (transfer.password) {
    login = Request({"AUTH", *transfer.password});
  }
  if (!target.Send(login + Request({"SELECT", transfer.database}))) return false;
  for (const command::Transfer::Value& value : transfer.values) {
    if (value.is_gone) {
      if (!target.Send(Request({"DEL", value.key}))) return false;
      continue;
    }
    const std::string lifetime = std::to_string(value.lifetime_ms);
    const std::string restore =
        transfer.replaces ? Request({"RESTORE", value.key, lifetime, value.dump, "REPLACE"})
                          : Request({"RESTORE", value.key, lifetime, value.dump});
    if (!target.Send(restore)) return false;
  }
  return true;
}

// Returns the error reply, which is empty if everything is stored.
std::string Run(command::Transfer& transfer, Target& target) {
  if (!target.Connect(transfer.host, transfer.port)) {
    return "IOERR error or timeout connecting to the client";
  }
  if (!SendRequests(transfer, target)) return "IOERR error or timeout writing to target instance";
  std::string error;
  // Reads a reply. Returns false if there is none.
  const auto take = [&](bool* is_ok) {
    const std::optional<std::string> line = target.ReadLine();
    if (!line) return false;
    *is_ok = line->starts_with('+') || line->starts_with(':');
    if (!*is_ok && error.empty()) {
      error =
          "ERR Target instance returned error: " + line->substr(std::min<size_t>(1, line->size()));
    }
    return true;
  };
  const std::string no_reply = "IOERR error or timeout reading to target instance";
  bool is_selected = false;
  bool is_logged_in = true;
  if (transfer.password && !take(&is_logged_in)) return no_reply;
  if (!take(&is_selected)) return no_reply;
  for (command::Transfer::Value& value : transfer.values) {
    bool is_done = false;
    if (!take(&is_done)) return no_reply;
    value.is_done = is_done && is_selected && is_logged_in;
  }
  return error;
}

}  // namespace

void Transfers::Stop() {
  is_stopping_.store(true, std::memory_order_relaxed);
  for (auto& [number, running] : running_) {
    if (running.thread.joinable()) running.thread.join();
  }
  running_.clear();
}

void Transfers::Start(uint64_t client, std::shared_ptr<command::Transfer> transfer) {
  const uint64_t number = next_number_++;
  const bool is_refused = running_.size() >= kRunningMax;
  Running& running = running_[number];
  running.client = client;
  running.transfer = std::move(transfer);
  if (is_refused) {
    running.transfer->error = fmt::format(
        "ERR NoKV: {} other MIGRATE commands are running; try again later", kRunningMax);
    return Finish(number);
  }
  running.thread = std::thread([this, number, transfer = running.transfer.get()] {
    Target target(is_stopping_, *transfer);
    transfer->error = Run(*transfer, target);
    Finish(number);
  });
}

void Transfers::Finish(uint64_t number) {
  {
    MutexLock lock(mutex_);
    done_.push_back(number);
  }
  on_done_();
}

std::vector<std::pair<uint64_t, std::shared_ptr<command::Transfer>>> Transfers::TakeDone() {
  std::vector<uint64_t> numbers;
  {
    MutexLock lock(mutex_);
    numbers.swap(done_);
  }
  std::vector<std::pair<uint64_t, std::shared_ptr<command::Transfer>>> ended;
  for (const uint64_t number : numbers) {
    const auto found = running_.find(number);
    if (found->second.thread.joinable()) found->second.thread.join();
    ended.emplace_back(found->second.client, std::move(found->second.transfer));
    running_.erase(found);
  }
  return ended;
}

}  // namespace nokv::server
