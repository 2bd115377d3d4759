#include "cmd/nokv/transfer/import_input.h"

#include "cmd/nokv/command.h"

#include <xxhash.h>

#include <cerrno>
#include <fcntl.h>
#include <poll.h>
#include <string_view>
#include <sys/stat.h>
#include <unistd.h>
#include <utility>

namespace nokv::cli {
namespace {

constexpr size_t kRdbReadBytes = 256 << 10;
constexpr size_t kRdbSignatureBytes = 16;
constexpr int kPipeWaitMillis = 200;
constexpr std::string_view kHowToGetRdb = "`redis-cli --rdb dump.rdb` gets an RDB file from Redis";

struct Compressor {
  std::string_view signature;
  std::string_view program;
};

constexpr Compressor kCompressors[] = {
    {"\x1f\x8b", "gzip"}, {"\x28\xb5\x2f\xfd", "zstd"}, {"\xfd\x37zXZ", "xz"},
    {"BZh", "bzip2"},     {"\x04\x22\x4d\x18", "lz4"},
};

// The reader of RDB files has the message for all other content.
absl::Status CheckSignature(const std::string& name, std::string_view start) {
  if (start.empty()) return WithHint(DataLossError("{} is empty", name), kHowToGetRdb);
  for (const Compressor& compressor : kCompressors) {
    if (!start.starts_with(compressor.signature)) continue;
    return WithHint(
        DataLossError("{} is compressed with {}", name, compressor.program),
        fmt::format("use a pipe: `{} -dc FILE | nokv import --rdb - ...`", compressor.program));
  }
  if (start.starts_with('*') || start.starts_with("#TS:") || start.starts_with("file ")) {
    return WithHint(DataLossError("{} belongs to an append-only file (AOF), not an RDB file", name),
                    fmt::format("start Redis with it; then {}", kHowToGetRdb));
  }
  return absl::OkStatus();
}

class DescriptorInput final : public ImportInput {
 public:
  DescriptorInput(int descriptor, std::string name, backup::Progress& progress)
      : descriptor_(descriptor), name_(std::move(name)), progress_(progress) {
    XXH3_128bits_reset(hash_.get());
  }

  ~DescriptorInput() override {
    if (descriptor_ != STDIN_FILENO) ::close(descriptor_);
  }

  absl::Status Begin() {
    struct stat info {};

    if (::fstat(descriptor_, &info) != 0) return ErrnoStatus(errno, "read", name_);
    if (S_ISDIR(info.st_mode)) {
      return WithHint(FailedPreconditionError("{} is a directory", name_),
                      fmt::format("name the file, such as dump.rdb; {}", kHowToGetRdb));
    }
    if (::isatty(descriptor_) == 1) {
      return WithHint(InvalidArgumentError("{} is a terminal", name_), "name a file or use a pipe");
    }
    if (S_ISREG(info.st_mode)) size_bytes_ = static_cast<uint64_t>(info.st_size);
    while (unread_ < kRdbSignatureBytes && !has_ended_) RETURN_IF_ERROR(ReadMore());
    return CheckSignature(name_, {buffer_.data(), unread_});
  }

  absl::StatusOr<std::string_view> Read() override {
    while (unread_ == 0 && !has_ended_) RETURN_IF_ERROR(ReadMore());
    return std::string_view(buffer_.data(), std::exchange(unread_, 0));
  }

  const std::string& name() const override { return name_; }

  uint64_t size_bytes() const override { return size_bytes_; }

  absl::StatusOr<std::string> Finish() override {
    while (!has_ended_) {
      RETURN_IF_ERROR(Read().status());
      RETURN_IF_ERROR(progress_.Advance(0));
    }
    const XXH128_hash_t hash = XXH3_128bits_digest(hash_.get());
    return fmt::format("{:016x}{:016x}", hash.high64, hash.low64);
  }

 private:
  // May read nothing.
  absl::Status ReadMore() {
    pollfd wanted{.fd = descriptor_, .events = POLLIN, .revents = 0};
    if (size_bytes_ == 0 && ::poll(&wanted, 1, kPipeWaitMillis) <= 0) return progress_.Advance(0);
    const ssize_t size = ::read(descriptor_, buffer_.data() + unread_, buffer_.size() - unread_);
    if (size < 0) {
      return errno == EINTR || errno == EAGAIN ? absl::OkStatus()
                                               : ErrnoStatus(errno, "read", name_);
    }
    XXH3_128bits_update(hash_.get(), buffer_.data() + unread_, static_cast<size_t>(size));
    unread_ += static_cast<size_t>(size);
    has_ended_ = size == 0;
    return absl::OkStatus();
  }

  const int descriptor_;
  const std::string name_;
  backup::Progress& progress_;
  const std::unique_ptr<XXH3_state_t, decltype(&XXH3_freeState)> hash_{XXH3_createState(),
                                                                       XXH3_freeState};
  uint64_t size_bytes_ = 0;
  std::string buffer_ = std::string(kRdbReadBytes, '\0');
  size_t unread_ = 0;
  bool has_ended_ = false;
};

}  // namespace

absl::StatusOr<std::unique_ptr<ImportInput>> ImportInput::Open(const std::string& path,
                                                               backup::Progress& progress) {
  const bool is_stdin = path == "-";
  // Without O_NONBLOCK, no signal could end the wait for the writer of a named pipe.
  const int descriptor =
      is_stdin ? STDIN_FILENO : ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (descriptor < 0) {
    const absl::Status status = ErrnoStatus(errno, "open", path);
    return WithHint(status, "set --rdb to a file that you may read");
  }
  auto input = std::make_unique<DescriptorInput>(descriptor, is_stdin ? "stdin" : path, progress);
  RETURN_IF_ERROR(input->Begin());
  return input;
}

}  // namespace nokv::cli
