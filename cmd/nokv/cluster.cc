#include "cmd/nokv/command.h"
#include "lib/net/grpc/log.h"

namespace nokv::cli {

void AddClusterCommands(CLI::App& app, Action& chosen) {
  // A command's error names the cause of a failed handshake. The daemons set sinks of their own.
  net::SendLogTo([](std::string_view) {});
  AddRegions(app, chosen);
  AddRegion(app, chosen);
  AddStore(app, chosen);
  AddClone(app, chosen);
  AddKv(app, chosen);
  AddTxn(app, chosen);
  AddMvcc(app, chosen);
  AddPd(app, chosen);
  AddPdMember(app, chosen);
  AddServe(app, chosen);
  AddStatus(app, chosen);
  AddHot(app, chosen);
}

}  // namespace nokv::cli
