#include "lib/net/grpc/health.h"

#include "lib/net/grpc/channel.h"
#include "lib/net/grpc/request_reader.h"
#include "lib/net/grpc/streamed_service.h"
#include "proto/health.pb.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

namespace nokv::net {

namespace pb = grpc::health::v1;

struct Health::Core {
  pb::HealthCheckResponse::ServingStatus StatusLocked(const std::string& asked) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex) {
    if (!asked.empty() && std::find(services.begin(), services.end(), asked) == services.end()) {
      return pb::HealthCheckResponse::SERVICE_UNKNOWN;
    }
    return is_serving && !is_closed ? pb::HealthCheckResponse::SERVING
                                    : pb::HealthCheckResponse::NOT_SERVING;
  }

  const std::vector<std::string> services;
  const MemoryLimits limits;
  StreamedService service{pb::HealthCheckRequest::descriptor()->file(), "Health"};
  std::optional<RequestQueue> requests = {};  // Anybody may call, with a request of any size.
  std::shared_ptr<CompletionLoop> loop = {};
  grpc::ServerCompletionQueue* queue = nullptr;

  Mutex mutex = {};  // Also guards the state of the watchers.
  bool is_serving ABSL_GUARDED_BY(mutex) = true;
  bool is_closed ABSL_GUARDED_BY(mutex) = false;
  uint64_t last_watcher ABSL_GUARDED_BY(mutex) = 0;
  std::map<uint64_t, Watcher*> watchers ABSL_GUARDED_BY(mutex) = {};
};

// Waits for a call, then answers it at once.
class Health::Call final : public std::enable_shared_from_this<Call> {
 public:
  explicit Call(std::shared_ptr<Core> core) : core_(std::move(core)), writer_(&context_) {}

  static void AcceptNext(const std::shared_ptr<Core>& core) {
    const auto call = std::make_shared<Call>(core);
    void* const tag = call->accept_.Begin(core->loop, call);
    if (tag == nullptr) return;
    call->context_.AsyncNotifyWhenDone(call->done_.tag());
    core->service.Accept("grpc.health.v1.Health/Check", &call->context_, &call->writer_,
                         core->queue, tag);
  }

 private:
  void OnAccepted(bool ok) {
    if (!ok) return;  // The server is shutting down.
    done_.Expect(core_->loop, shared_from_this());
    AcceptNext(core_);
    reader_.Read(
        shared_from_this(), core_->loop, &*core_->requests,
        [this](const absl::Status& read) { OnRead(read.ok() ? reader_.Parse(&request_) : read); });
  }

  void OnRead(const absl::Status& status) {
    reader_.Release();
    void* const tag = finish_.Begin(core_->loop, shared_from_this());
    if (tag == nullptr) return;
    if (!status.ok()) return writer_.FinishWithError(ToGrpc(status), tag);
    pb::HealthCheckResponse response;
    {
      MutexLock lock(core_->mutex);
      response.set_status(core_->StatusLocked(request_.service()));
    }
    if (response.status() == pb::HealthCheckResponse::SERVICE_UNKNOWN) {
      return writer_.FinishWithError({grpc::StatusCode::NOT_FOUND, "no such service here"}, tag);
    }
    writer_.Finish(response, grpc::Status::OK, tag);
  }

  void OnFinished(bool) {}

  const std::shared_ptr<Core> core_;
  grpc::ServerContext context_;
  grpc::ServerAsyncReader<pb::HealthCheckResponse, grpc::ByteBuffer> writer_;
  RequestReader reader_{context_, writer_};
  pb::HealthCheckRequest request_;

  Step<Call> accept_{&Call::OnAccepted};
  Step<Call> finish_{&Call::OnFinished};
  Step<Call> done_{&Call::OnFinished};
};

// One call of Watch. It has no queue: a slow client gets only the latest status.
class Health::Watcher final : public std::enable_shared_from_this<Watcher> {
 public:
  explicit Watcher(std::shared_ptr<Core> core) : core_(std::move(core)), writer_(&context_) {}

  static void AcceptNext(const std::shared_ptr<Core>& core) {
    const auto call = std::make_shared<Watcher>(core);
    void* const tag = call->accept_.Begin(core->loop, call);
    if (tag == nullptr) return;
    call->context_.AsyncNotifyWhenDone(call->done_.tag());
    core->service.Accept("grpc.health.v1.Health/Watch", &call->context_, &call->writer_,
                         core->queue, tag);
  }

  void SendNewsLocked(const Core& core) ABSL_EXCLUSIVE_LOCKS_REQUIRED(core.mutex) {
    const auto status = core.StatusLocked(request_.service());
    if (is_writing_ || is_over_ || (sent_ == status && !core.is_closed)) return;
    void* const tag = write_.Begin(core.loop, shared_from_this());
    if (tag == nullptr) return;
    is_writing_ = true;
    is_over_ = core.is_closed;
    pb::HealthCheckResponse response;
    response.set_status(status);
    const bool is_news = std::exchange(sent_, status) != status;
    if (!is_over_) return writer_.Write(response, tag);
    const grpc::Status end(grpc::StatusCode::UNAVAILABLE, "the server is shutting down");
    is_news ? writer_.WriteAndFinish(response, {}, end, tag) : writer_.Finish(end, tag);
  }

 private:
  static constexpr size_t kServiceBytesMax = 256;

  void OnAccepted(bool ok) {
    if (!ok) return;  // The server is shutting down.
    done_.Expect(core_->loop, shared_from_this());
    AcceptNext(core_);
    reader_.Read(
        shared_from_this(), core_->loop, &*core_->requests,
        [this](const absl::Status& read) { OnRead(read.ok() ? reader_.Parse(&request_) : read); });
  }

  void OnRead(const absl::Status& status) {
    reader_.Release();
    if (!status.ok()) return context_.TryCancel();
    // A request may have megabytes, and the call may last for days.
    pb::HealthCheckRequest kept;
    kept.set_service(request_.service().substr(0, kServiceBytesMax));
    request_.Swap(&kept);
    Core& core = *core_;
    MutexLock lock(core.mutex);
    if (is_over_) return;
    if (core.watchers.size() >= kWatchesMax) {
      core.watchers.begin()->second->context_.TryCancel();
      core.watchers.erase(core.watchers.begin());
    }
    // After Close() the loop may be closed too, and then OnDone() never runs.
    if (!core.is_closed) core.watchers[id_ = ++core.last_watcher] = this;
    SendNewsLocked(core);
  }

  void OnWritten(bool ok) {
    Core& core = *core_;
    MutexLock lock(core.mutex);
    is_writing_ = false;
    is_over_ |= !ok;
    SendNewsLocked(core);
  }

  void OnDone(bool) {
    MutexLock lock(core_->mutex);
    is_over_ = true;
    core_->watchers.erase(id_);
  }

  const std::shared_ptr<Core> core_;
  grpc::ServerContext context_;
  grpc::ServerAsyncReaderWriter<pb::HealthCheckResponse, grpc::ByteBuffer> writer_;
  RequestReader reader_{context_, writer_};
  pb::HealthCheckRequest request_;
  uint64_t id_ = 0;
  std::optional<pb::HealthCheckResponse::ServingStatus> sent_;
  bool is_writing_ = false;
  bool is_over_ = false;

  Step<Watcher> accept_{&Watcher::OnAccepted};
  Step<Watcher> write_{&Watcher::OnWritten};
  Step<Watcher> done_{&Watcher::OnDone};
};

Health::Health(std::vector<std::string> services, const MemoryLimits& requests)
    : core_(new Core{.services = std::move(services), .limits = requests}) {}

Health::~Health() = default;

grpc::Service& Health::service() { return core_->service; }

void Health::Start(std::shared_ptr<CompletionLoop> loop, grpc::ServerCompletionQueue* queue) {
  core_->loop = std::move(loop);
  core_->queue = queue;
  core_->requests.emplace(core_->limits, SystemClock(), core_->loop);
  Call::AcceptNext(core_);
  Watcher::AcceptNext(core_);
}

void Health::Set(bool is_serving) {
  Core& core = *core_;
  MutexLock lock(core.mutex);
  if (core.is_serving == is_serving) return;
  core.is_serving = is_serving;
  for (const auto& [id, watcher] : core.watchers) watcher->SendNewsLocked(core);
}

void Health::Close() {
  Core& core = *core_;
  MutexLock lock(core.mutex);
  core.is_closed = true;
  for (const auto& [id, watcher] : core.watchers) watcher->SendNewsLocked(core);
}

}  // namespace nokv::net
