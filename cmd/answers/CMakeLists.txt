# The parts of a first screen. A gateway needs them also in a build without protobuf.
nokv_library(answer
  SOURCES answer.cc
  DEPS nlohmann_json::nlohmann_json
  PRIVATE_DEPS nokv::base nokv::text)
