# The parts of a first screen. A gateway needs them also in a build without protobuf.
nokv_library(answer
  SOURCES indicator.cc scrub.cc
  DEPS nlohmann_json::nlohmann_json
  PRIVATE_DEPS nokv::base nokv::text)
nokv_test(answer_test SOURCES indicator_test.cc scrub_test.cc DEPS nokv::answer)

if(NOT NOKV_CLUSTER)
  return()
endif()

# Judges the status of a cluster, for `nokv status` and for the page.
nokv_library(answers
  SOURCES summary.cc faults.cc findings.cc member_health.cc names.cc security.cc watches.cc
  DEPS nokv::answer nokv::base nokv::proto
  PRIVATE_DEPS nokv::text)
nokv_test(answers_test SOURCES summary_test.cc security_test.cc watches_test.cc DEPS nokv::answers)
