#include "lib/net/tls/certificates.h"

#include "engine/vfs/mem_file_system.h"
#include "lib/net/tls/description.h"
#include "lib/net/tls/pem.h"
#include "lib/net/tls/test_certificates.h"

#include <openssl/err.h>

namespace nokv::tls {
namespace {

using Catch::Contains;

struct Folder {
  Folder() { Write({.ca = authority.own.cert_pem, .cert = node.cert_pem, .key = node.key_pem}); }

  void Write(const PemTexts& texts) {
    Write("ca.pem", texts.ca);
    Write("node.pem", texts.cert);
    Write("node-key.pem", texts.key);
  }

  void Write(const std::string& path, std::string_view text) {
    REQUIRE_OK(vfs::ReplaceFile(files, path, text));
  }

  absl::StatusOr<std::shared_ptr<Certificates>> Load() const {
    return Certificates::Load(settings, files, SystemClock());
  }

  std::string Error() const {
    std::string message = MessageOf(Load().status());
    REQUIRE(ERR_peek_error() == 0);
    return message;
  }

  vfs::MemFileSystem files;
  TestCa authority;
  Validity validity = Days(-1, 10);
  CertifiedKey node = authority.Node(validity);
  Settings settings = {.ca_file = "ca.pem", .cert_file = "node.pem", .key_file = "node-key.pem"};
};

std::string AsOnWindows(const std::string& text, bool is_utf16) {
  std::string result = is_utf16 ? "\xff\xfe" : "\xef\xbb\xbf";
  for (const char c : text) {
    for (const char each : c == '\n' ? std::string("\r\n") : std::string(1, c)) {
      result += each;
      if (is_utf16) result += '\0';
    }
  }
  return result;
}

TEST_CASE("loaded files give the names, the dates and clean PEM", "[tls]") {
  Folder folder;
  const std::string ca = folder.authority.own.cert_pem;
  const CertifiedKey& node = folder.node;
  SECTION("as they were written") {}
  SECTION("with CR LF and a byte order mark") {
    const bool is_utf16 = GENERATE(false, true);
    folder.Write({.ca = AsOnWindows(ca, is_utf16),
                  .cert = AsOnWindows(node.cert_pem, is_utf16),
                  .key = AsOnWindows(node.key_pem, is_utf16)});
  }
  SECTION("with the key, the certificate and other text in one file") {
    folder.Write("node.pem", "Bag Attributes\n" + node.key_pem + "subject=x\n" + node.cert_pem);
    folder.settings.key_file = GENERATE("", "node.pem");
  }
  const auto certificates = ValueOf(folder.Load());
  const auto material = certificates->Current();
  CHECK(material->ca_pem == ca);
  CHECK(material->cert_pem == node.cert_pem);
  CHECK(material->key_pem == node.key_pem);
  CHECK(certificates->IsNode(material->identity));
  CHECK(material->certificate_expiry_ms == folder.validity.end_ms);
  CHECK(material->authority_expiry_ms == folder.authority.lifetime.end_ms);
}

TEST_CASE("the expiry of the authority is that of the signer, or else the latest", "[tls]") {
  Folder folder;
  const TestCa later = {.lifetime = Days(-1, 500)};
  const TestCa expired = {.lifetime = Days(-9, -1)};
  folder.Write("ca.pem", later.own.cert_pem + expired.own.cert_pem + folder.authority.own.cert_pem);
  CHECK(ValueOf(folder.Load())->Current()->authority_expiry_ms == folder.authority.lifetime.end_ms);
  folder.settings = {.ca_file = "ca.pem"};
  const auto material = ValueOf(folder.Load())->Current();
  CHECK(material->authority_expiry_ms == later.lifetime.end_ms);
  CHECK(material->server_context == nullptr);
}

TEST_CASE("a file that can't be parsed is named with the cause", "[tls]") {
  Folder folder;
  const std::string& cert = folder.node.cert_pem;
  const auto [path, text, cause] = GENERATE_REF(table<std::string, std::string, std::string>({
      {"ca.pem", "", "is empty"},
      {"ca.pem", "hello", "is not PEM"},
      {"ca.pem", cert, "is not a CA's"},
      {"node.pem", "\x30\x82\x01", "is DER"},
      {"node.pem", folder.node.key_pem, "swapped"},
      {"node.pem", cert + cert.substr(0, 200), "block 2 has no END line"},
      {"node.pem", "-----BEGIN CERT", "has no END line"},
      {"node.pem", cert.substr(0, 93) + cert.substr(158), "is damaged"},
      {"node-key.pem", cert, "a certificate but no private key"},
      {"node-key.pem", folder.authority.own.key_pem, "does not match"},
      {"node-key.pem",
       fmt::format("-----BEGIN {0}-----\nAAAA\n-----END {0}-----\n", "ENCRYPTED PRIVATE KEY"),
       "passphrase"},
  }));
  folder.Write(path, text);
  CHECK_THAT(folder.Error(), Contains(path) && Contains(cause));
}

TEST_CASE("files that don't fit are named with the cause", "[tls]") {
  Folder folder;
  const auto use = [&](const CertifiedKey& own) {
    folder.Write("node.pem", own.cert_pem);
    folder.Write("node-key.pem", own.key_pem);
  };
  use(folder.authority.Node(Days(-3, -1)));
  CHECK_THAT(folder.Error(), Contains("node.pem has expired at 2"));
  use(folder.authority.Node(Days(1, 3)));
  CHECK_THAT(folder.Error(), Contains("node.pem is not yet valid"));
  use(TestCa().Node());
  CHECK_THAT(folder.Error(), Contains("unknown CA \"CN=NoKV authority"));
  use(TestCa().Client());  // Only the server must know its CA.
  REQUIRE_OK(folder.Load().status());
  folder.settings.is_server = true;
  CHECK_THAT(folder.Error(), Contains("serverAuth"));
  folder.settings.key_file = "";
  CHECK_THAT(folder.Error(), Contains("node.pem needs its key"));
  folder.settings = {.ca_file = "ca.pem", .key_file = "node-key.pem"};
  CHECK_THAT(folder.Error(), Contains("node-key.pem needs its certificate"));
  folder.Write("ca.pem", TestCa{.lifetime = Days(-9, -1)}.own.cert_pem);
  CHECK_THAT(folder.Error(), Contains("ca.pem has expired"));
  folder.settings.ca_file = "absent.pem";
  CHECK_THAT(folder.Error(), Contains("the CA file absent.pem does not exist"));
}

TEST_CASE("a reload takes new files only when they fit together", "[tls]") {
  Folder folder;
  const auto certificates = ValueOf(folder.Load());
  const auto first = certificates->Current();
  CHECK_FALSE(ValueOf(certificates->Reload()));

  const CertifiedKey renewed = folder.authority.Node();
  folder.Write("node.pem", renewed.cert_pem);
  for (int i = 0; i < 2; ++i) {
    CHECK_THAT(MessageOf(certificates->Reload().status()), Contains("does not match"));
  }
  CHECK(certificates->Current() == first);
  folder.Write("node-key.pem", renewed.key_pem);
  CHECK(ValueOf(certificates->Reload()));
  CHECK_FALSE(ValueOf(certificates->Reload()));

  const CertifiedKey client = folder.authority.Client();
  folder.Write("node.pem", client.cert_pem);
  folder.Write("node-key.pem", client.key_pem);
  CHECK_THAT(MessageOf(certificates->Reload().status()), Contains("no longer a node's"));
  CHECK(certificates->Current()->cert_pem == renewed.cert_pem);
}

TEST_CASE("a wildcard in a node's name stands for one label", "[tls]") {
  const Settings settings = {.node_names = {"*.db.example", "spiffe://x/nokv", ""}};
  const auto certificates =
      ValueOf(Certificates::FromPem({.ca = TestCa().own.cert_pem}, SystemClock(), settings));
  for (const char* name : {"a.db.example", "*.db.example", "spiffe://x/nokv"}) {
    CHECK(certificates->IsNode({.common_name = name}));
    CHECK(certificates->IsNode({.other_names = {"other", name}}));
  }
  for (const char* name : {"", "nokv-node", "db.example", ".db.example", "a.b.db.example",
                           "adb.example", "a.db.example.org", "uri://y/a.db.example"}) {
    CHECK_FALSE(certificates->IsNode({.common_name = name, .other_names = {name}}));
  }
}

TEST_CASE("names with a zero byte and several common names identify nobody", "[tls]") {
  const OwnedCertificate certificate(X509_new());
  const auto add_common_name = [&](std::string_view name) {
    REQUIRE(X509_NAME_add_entry_by_NID(X509_get_subject_name(certificate.get()), NID_commonName,
                                       MBSTRING_UTF8,
                                       reinterpret_cast<const unsigned char*>(name.data()),
                                       static_cast<int>(name.size()), -1, 0) == 1);
  };
  const std::string_view with_zero("nokv-node\0.x", 12);
  SECTION("a zero byte") {
    add_common_name(with_zero);
    const Owned<GENERAL_NAMES, GENERAL_NAMES_free> names(GENERAL_NAMES_new());
    GENERAL_NAME* name = a2i_GENERAL_NAME(nullptr, nullptr, nullptr, GEN_DNS, "x", 0);
    sk_GENERAL_NAME_push(names.get(), name);
    ASN1_STRING_set(name->d.dNSName, with_zero.data(), static_cast<int>(with_zero.size()));
    REQUIRE(X509_add1_ext_i2d(certificate.get(), NID_subject_alt_name, names.get(), 0, 0) == 1);
  }
  SECTION("two names") {
    add_common_name("alice");
    CHECK(IdentityOf(*certificate).common_name == "alice");
    add_common_name("nokv-node");
  }
  CHECK(IdentityOf(*certificate).common_name.empty());
  CHECK(IdentityOf(*certificate).other_names.empty());
}

TEST_CASE("an authority refuses names that would mean something else", "[tls]") {
  const TestCa authority;
  for (const char* host : {"", "a:1", "a,DNS:b", "a..b", "1.2.3.400", "1.2.3.4,URI:x", "a.*"}) {
    INFO(host);
    CHECK(
        absl::IsInvalidArgument(IssueNodeCertificate(authority.own, {host}, Days(0, 1)).status()));
  }
  for (const char* user : {"", "nokv-node", "a b", "\xff"}) {
    CHECK(
        absl::IsInvalidArgument(IssueClientCertificate(authority.own, user, Days(0, 1)).status()));
  }
  const CertifiedKey node =
      ValueOf(IssueNodeCertificate(authority.own, {"*.a.b", "[fd00::1]", "::1"}, Days(0, 1)));
  CHECK(ValueOf(Describe(node.cert_pem, "")).front().hosts ==
        std::vector<std::string>{"*.a.b", "fd00::1", "::1", "localhost", "127.0.0.1"});
  CHECK_FALSE(IssueClientCertificate(node, "alice", Days(0, 1)).ok());
}

}  // namespace
}  // namespace nokv::tls
