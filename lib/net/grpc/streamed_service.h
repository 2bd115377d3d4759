// A gRPC service that accepts each call before its request is read.
//
// A generated service receives the whole request of a unary call first, from anybody and in any
// number. This one registers all methods as streams, which is the same on the wire. A method may
// read bytes in place of its messages, to check them before they are parsed.
//
// Thread-safety: safe.
#pragma once

#include <functional>
#include <grpcpp/impl/codegen/service_type.h>
#include <map>
#include <string>
#include <string_view>

namespace google::protobuf {
class FileDescriptor;
}

namespace nokv::net {

class StreamedService final : public grpc::Service {
 public:
  // Has the methods of the service `name`, without its package, in `file`.
  StreamedService(const google::protobuf::FileDescriptor* file, const std::string& name);

  // Returns `tag` through `queue` at the next call of `method`, such as "nokv.pd.v1.Pd/Tso".
  template <typename Stream>
  void Accept(std::string_view method, grpc::ServerContext* context, Stream* stream,
              grpc::ServerCompletionQueue* queue, void* tag) {
    RequestAsyncBidiStreaming(IndexOf(method), context, stream, queue, queue, tag);
  }

 private:
  struct Method {
    int index = 0;
    std::string path = {};  // gRPC keeps a pointer to it.
  };

  int IndexOf(std::string_view method) const;

  std::map<std::string, Method, std::less<>> by_name_;
};

}  // namespace nokv::net
