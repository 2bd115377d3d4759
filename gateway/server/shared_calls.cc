#include "gateway/server/shared_calls.h"

#include "engine/base/check.h"

namespace nokv::server {

SharedCalls::SharedCalls(const ServerOptions& options)
    : socket_calls_(options.uses_io_uring ? SocketCalls::Create() : nullptr),
      rooms_(is_available() ? kConnectionsMax * kRoomBytes : 0) {}

void SharedCalls::Receive(std::span<Connection* const> connections) {
  NOKV_CHECK(connections.size() <= kConnectionsMax);
  if (!is_available()) return;
  for (Connection* const connection : connections) {
    const std::span<char> room = std::span(rooms_).subspan(calls_.size() * kRoomBytes, kRoomBytes);
    Add(*connection, connection->PlanReceive(room));
  }
  if (calls_.size() >= kCallsMin) {
    socket_calls_->Receive(calls_);
    for (size_t i = 0; i < calls_.size(); ++i) callers_[i]->FinishReceive(calls_[i]);
  }
  Clear();
}

void SharedCalls::Send(std::span<Connection* const> connections) {
  if (!is_available()) return;
  for (Connection* const connection : connections) {
    Add(*connection, connection->PlanSend());
    if (calls_.size() == kConnectionsMax) SendAdded();
  }
  SendAdded();
}

void SharedCalls::SendAdded() {
  if (calls_.size() >= kCallsMin) {
    socket_calls_->Send(calls_);
    for (size_t i = 0; i < calls_.size(); ++i) callers_[i]->FinishSend(calls_[i]);
  }
  Clear();
}

void SharedCalls::Add(Connection& connection, const std::optional<SocketCall>& call) {
  if (!call) return;
  calls_.push_back(*call);
  callers_.push_back(&connection);
}

void SharedCalls::Clear() {
  calls_.clear();
  callers_.clear();
}

}  // namespace nokv::server
