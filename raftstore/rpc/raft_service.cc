#include "raftstore/rpc/raft_service.h"

#include "engine/base/mutex.h"
#include "lib/net/grpc/admission.h"
#include "proto/raft.grpc.pb.h"
#include "raftstore/rpc/frame_buffer.h"

#include <utility>

namespace nokv::rpc {

using transport::Connection;
using transport::ConnectionEvents;

namespace {

using Service = raft::v1::RaftTransport::WithRawMethod_Stream<raft::v1::RaftTransport::Service>;

// A frame with one or two small messages. After a larger one the next may be waiting already, and
// should be read for the same round.
constexpr size_t kLoneFrameBytesMax = 160;

// Nodes have no passwords, so only callers that will be refused wait for a hash.
constexpr size_t kRaftAuthSlotsMax = 8;

}  // namespace

struct RaftService::Core {
  Service service;
  net::Authorizer authorizer;
  net::AuthSlots auth_slots = net::AuthSlots(kRaftAuthSlotsMax);
  std::shared_ptr<transport::Acceptor> acceptor;
  std::shared_ptr<net::CompletionLoop> loop;
  grpc::ServerCompletionQueue* queue = nullptr;
};

// Waits for another store to open a stream, and then serves this stream. Events run as steps of the
// loop. Send() and Close() may be called on any thread. gRPC allows Finish() only while no write is
// in progress.
class RaftService::Stream final : public Connection, public std::enable_shared_from_this<Stream> {
 public:
  explicit Stream(std::shared_ptr<Core> core) : core_(std::move(core)), stream_(&context_) {}

  static void AcceptNext(const std::shared_ptr<Core>& core) {
    const auto stream = std::make_shared<Stream>(core);
    void* const tag = stream->accept_.Begin(core->loop, stream);
    if (tag == nullptr) return;
    core->service.RequestStream(&stream->context_, &stream->stream_, core->queue, core->queue, tag);
  }

  void Send(transport::Frame frame) override {
    {
      MutexLock lock(mutex_);
      if (is_closed_) return;
      is_writing_ = true;
    }
    void* const tag = write_.Begin(core_->loop, shared_from_this());
    if (tag != nullptr) stream_.Write(Wrap(frame), tag);
  }

  void Close() override {
    {
      MutexLock lock(mutex_);
      if (std::exchange(is_closed_, true)) return;
      if (is_writing_) return context_.TryCancel();  // The write fails, then OnWritten() finishes.
    }
    Finish();
  }

 private:
  void OnAccepted(bool ok) {
    if (!ok) return;  // The server is shutting down.
    AcceptNext(core_);
    net::AdmitCall(*core_, core_->loop, context_, "nokv.raft.v1.RaftTransport/Stream",
                   [self = shared_from_this()](auto pass) { self->OnAdmitted(std::move(pass)); });
  }

  void OnAdmitted(absl::StatusOr<net::Pass> pass) {
    if (!pass.ok()) return Finish(pass.status());
    pass_ = *std::move(pass);
    events_ = core_->acceptor->Accept(shared_from_this());
    Read();
    if (events_ != nullptr && !is_closed()) events_->OnWritable();
  }

  void OnWritten(bool ok) {
    bool is_over = false;
    {
      MutexLock lock(mutex_);
      is_writing_ = false;
      is_over = is_closed_;
    }
    if (is_over) return Finish();
    if (ok && events_ != nullptr) events_->OnWritable();  // If a write fails, the read fails too.
  }

  void OnRead(bool ok) {
    if (is_closed()) return Forget();
    if (!ok) return End(UnavailableError("ended by the other store"));
    if (const absl::Status refusal = pass_.Renew(); !refusal.ok()) return End(refusal);
    const absl::StatusOr<Unwrapped> frame = Unwrap(received_);
    if (!frame.ok()) return End(frame.status());
    events_->OnReceived(frame->pieces);
    if (is_catching_up_ || received_.Length() > kLoneFrameBytesMax) return Read();
    // The next read makes gRPC send a packet for flow control. Let the store's reply go first.
    void* const tag = resume_.Begin(core_->loop, shared_from_this());
    tag == nullptr ? Forget() : core_->loop->CompleteSoon(tag);
  }

  // Frames that have waited are read at once. With only one for each round, a busy store would fall
  // further and further behind a quick one.
  void OnResumed(bool) {
    Read();
    void* const tag = catch_up_.Begin(core_->loop, shared_from_this());
    is_catching_up_ = tag != nullptr;
    if (is_catching_up_) core_->loop->CompleteSoon(tag);
  }

  void OnCaughtUp(bool) { is_catching_up_ = false; }

  void OnFinished(bool) { Forget(); }

  // Ends the stream after an error, or after the other store has ended it.
  void End(const absl::Status& why) {
    const std::shared_ptr<ConnectionEvents> events = std::exchange(events_, nullptr);
    Close();
    events->OnClosed(why);
  }

  // Breaks a reference cycle: `events_` holds a reference to this object.
  void Forget() { events_ = nullptr; }

  void Read() {
    void* const tag = read_.Begin(core_->loop, shared_from_this());
    if (tag == nullptr) return Forget();
    stream_.Read(&received_, tag);
  }

  void Finish(const absl::Status& status = absl::OkStatus()) {
    void* const tag = finish_.Begin(core_->loop, shared_from_this());
    if (tag != nullptr) stream_.Finish(net::ToGrpc(status), tag);
  }

  bool is_closed() {
    MutexLock lock(mutex_);
    return is_closed_;
  }

  const std::shared_ptr<Core> core_;
  grpc::ServerContext context_;
  grpc::ServerAsyncReaderWriter<grpc::ByteBuffer, grpc::ByteBuffer> stream_;

  Mutex mutex_;
  bool is_closed_ ABSL_GUARDED_BY(mutex_) = false;
  bool is_writing_ ABSL_GUARDED_BY(mutex_) = false;

  // Used on the loop's thread only.
  net::Pass pass_;
  std::shared_ptr<ConnectionEvents> events_;
  grpc::ByteBuffer received_;
  bool is_catching_up_ = false;  // True from a late read until the poller runs its next tasks.

  net::Step<Stream> accept_{&Stream::OnAccepted};
  net::Step<Stream> write_{&Stream::OnWritten};
  net::Step<Stream> read_{&Stream::OnRead};
  net::Step<Stream> resume_{&Stream::OnResumed};
  net::Step<Stream> catch_up_{&Stream::OnCaughtUp};
  net::Step<Stream> finish_{&Stream::OnFinished};
};

RaftService::RaftService(std::shared_ptr<transport::Acceptor> acceptor, net::Authorizer authorizer)
    : core_(std::make_shared<Core>()) {
  core_->acceptor = std::move(acceptor);
  core_->authorizer = authorizer;
}

RaftService::~RaftService() = default;

grpc::Service& RaftService::service() { return core_->service; }

void RaftService::Start(std::shared_ptr<net::CompletionLoop> loop,
                        grpc::ServerCompletionQueue* queue) {
  core_->loop = std::move(loop);
  core_->queue = queue;
  Stream::AcceptNext(core_);
}

}  // namespace nokv::rpc
