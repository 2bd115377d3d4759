#include "ops/backup/online_copy/checkpoint_server.h"

#include "engine/vfs/file_system.h"
#include "engine/vfs/scratch_directory.h"
#include "gateway/backend/embedded_user_store.h"
#include "ops/backup/online_copy/checkpoint_client.h"
#include "ops/backup/online_copy/checkpoint_socket.h"
#include "tests/support/require_ok.h"

#include <catch2/catch.hpp>

#include <memory>
#include <optional>
#include <poll.h>
#include <string>
#include <sys/stat.h>
#include <vector>

namespace nokv::online_copy {
namespace {

absl::Status WaitOn() { return absl::OkStatus(); }

Options SmallDatabase(const std::string& directory) {
  Options options;
  options.directory = directory;
  options.memory_bytes = 4 << 20;
  options.segment_bytes_max = 64 << 10;
  options.reserve_bytes = 0;
  return options;
}

struct ServedDatabase {
  explicit ServedDatabase(const std::string& name = "db")
      : directory(scratch.Path(name)), db(DB::Open(SmallDatabase(directory)).value()) {}

  void Start() {
    server.reset();
    server.emplace(
        *db, directory, clock, [this](const std::string& text) { warnings += text; },
        GatewayUsers{.store = store.get()});
  }

  absl::StatusOr<HeldCheckpoint> Request() const {
    ASSIGN_OR_RETURN(vfs::FileDescriptor socket, ConnectTo(directory));
    return HeldCheckpoint::Request(std::move(socket), directory, WaitOn);
  }

  std::string PathOf(std::string_view name) const { return vfs::JoinPath(directory, name); }

  vfs::FileSystem& files = vfs::PosixFileSystem();
  vfs::ScratchDirectory scratch;
  const std::string directory;
  const std::unique_ptr<DB> db;
  users::Directory published;
  const std::unique_ptr<users::UserStore> store =
      backend::OpenEmbeddedUserStore(*db, published).value();
  ManualClock clock;
  std::string warnings;
  std::optional<CheckpointServer> server;
};

TEST_CASE("a checkpoint has the earlier writes, and lasts as long as its connection") {
  ServedDatabase served(GENERATE(std::string("db"), std::string(200, 'd')));
  served.Start();
  REQUIRE_OK(served.db->Set("key", "before"));
  std::string path;
  {
    const HeldCheckpoint held = served.Request().value();
    REQUIRE_OK(served.db->Set("key", "after"));
    path = held.path();
    Options options = SmallDatabase(path);
    options.read_only = true;
    CHECK(DB::Open(options).value()->Get("key").value() == "before");
    CHECK_FALSE(held.is_lost());
  }
  const HeldCheckpoint next = served.Request().value();
  CHECK_FALSE(served.files.Exists(path));

  struct stat socket {};

  REQUIRE(::stat(served.PathOf(kSocketName).c_str(), &socket) == 0);
  CHECK((socket.st_mode & 0777) == 0600);
  served.server.reset();
  CHECK(next.is_lost());
  CHECK_FALSE(served.files.Exists(served.PathOf(kCheckpointsName)));
  CHECK_FALSE(served.files.Exists(served.PathOf(kSocketName)));
  CHECK(served.warnings.empty());
}

TEST_CASE("users that need many lines pass through the socket in both directions") {
  ServedDatabase served;
  served.Start();
  const auto remote = NewGatewayUserStore(ConnectTo(served.directory).value());
  CHECK(remote->Read().value()->accounts().empty());
  users::Change change{.is_checking = true};
  for (int i = 0; i < 2000; ++i) {
    change.users.push_back({.name = fmt::format("user{}", i), .is_administrator = i == 0});
  }
  REQUIRE_OK(remote->Write(change, 0));
  CHECK(absl::IsAborted(remote->Write({.removed_names = {"user1"}}, 0)));
  CHECK(absl::IsFailedPrecondition(remote->Write({.removed_names = {"user0"}}, 1)));
  REQUIRE_OK(remote->Write({.removed_names = {"user1"}}, 1));
  CHECK(served.published.Current()->accounts().size() == 1999);
  const std::shared_ptr<const users::UserSet> read = remote->Read().value();
  CHECK(read->version() == 2);
  CHECK(read->is_checking());
  CHECK(read->accounts().size() == 1999);
}

TEST_CASE("malformed requests for users get an error, and change nothing") {
  ServedDatabase served;
  served.Start();
  const vfs::FileDescriptor socket = ConnectTo(served.directory).value();
  for (const char* const request : {"users-put 0", "users-put zz", "users-change x", "users!"}) {
    CHECK_FALSE(Ask(socket, request, WaitOn).ok());
  }
  CHECK(Ask(socket, "users-get", WaitOn).value().empty());
  REQUIRE_OK(Ask(socket, "users-put 016100", WaitOn).status());
  CHECK(absl::IsDataLoss(Ask(socket, "users-change 0", WaitOn).status()));
  CHECK(served.published.Current()->version() == 0);
}

TEST_CASE("the number of checkpoints is bounded") {
  ServedDatabase served;
  served.Start();
  std::vector<HeldCheckpoint> held;
  while (held.size() < CheckpointServer::kConnectionsMax) held.push_back(served.Request().value());

  const absl::Status refused = served.Request().status();

  CHECK(absl::IsUnavailable(refused));
  CHECK_THAT(std::string(refused.message()), Catch::Contains("running already"));
  held.pop_back();
  CHECK(served.Request().ok());
}

TEST_CASE("the socket and the checkpoints of a killed gateway are harmless") {
  ServedDatabase served;
  REQUIRE_OK(ListenIn(served.directory).status());
  REQUIRE_OK(served.db->Checkpoint(served.PathOf(kCheckpointsName) + "/12"));
  REQUIRE_OK(served.db->Checkpoint(served.PathOf(kCheckpointsName) + "/34"));
  CHECK(absl::IsNotFound(served.Request().status()));

  served.Start();

  CHECK_FALSE(served.files.Exists(served.PathOf(kCheckpointsName)));
  CHECK(served.Request().ok());
}

TEST_CASE("a gateway that can't listen only warns") {
  ServedDatabase served;
  REQUIRE_OK(served.files.CreateDirectory(served.PathOf(kSocketName)));

  served.Start();

  CHECK_THAT(served.warnings, Catch::Contains("only while this gateway is stopped"));
  CHECK(absl::IsNotFound(served.Request().status()));
}

TEST_CASE("only a complete backup sets the time of the last one, which outlasts a restart") {
  ServedDatabase served;
  served.Start();
  HeldCheckpoint held = served.Request().value();
  CHECK(served.server->last_backup_ms() == 0);

  REQUIRE_OK(held.NoteBackup(WaitOn));

  CHECK(served.server->last_backup_ms() == served.clock.WallMillis());
  served.Start();
  CHECK(served.server->last_backup_ms() == served.clock.WallMillis());
  CHECK(absl::IsUnavailable(held.NoteBackup(WaitOn)));
}

TEST_CASE("other requests are refused, and endless ones end their connection") {
  ServedDatabase served;
  served.Start();
  const vfs::FileDescriptor socket = ConnectTo(served.directory).value();
  const auto ask = [&](const std::string& request) {
    SendLine(socket, request);
    std::string input;
    for (pollfd watched{socket.get(), POLLIN, 0}; !input.ends_with('\n');) {
      ::poll(&watched, 1, -1);
      if (!Receive(socket, &input)) return absl::CancelledError("closed");
    }
    return DecodeReply(input).status();
  };

  CHECK(absl::IsUnimplemented(ask("checkpoint " + served.scratch.Path("elsewhere"))));
  CHECK(absl::IsUnimplemented(ask(std::string(kBackedUpRequest))));
  CHECK(ask(std::string(kCheckpointRequest)).ok());
  CHECK(absl::IsUnimplemented(ask(std::string(kCheckpointRequest))));
  CHECK(absl::IsCancelled(ask(std::string(2 * kLineBytesMax, 'x'))));
  CHECK(served.files.List(served.scratch.path()).value().size() == 1);
}

}  // namespace
}  // namespace nokv::online_copy
