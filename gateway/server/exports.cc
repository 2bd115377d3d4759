#include "gateway/server/exports.h"

#include "gateway/command/access/sessions.h"
#include "gateway/server/rdb_file.h"
#include "gateway/server/rdb_stream.h"

#include <utility>

namespace nokv::server {
namespace {

constexpr uint64_t kSyncStallMsMax = 60'000;  // As repl-timeout in Redis.

}  // namespace

Exports::Exports(command::Host& host, backend::Backend& backend, Log log,
                 std::function<void()> wake)
    : host_(host),
      backend_(backend),
      log_(std::move(log)),
      wake_(std::move(wake)),
      saves_(host.clock, host.statistics) {
  host_.saves = &saves_;
}

Exports::~Exports() {
  Stop();
  host_.saves = nullptr;
}

void Exports::SetFile(vfs::FileSystem& files, const std::string& path) {
  file_ = std::make_unique<RdbFile>(files, path);
  file_->RemoveUnfinished();
}

Exports::Export& Exports::Begin(std::string client, std::function<absl::Status(Export&)> work) {
  Export& begun = running_.emplace_back();
  begun.client = std::move(client);
  begun.is_cancelled.store(is_stopping_);
  begun.thread = std::thread([this, &begun, work = std::move(work)] {
    begun.outcome = work(begun);
    begun.is_done.store(true);
    wake_();
  });
  return begun;
}

void Exports::BeginSave(uint64_t client) {
  if (!saves_.TakeSave(client)) return;
  Begin({},
        [this, dialect = command::DialectNamed(host_.config.rdb_dialect())](
            Export& save) -> absl::Status {
          if (file_ == nullptr) return FailedPreconditionError("this server has no path for it");
          ASSIGN_OR_RETURN(const std::shared_ptr<backend::Snapshot> snapshot,
                           backend_.OpenSnapshot(save.is_cancelled));
          save.has_snapshot.store(true);
          wake_();
          return file_->Replace(*snapshot, {.dialect = dialect});
        });
}

void Exports::BeginSync(const command::Session& session, const command::SyncRequest& request,
                        int socket, std::string unsent, std::shared_ptr<TlsFilter> tls) {
  saves_.set_running_syncs(++running_syncs_);
  RdbStream stream{.socket = socket,
                   .tls = std::move(tls),
                   .unsent = std::move(unsent),
                   .content = {.has_keys = request.wants_keys,
                               .has_functions = request.wants_functions,
                               .slots = request.slots,
                               .dialect = command::DialectNamed(host_.config.rdb_dialect())},
                   .stall_ms_max = kSyncStallMsMax};
  Export& begun = Begin(fmt::format("client {} at {}", session.id, session.peer_address),
                        [this, stream = std::move(stream)](Export& sync) {
                          return SendRdb(stream, backend_, host_.clock, sync.is_cancelled);
                        });
  begun.verifier = command::CopyAuth(session);
  begun.user_set = host_.access.user_set;
  CheckAuth(begun);  // The users may have changed while its batch was open.
}

void Exports::CheckAuth(Export& sync) {
  if (!command::MayContinueSync(host_, *sync.verifier, sync.user_set.get())) {
    sync.is_cancelled.store(true);
  }
  sync.user_set = host_.access.user_set;
}

void Exports::Advance() {
  for (auto next = running_.begin(); next != running_.end();) {
    if (next->verifier != nullptr && next->user_set != host_.access.user_set) CheckAuth(*next);
    const bool is_done = next->is_done.load();  // First, so that no snapshot is missed.
    if (next->has_snapshot.exchange(false)) saves_.NoteSnapshot();
    if (is_done) End(*next);
    next = is_done ? running_.erase(next) : std::next(next);
  }
  // A client is not asleep yet if its batch is still open.
  std::erase_if(saves_.woken(), [this](uint64_t client) {
    return host_.clients.waiters.Interrupt(client, command::WaitEnd::kNone);
  });
}

void Exports::End(Export& ended) {
  ended.thread.join();
  const bool is_save = ended.client.empty();
  is_save ? saves_.NoteEnd(ended.outcome) : saves_.set_running_syncs(--running_syncs_);
  if (ended.outcome.ok()) return;
  std::string_view cause = StdView(ended.outcome.message());
  if (ended.is_cancelled.load()) {
    cause = is_stopping_ ? "the server stops" : "its user has lost the permission";
  }
  log_(fmt::format("the RDB file was not {}: {}", is_save ? "saved" : "sent to " + ended.client,
                   cause));
}

void Exports::Stop() {
  is_stopping_ = true;
  for (Export& stopped : running_) stopped.is_cancelled.store(true);
  for (Export& stopped : running_) End(stopped);
  running_.clear();
}

}  // namespace nokv::server
