// Writes RDB files for SAVE, BGSAVE and SYNC. Each export reads a snapshot on a thread of its own,
// so the event loop keeps serving. command::Saves has the requests, and limits their number.
//
// Thread-safety: the event loop's thread owns it.
#pragma once

#include "engine/vfs/file_system.h"
#include "gateway/backend/backend.h"
#include "gateway/command/host.h"
#include "gateway/command/host/saves.h"

#include <atomic>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <string>
#include <thread>

namespace nokv::server {

class RdbFile;
class TlsFilter;

class Exports {
 public:
  using Log = std::function<void(const std::string& line)>;

  // `host` and `backend` must outlive this object. The threads call `wake` when Advance() has work.
  Exports(command::Host& host, backend::Backend& backend, Log log, std::function<void()> wake);
  ~Exports();

  Exports(const Exports&) = delete;
  Exports& operator=(const Exports&) = delete;

  // Sets the file of SAVE and BGSAVE, which fail without one. Call this before they are requested.
  void SetFile(vfs::FileSystem& files, const std::string& path);

  command::Saves& saves() { return saves_; }

  // Begins the save that the client has requested, if any. Its batch must be done.
  void BeginSave(uint64_t client);

  // Sends a file to a client. Closes `socket` afterwards. `unsent` has its earlier replies.
  // `tls` is null for plain text.
  void BeginSync(const command::Session& session, const command::SyncRequest& request, int socket,
                 std::string unsent, std::shared_ptr<TlsFilter> tls);

  // Ends the exports whose threads are done, and wakes the clients that wait for them. Cancels a
  // SYNC whose user has lost the permission for it.
  void Advance();

  // Ends all exports early, also later ones, and waits for their threads.
  void Stop();

 private:
  struct Export {
    std::string client = {};                              // For the log; empty for a save.
    std::unique_ptr<command::Session> verifier = {};      // Null for a save.
    std::shared_ptr<const users::UserSet> user_set = {};  // The users at the last check.
    std::thread thread = {};
    absl::Status outcome = {};  // Belongs to the thread until `is_done`.
    std::atomic<bool> has_snapshot = false;
    std::atomic<bool> is_done = false;
    std::atomic<bool> is_cancelled = false;
  };

  Export& Begin(std::string client, std::function<absl::Status(Export&)> work);
  void CheckAuth(Export& sync);
  void End(Export& ended);

  command::Host& host_;
  backend::Backend& backend_;
  const Log log_;
  const std::function<void()> wake_;
  command::Saves saves_;
  std::unique_ptr<RdbFile> file_;
  std::list<Export> running_;
  size_t running_syncs_ = 0;
  bool is_stopping_ = false;
};

}  // namespace nokv::server
