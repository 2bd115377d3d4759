#include "cmd/serve/address_file.h"

#include <charconv>
#include <cstdint>
#include <string_view>

namespace nokv::serve {
namespace {

constexpr std::string_view kAddressFileName = "ADDRESSES";
constexpr std::string_view kAddressFileHead = "nokv-addresses 1\n";
constexpr uint64_t kAddressFileBytesMax = 16 << 20;

}  // namespace

absl::StatusOr<std::map<StoreId, std::string>> ReadAddresses(const vfs::FileSystem& files,
                                                             const std::string& directory) {
  std::map<StoreId, std::string> addresses;
  const std::string path = vfs::JoinPath(directory, kAddressFileName);
  if (!files.Exists(path)) return addresses;
  ASSIGN_OR_RETURN(const std::string text, vfs::ReadFile(files, path, kAddressFileBytesMax));
  if (!text.starts_with(kAddressFileHead) || !text.ends_with('\n')) {
    return DataLossError("{} is not a list of addresses of version 1", path);
  }
  for (size_t begin = kAddressFileHead.size(); begin < text.size();) {
    const size_t line_end = text.find('\n', begin);
    const char* const end = text.data() + line_end;
    uint64_t id = 0;
    const auto [blank, error] = std::from_chars(text.data() + begin, end, id);
    if (error != std::errc() || end - blank < 2 || *blank != ' ') {
      return DataLossError("{}: the line at offset {} is not an ID and an address", path, begin);
    }
    addresses[id] = std::string(blank + 1, end);
    begin = line_end + 1;
  }
  return addresses;
}

absl::Status WriteAddresses(vfs::FileSystem& files, const std::string& directory,
                            const std::map<StoreId, std::string>& addresses) {
  std::string text(kAddressFileHead);
  for (const auto& [id, address] : addresses) {
    const bool fits_line = !address.empty() && address.find('\n') == std::string::npos;
    if (fits_line) text += fmt::format("{} {}\n", id, address);
  }
  return vfs::ReplaceFile(files, vfs::JoinPath(directory, kAddressFileName), text);
}

}  // namespace nokv::serve
