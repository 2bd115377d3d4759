#include "cmd/serve/address_file.h"

#include "lib/net/socket/address.h"

#include <charconv>
#include <cstdint>
#include <functional>
#include <string_view>

namespace nokv::serve {
namespace {

struct ListFile {
  std::string_view name;
  std::string_view head;
  uint64_t bytes_max;
  std::string_view content;  // This and `line` are for messages.
  std::string_view line;
};

constexpr ListFile kAddressFile{"ADDRESSES", "nokv-addresses 1\n", 16 << 20, "addresses",
                                "an ID and an address"};
constexpr ListFile kMembersFile{"PD_MEMBERS", "nokv-pd-members 1\n", 1 << 20, "PD's members",
                                "an address"};

// Passes each line after the head to `parse`, which returns false for a damaged one.
absl::Status ReadListFile(const vfs::FileSystem& files, const std::string& directory,
                          const ListFile& file,
                          const std::function<bool(const std::string&)>& parse) {
  const std::string path = vfs::JoinPath(directory, file.name);
  if (!files.Exists(path)) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::string text, vfs::ReadFile(files, path, file.bytes_max));
  if (!text.starts_with(file.head) || !text.ends_with('\n')) {
    return DataLossError("{} is not a list of {} of version 1", path, file.content);
  }
  for (size_t begin = file.head.size(); begin < text.size();) {
    const size_t end = text.find('\n', begin);
    if (!parse(text.substr(begin, end - begin))) {
      return DataLossError("{}: the line at offset {} is not {}", path, begin, file.line);
    }
    begin = end + 1;
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::map<StoreId, std::string>> ReadAddresses(const vfs::FileSystem& files,
                                                             const std::string& directory) {
  std::map<StoreId, std::string> addresses;
  const auto parse = [&](const std::string& line) {
    const char* const end = line.data() + line.size();
    uint64_t id = 0;
    const auto [blank, error] = std::from_chars(line.data(), end, id);
    if (error != std::errc() || end - blank < 2 || *blank != ' ') return false;
    addresses[id] = std::string(blank + 1, end);
    return true;
  };
  RETURN_IF_ERROR(ReadListFile(files, directory, kAddressFile, parse));
  return addresses;
}

absl::Status WriteAddresses(vfs::FileSystem& files, const std::string& directory,
                            const std::map<StoreId, std::string>& addresses) {
  std::string text(kAddressFile.head);
  for (const auto& [id, address] : addresses) {
    const bool fits_line = !address.empty() && address.find('\n') == std::string::npos;
    if (fits_line) text += fmt::format("{} {}\n", id, address);
  }
  return vfs::ReplaceFile(files, vfs::JoinPath(directory, kAddressFile.name), text);
}

absl::StatusOr<std::vector<std::string>> ReadPdMembers(const vfs::FileSystem& files,
                                                       const std::string& directory) {
  std::vector<std::string> addresses;
  const auto parse = [&](const std::string& line) {
    return net::ParseAddress(addresses.emplace_back(line)).ok();
  };
  RETURN_IF_ERROR(ReadListFile(files, directory, kMembersFile, parse));
  return addresses;
}

absl::Status WritePdMembers(vfs::FileSystem& files, const std::string& directory,
                            const std::vector<std::string>& addresses) {
  const std::string path = vfs::JoinPath(directory, kMembersFile.name);
  if (addresses.size() <= 1 && !files.Exists(path)) return absl::OkStatus();
  std::string text(kMembersFile.head);
  for (const std::string& address : addresses) {
    if (net::ParseAddress(address).ok()) text += address + "\n";
  }
  return vfs::ReplaceFile(files, path, text);
}

}  // namespace nokv::serve
