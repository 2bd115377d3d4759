# The checks of `nokv doctor`. Its command line, doctor.cc, is a part of the program.
nokv_library(doctor
  SOURCES examination.cc judge_cluster.cc judge_disk.cc judge_machine.cc judge_tls.cc port_probe.cc
    observe_disk.cc observe_machine.cc plan.cc report.cc ../../nokv-redis/descriptors.cc
  DEPS nokv::base nokv::config nokv::daemon nokv::tls
  PRIVATE_DEPS nokv::text nokv::vfs absl::strings absl::time nlohmann_json::nlohmann_json)
if(TARGET nokv::serve AND TARGET nokv::placement AND TARGET nokv::client_grpc)
  target_sources(nokv_doctor PRIVATE cluster_plan.cc observe_cluster.cc)
  target_link_libraries(nokv_doctor PRIVATE nokv::net nokv::placement nokv::rpc nokv::serve)
else()
  target_sources(nokv_doctor PRIVATE no_cluster.cc)
endif()

nokv_test(nokv_doctor_test SOURCES judge_test.cc DEPS nokv::doctor)
