# The contracts between processes: nokv::proto has the messages, nokv::rpc also the gRPC services.
# Generated code has its own style, so it is compiled without our warnings.
set(generated ${PROJECT_BINARY_DIR}/generated)
file(MAKE_DIRECTORY ${generated}/proto)

function(nokv_generate name suffix generator plugin)
  set(outputs ${generated}/proto/${name}${suffix}.cc ${generated}/proto/${name}${suffix}.h)
  add_custom_command(
    OUTPUT ${outputs}
    COMMAND protobuf::protoc --proto_path=${PROJECT_SOURCE_DIR} --${generator}_out=${generated}
      ${plugin} proto/${name}.proto
    WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
    DEPENDS errors.proto health.proto kv.proto meta.proto pd.proto pd_group.proto raft.proto
      relay.proto txn.proto
    VERBATIM)
endfunction()

set(message_sources)
foreach(name IN ITEMS errors health kv meta pd pd_group raft relay txn)
  nokv_generate(${name} .pb cpp "")
  list(APPEND message_sources ${generated}/proto/${name}.pb.cc)
endforeach()
add_library(nokv_proto STATIC ${message_sources})
add_library(nokv::proto ALIAS nokv_proto)
set_target_properties(nokv_proto PROPERTIES UNITY_BUILD OFF)  # Generated files share names.
target_include_directories(nokv_proto SYSTEM PUBLIC $<BUILD_INTERFACE:${generated}>)
target_link_libraries(nokv_proto PUBLIC protobuf::libprotobuf Threads::Threads)
if(NOT NOKV_GRPC)
  return()
endif()

set(service_sources)
foreach(name IN ITEMS health kv pd pd_group raft relay txn)
  nokv_generate(${name} .grpc.pb grpc --plugin=protoc-gen-grpc=${GRPC_CPP_PLUGIN})
  list(APPEND service_sources ${generated}/proto/${name}.grpc.pb.cc)
endforeach()
# Checks that read the sources without compiling them, like clang-tidy, need these files.
add_custom_target(generated_sources DEPENDS ${message_sources} ${service_sources})
add_library(nokv_rpc STATIC ${service_sources})
add_library(nokv::rpc ALIAS nokv_rpc)
target_link_libraries(nokv_rpc PUBLIC nokv_proto nokv::grpc)

nokv_test(proto_test SOURCES contracts_test.cc DEPS nokv::rpc)
if(NOKV_TESTS)
  target_compile_definitions(proto_test PRIVATE
    NOKV_CONTRACTS="${CMAKE_CURRENT_SOURCE_DIR}/contracts.txt")
endif()
