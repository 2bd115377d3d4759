#include "lib/net/grpc/streamed_service.h"

#include "engine/base/check.h"
#include "proto/health.pb.h"  // Any generated header defines the descriptors.

namespace nokv::net {

StreamedService::StreamedService(const google::protobuf::FileDescriptor* file,
                                 const std::string& name) {
  const google::protobuf::ServiceDescriptor* const service = file->FindServiceByName(name);
  NOKV_CHECK(service != nullptr);
  for (int index = 0; index < service->method_count(); ++index) {
    const std::string full_name =
        std::string(service->full_name()).append("/").append(service->method(index)->name());
    Method& method = by_name_[full_name];
    method = {.index = index, .path = "/" + full_name};
    AddMethod(new grpc::internal::RpcServiceMethod(
        method.path.c_str(), grpc::internal::RpcMethod::BIDI_STREAMING, nullptr));
    MarkMethodAsync(index);
  }
}

int StreamedService::IndexOf(std::string_view method) const {
  const auto found = by_name_.find(method);
  NOKV_CHECK(found != by_name_.end());
  return found->second.index;
}

}  // namespace nokv::net
