#include "cmd/nokv/command.h"

namespace nokv::cli {

void AddClusterCommands(CLI::App& app, Action& chosen) {
  AddRegions(app, chosen);
  AddRegion(app, chosen);
  AddStore(app, chosen);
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
