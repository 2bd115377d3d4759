#include "cmd/serve/pd_members_file.h"

#include "ops/topology/address.h"

#include <cstdint>
#include <string_view>

namespace nokv::serve {
namespace {

constexpr std::string_view kMembersFileName = "PD_MEMBERS";
constexpr std::string_view kMembersFileHead = "nokv-pd-members 1\n";
constexpr uint64_t kMembersFileBytesMax = 1 << 20;

}  // namespace

absl::StatusOr<std::vector<std::string>> ReadPdMembers(const vfs::FileSystem& files,
                                                       const std::string& directory) {
  std::vector<std::string> addresses;
  const std::string path = vfs::JoinPath(directory, kMembersFileName);
  if (!files.Exists(path)) return addresses;
  ASSIGN_OR_RETURN(const std::string text, vfs::ReadFile(files, path, kMembersFileBytesMax));
  if (!text.starts_with(kMembersFileHead) || !text.ends_with('\n')) {
    return DataLossError("{} is not a list of PD's members of version 1", path);
  }
  for (size_t begin = kMembersFileHead.size(); begin < text.size();) {
    const size_t end = text.find('\n', begin);
    addresses.push_back(text.substr(begin, end - begin));
    if (!config::ParseAddress(addresses.back()).ok()) {
      return DataLossError("{}: the line at offset {} is not an address", path, begin);
    }
    begin = end + 1;
  }
  return addresses;
}

absl::Status WritePdMembers(vfs::FileSystem& files, const std::string& directory,
                            const std::vector<std::string>& addresses) {
  const std::string path = vfs::JoinPath(directory, kMembersFileName);
  if (addresses.size() <= 1 && !files.Exists(path)) return absl::OkStatus();
  std::string text(kMembersFileHead);
  for (const std::string& address : addresses) {
    if (config::ParseAddress(address).ok()) text += address + "\n";
  }
  return vfs::ReplaceFile(files, path, text);
}

}  // namespace nokv::serve
