#include "cmd/nokv/command.h"
#include "lib/net/grpc/log.h"

namespace nokv::cli {

void AddClusterCommands(CLI::App& app, Action& chosen) {
  // A command's error names the cause of a failed handshake. The daemons set sinks of their own.
  net::SendLogTo([](std::string_view) {});
  AddGroup(app, chosen, "Keys of a cluster", {AddKv, AddTxn, AddWatch, AddMvcc});
  AddGroup(app, chosen, "Cluster administration",
           {AddInit, AddStatus, AddHot, AddRegion, AddStore, AddPdMember});
  AddGroup(app, chosen, "Directory of a stopped store or PD", {AddRegions, AddClone});
  AddGroup(app, chosen, kDaemonGroup, {AddPd, AddServe});
}

}  // namespace nokv::cli
