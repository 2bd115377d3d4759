#include "raftstore/rpc/raft_network.h"

#include "lib/net/grpc/dialer.h"
#include "raftstore/rpc/frame_buffer.h"

#include <atomic>
#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>
#include <grpcpp/completion_queue.h>
#include <grpcpp/generic/generic_stub.h>
#include <utility>

namespace nokv::rpc {
namespace {

using transport::Connection;
using transport::ConnectionEvents;

constexpr const char* kMethod = "/nokv.raft.v1.RaftTransport/Stream";

}  // namespace

// Events run as steps of the loop. Send() and Close() may be called on any thread.
class RaftNetwork::Stream final : public Connection, public std::enable_shared_from_this<Stream> {
 public:
  Stream(RaftNetwork& network, const std::string& address, std::shared_ptr<ConnectionEvents> events)
      : loop_(network.loop_),
        refusals_(network.refusals_),
        address_(address),
        dialer_(address, network.options_, loop_),
        events_(std::move(events)) {}

  // The transport closes a stream that takes too long to connect.
  void Start() {
    dialer_.Dial(
        absl::InfiniteDuration(),
        [self = shared_from_this()](const net::Connected& channel) { self->OnDialed(channel); });
  }

  void Send(transport::Frame frame) override {
    void* const tag = write_.Begin(loop_, shared_from_this());
    if (tag != nullptr) call_->Write(Wrap(frame), tag);
  }

  void Close() override {
    is_closed_ = true;
    dialer_.Close();
    context_.TryCancel();
  }

 private:
  void OnDialed(const net::Connected& channel) {
    if (!channel.ok()) {
      status_ = net::ToGrpc(channel.status());
      return OnFinished(false);
    }
    void* const tag = start_.Begin(loop_, shared_from_this());
    if (tag == nullptr) return;
    call_ = grpc::GenericStub(*channel).PrepareCall(&context_, kMethod, loop_->queue());
    call_->StartCall(tag);
  }

  void OnStarted(bool ok) {
    if (!ok) return Finish();
    Read();
    if (!is_closed_) events_->OnWritable();
  }

  void OnWritten(bool ok) {  // After a failed write, the read fails too.
    if (ok && !is_closed_ && events_ != nullptr) events_->OnWritable();
  }

  void OnRead(bool ok) {
    if (!ok) return Finish();
    const absl::StatusOr<Unwrapped> frame = Unwrap(received_);
    if (!frame.ok()) {
      damage_ = frame.status();
      context_.TryCancel();
      return Finish();
    }
    if (!is_closed_) events_->OnReceived(frame->pieces);
    Read();
  }

  void OnFinished(bool) {
    const std::shared_ptr<ConnectionEvents> events = std::exchange(events_, nullptr);
    if (is_closed_) return;
    if (!damage_.ok()) return events->OnClosed(damage_);
    const absl::Status why = status_.ok() ? absl::UnavailableError("ended by the other store")
                                          : refusals_.Explain(address_, net::FromGrpc(status_));
    events->OnClosed(UnavailableError("{}: {}", address_, StdView(why.message())));
  }

  void Read() {
    void* const tag = read_.Begin(loop_, shared_from_this());
    if (tag != nullptr) call_->Read(&received_, tag);
  }

  void Finish() {
    void* const tag = finish_.Begin(loop_, shared_from_this());
    if (tag != nullptr) call_->Finish(&status_, tag);
  }

  const std::shared_ptr<net::CompletionLoop> loop_;
  net::Refusals& refusals_;  // Only steps use it, and they end before the network.
  const std::string address_;
  net::Dialer dialer_;
  grpc::ClientContext context_;
  std::unique_ptr<grpc::GenericClientAsyncReaderWriter> call_;
  std::atomic<bool> is_closed_ = false;

  // Used on the loop's thread only.
  std::shared_ptr<ConnectionEvents> events_;
  grpc::ByteBuffer received_;
  absl::Status damage_;
  grpc::Status status_;

  net::Step<Stream> start_{&Stream::OnStarted};
  net::Step<Stream> write_{&Stream::OnWritten};
  net::Step<Stream> read_{&Stream::OnRead};
  net::Step<Stream> finish_{&Stream::OnFinished};
};

RaftNetwork::RaftNetwork(std::shared_ptr<net::Poller> poller, const net::Credentials& credentials)
    : options_{.message_bytes_max = transport::kFrameBytesMax + kFrameWrapBytesMax,
               .credentials = credentials},
      refusals_(credentials),
      loop_(std::make_shared<net::CompletionLoop>(std::move(poller))) {}

RaftNetwork::~RaftNetwork() {
  loop_->Close();
  {
    MutexLock lock(mutex_);
    for (const auto& weak : streams_) {
      if (const auto stream = weak.lock()) stream->Close();
    }
  }
  loop_->Stop();
}

std::shared_ptr<Connection> RaftNetwork::Open(const std::string& address, transport::Lane,
                                              std::shared_ptr<ConnectionEvents> events) {
  auto stream = std::make_shared<Stream>(*this, address, std::move(events));
  {
    MutexLock lock(mutex_);
    std::erase_if(streams_, [](const auto& weak) { return weak.expired(); });
    streams_.push_back(stream);
  }
  stream->Start();
  return stream;
}

}  // namespace nokv::rpc
