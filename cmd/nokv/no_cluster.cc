#include "cmd/nokv/command.h"
#include "cmd/nokv/hot.h"

namespace nokv::cli {

void AddClusterCommands(CLI::App& app, Action& chosen) {
  AddGroup(app, chosen, "Running gateway", {AddHotWithoutCluster});
}

}  // namespace nokv::cli
