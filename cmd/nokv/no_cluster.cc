#include "cmd/nokv/command.h"
#include "cmd/nokv/hot.h"

namespace nokv::cli {

void AddClusterCommands(CLI::App& app, Action& chosen) { AddHotWithoutCluster(app, chosen); }

}  // namespace nokv::cli
