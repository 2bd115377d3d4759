// Fuzzes the readers for buckets and encrypted backups. The first byte chooses the reader.
#include "engine/base/check.h"
#include "engine/vfs/mem_file_system.h"
#include "ops/backup/archive/archive_format.h"
#include "ops/backup/archive/file_rows.h"
#include "ops/backup/objects/directory_store.h"
#include "ops/backup/objects/encrypted_store.h"
#include "ops/backup/s3/s3_replies.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

namespace nokv::backup {
namespace {

void FuzzListing(const std::string& input) {
  const ListingPage page = ParseListingPage({.body = input}).value_or(ListingPage());
  for (size_t i = 1; i < page.objects.size(); ++i) {
    NOKV_CHECK(page.objects[i - 1].name < page.objects[i].name);
  }
}

void FuzzErrorReply(const std::string& input) {
  for (const int code : {301, 400, 403, 404, 503}) {
    const absl::Status status = StatusOfReply({code, input}, {.credentials = {.secret = "S3CR3T"}});
    NOKV_CHECK(!status.ok() && status.ToString().find("S3CR3T") == std::string::npos);
  }
}

void FuzzAwsFile(const std::string& input) {
  vfs::MemFileSystem files;
  NOKV_CHECK(vfs::ReplaceFile(files, "/config", input).ok());
  const auto variables = [](std::string_view name) {
    return name == "AWS_CONFIG_FILE" ? "/config" : "";
  };
  for (const std::string& address : {std::string("s3://b"), "s3://" + input}) {
    const absl::StatusOr<S3Settings> settings = LoadS3Settings(address, variables, files);
    NOKV_CHECK(!settings.ok() || settings->bucket_url.find_first_of("@?# \n") == std::string::npos);
  }
}

// The input gives the size of a changed object, and the bits that differ.
void FuzzEncrypted(const std::string& input) {
  vfs::MemFileSystem files;
  const auto plain = NewDirectoryStore(files, "/");
  const auto store = NewEncryptedStore(plain, {});
  NOKV_CHECK(store->Put("a", "twelve bytes").ok());
  const std::string original = plain->Get("a", 100).value();
  std::string changed = input;
  for (size_t i = 0; i < std::min(input.size(), original.size()); ++i) {
    changed[i] = static_cast<char>(changed[i] ^ original[i]);
  }
  NOKV_CHECK(plain->Put("a", changed).ok());
  NOKV_CHECK(store->Get("a", 1000).ok() == (changed == original));
}

void FuzzNames(const std::string& input) {
  ParseBackupKey(input);
  const std::string file = FrameFile(ArchiveFileKind::kDeletion, input);
  std::vector<ContentHash> names;
  if (DecodeDeletion(file, [&](const ContentHash& name) { names.push_back(name); }).ok()) {
    NOKV_CHECK(EncodeDeletion(names) == file);
  }
}

struct EncodedRows final : RowSource {
  absl::StatusOr<std::vector<Span>> Spans() override { return std::vector<Span>(1); }

  absl::Status Scan(const KeyRange&, RowVisitor visit) override {
    return DecodeRows(content, visit).status();
  }

  std::string_view content;
};

void FuzzFileRows(const std::string& input) {
  vfs::MemFileSystem files;
  NOKV_CHECK(files.CreateDirectory("/to").ok());
  EncodedRows rows;
  rows.content = input;
  const absl::Status status = WriteFileRows(rows, files, "/to", NoProgress());
  NOKV_CHECK((status.ok() || absl::IsDataLoss(status)) && files.List("/").value().size() == 1);
}

constexpr std::array kBucketReaders = {FuzzListing,   FuzzErrorReply, FuzzAwsFile,
                                       FuzzEncrypted, FuzzNames,      FuzzFileRows};

}  // namespace
}  // namespace nokv::backup

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using nokv::backup::kBucketReaders;
  if (size > 0) kBucketReaders[data[0] % kBucketReaders.size()](std::string(data + 1, data + size));
  return 0;
}
