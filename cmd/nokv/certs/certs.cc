// `nokv certs`: creates a CA and certificates in a folder, and shows certificates.

#include "cmd/nokv/certs/pem_files.h"
#include "cmd/nokv/command.h"
#include "cmd/nokv/layout.h"
#include "engine/vfs/directories.h"
#include "lib/net/tls/description.h"
#include "ops/text/text.h"

#include <CLI/CLI.hpp>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdio>
#include <optional>

namespace nokv::cli {
namespace {

constexpr std::string_view kAuthorityFileName = "ca";
constexpr int kAuthorityDays = 3650;
constexpr int kCertificateDays = 365;
constexpr int kCertificateDaysMax = 36500;

struct CertsFlags : CommonFlags {
  std::string directory;
  std::string name;
  std::vector<std::string> hosts;
  std::vector<std::string> files;
  int days = kCertificateDays;
};

// "CA", "node" (by the default name), "server" or "client".
std::string_view CertificateKind(const tls::Description& certificate) {
  const std::vector<std::string>& names = certificate.identity.other_names;
  if (certificate.is_authority) return "authority";
  if (certificate.identity.common_name == tls::kNodeName ||
      std::find(names.begin(), names.end(), tls::kNodeName) != names.end()) {
    return "node";
  }
  return certificate.is_for_servers ? "server" : "client";
}

std::string_view CertificateState(const tls::Validity& validity) {
  const uint64_t now_ms = SystemClock().WallMillis();
  if (now_ms > validity.end_ms) return "expired";
  return now_ms < validity.begin_ms ? "not yet valid" : "valid";
}

std::string CertificateTime(uint64_t millis) {
  return absl::FormatTime("%Y-%m-%d %H:%M:%S UTC",
                          absl::FromUnixMillis(static_cast<int64_t>(millis)), absl::UTCTimeZone());
}

nlohmann::ordered_json CertificateJson(const std::string& file,
                                       const tls::Description& certificate) {
  nlohmann::ordered_json out;
  out["file"] = file;
  out["kind"] = CertificateKind(certificate);
  out["subject"] = certificate.subject;
  out["issuer"] = certificate.issuer;
  out["common_name"] = certificate.identity.common_name;
  out["other_names"] = certificate.identity.other_names;
  out["hosts"] = certificate.hosts;
  out["for_servers"] = certificate.is_for_servers;
  out["for_clients"] = certificate.is_for_clients;
  out["state"] = CertificateState(certificate.validity);
  out["begin_ms"] = certificate.validity.begin_ms;
  out["expiry_ms"] = certificate.validity.end_ms;
  out["key_type"] = certificate.key_type;
  out["sha256"] = certificate.fingerprint;
  return out;
}

void PrintCertificate(const std::string& file, const tls::Description& certificate) {
  const auto print = [](std::string_view name, std::string_view value) {
    if (!value.empty()) PrintLine(fmt::format("  {:<9}{}", name, value));
  };
  PrintLine(fmt::format("{}: {} certificate, {}", Escape(file), CertificateKind(certificate),
                        CertificateState(certificate.validity)));
  print("subject", certificate.subject);
  print("issuer", certificate.issuer);
  print("hosts", Escape(fmt::format("{}", fmt::join(certificate.hosts, ", "))));
  std::vector<std::string_view> uses;
  if (certificate.is_for_servers) uses.emplace_back("servers");
  if (certificate.is_for_clients) uses.emplace_back("clients");
  print("for", fmt::format("{}", fmt::join(uses, " and ")));
  print("begins", CertificateTime(certificate.validity.begin_ms));
  print("expires", CertificateTime(certificate.validity.end_ms));
  print("key", certificate.key_type);
  print("sha256", certificate.fingerprint);
}

absl::StatusOr<std::vector<tls::Description>> DescribeFile(const std::string& path) {
  ASSIGN_OR_RETURN(const std::string pem, ReadPemFile(path));
  return tls::Describe(pem, Escape(path));
}

absl::Status RunCertsShow(const CertsFlags& flags) {
  nlohmann::ordered_json all = nlohmann::ordered_json::array();
  for (const std::string& file : flags.files) {
    ASSIGN_OR_RETURN(const std::vector<tls::Description> certificates, DescribeFile(file));
    for (const tls::Description& certificate : certificates) {
      if (flags.json) {
        all.push_back(CertificateJson(file, certificate));
      } else {
        PrintCertificate(file, certificate);
      }
    }
  }
  if (flags.json) PrintLine(JsonText({{"certificates", all}}));
  return absl::OkStatus();
}

absl::StatusOr<tls::Description> DescribeMade(const tls::CertifiedKey& made) {
  ASSIGN_OR_RETURN(std::vector<tls::Description> all, tls::Describe(made.cert_pem, "the result"));
  return std::move(all.front());
}

void PrintWritten(const CertsFlags& flags, const PemPaths& paths, const tls::Description& made,
                  bool is_renewed) {
  if (flags.json) {
    nlohmann::ordered_json out = CertificateJson(paths.cert, made);
    out["key_file"] = paths.key;
    out["renewed"] = is_renewed;
    PrintLine(JsonText(out));
    return;
  }
  const std::string hosts = fmt::format("{}", fmt::join(made.hosts, ", "));
  PrintLine(fmt::format("{} {} and {}, valid {}until {}", is_renewed ? "renewed" : "created",
                        Escape(paths.cert), Escape(paths.key),
                        hosts.empty() ? "" : "for " + hosts + " ",
                        CertificateTime(made.validity.end_ms)));
}

tls::Validity WantedValidity(const CertsFlags& flags) {
  return tls::ValidFor(SystemClock(), absl::Hours(24) * flags.days);
}

absl::Status RunCertsAuthority(const CertsFlags& flags) {
  RETURN_IF_ERROR(CheckIsNamed(flags.directory, "--dir"));
  vfs::FileSystem& files = vfs::PosixFileSystem();
  const PemPaths paths = PemPathsOf(flags.directory, kAuthorityFileName);
  for (const std::string& path : {paths.cert, paths.key}) {
    if (!files.Exists(path)) continue;
    return WithHint(
        AlreadyExistsError("{} exists, and certificates may depend on it", Escape(path)),
        "use this CA, or create a new one in another --dir");
  }
  RETURN_IF_ERROR(vfs::CreateDirectories(files, flags.directory));
  ASSIGN_OR_RETURN(const tls::CertifiedKey made, tls::CreateCa(WantedValidity(flags)));
  ASSIGN_OR_RETURN(const tls::Description description, DescribeMade(made));
  RETURN_IF_ERROR(CreatePemFiles(paths, made));
  PrintWritten(flags, paths, description, false);
  return absl::OkStatus();
}

// The name becomes part of two file names. They must not be those of another certificate.
absl::Status CheckCertificateName(const std::string& name) {
  if (name.empty() || name.starts_with('.') || name.find('/') != std::string::npos) {
    return WithHint(InvalidArgumentError("\"{}\" can't be the name of a file", Escape(name)),
                    "choose a name without a slash, and without a dot at its start");
  }
  if (name == kAuthorityFileName || name.ends_with("-key")) {
    return WithHint(InvalidArgumentError("the file name {}.pem is reserved for {}", Escape(name),
                                         name == kAuthorityFileName ? "the CA" : "a key"),
                    "choose another name");
  }
  return absl::OkStatus();
}

absl::StatusOr<tls::CertifiedKey> ReadAuthority(const std::string& directory) {
  const PemPaths paths = PemPathsOf(directory, kAuthorityFileName);
  tls::CertifiedKey authority;
  for (const auto& [path, text] :
       {std::pair(paths.cert, &authority.cert_pem), std::pair(paths.key, &authority.key_pem)}) {
    absl::StatusOr<std::string> read = ReadPemFile(path);
    if (absl::IsNotFound(read.status())) {
      return WithHint(NotFoundError("cannot find the CA: {} does not exist", Escape(path)),
                      "set --dir to the CA's folder, or create one with `nokv certs ca`");
    }
    ASSIGN_OR_RETURN(*text, std::move(read));
  }
  return authority;
}

// Returns the certificate that will be replaced, if there is one.
absl::StatusOr<std::optional<tls::Description>> FindPredecessor(const std::string& path,
                                                                std::string_view kind) {
  if (!vfs::PosixFileSystem().Exists(path)) return std::nullopt;
  const absl::StatusOr<std::vector<tls::Description>> old = DescribeFile(path);
  if (!old.ok()) return WithHint(old.status(), "remove the file, or choose another name");
  if (CertificateKind(old->front()) == kind) return old->front();
  return WithHint(AlreadyExistsError("{} exists, and its kind is {}, not {}", Escape(path),
                                     CertificateKind(old->front()), kind),
                  "choose another name");
}

// Fails if the CA that has signed `made` has expired, and warns if it expires first.
absl::Status CheckAuthorityLasts(const tls::CertifiedKey& authority, const tls::Description& made) {
  ASSIGN_OR_RETURN(const std::vector<tls::Description> all,
                   tls::Describe(authority.cert_pem, "the CA"));
  uint64_t end_ms = 0;
  for (const tls::Description& each : all) {
    if (each.subject == made.issuer) end_ms = std::max(end_ms, each.validity.end_ms);
  }
  if (end_ms < SystemClock().WallMillis()) {
    return WithHint(FailedPreconditionError("the CA has expired at {}", CertificateTime(end_ms)),
                    "create a new one with `nokv certs ca` in another --dir");
  }
  // Without this margin, equal --days for both would cause the warning.
  constexpr uint64_t kDayMillis = 86'400'000;
  if (end_ms + kDayMillis < made.validity.end_ms) {
    std::fputs(fmt::format("nokv: the certificate works only until its CA expires, at {}\n",
                           CertificateTime(end_ms))
                   .c_str(),
               stderr);
  }
  return absl::OkStatus();
}

// `kind` is "node" or "client".
absl::Status IssueCertificateFiles(const CertsFlags& flags, std::string_view kind) {
  RETURN_IF_ERROR(CheckIsNamed(flags.directory, "--dir"));
  RETURN_IF_ERROR(CheckCertificateName(flags.name));
  ASSIGN_OR_RETURN(const tls::CertifiedKey authority, ReadAuthority(flags.directory));
  const PemPaths paths = PemPathsOf(flags.directory, flags.name);
  ASSIGN_OR_RETURN(const std::optional<tls::Description> old, FindPredecessor(paths.cert, kind));
  // A renewal that lost the hosts would cut a running node off within a second.
  const std::vector<std::string>& hosts = old && flags.hosts.empty() ? old->hosts : flags.hosts;
  ASSIGN_OR_RETURN(const tls::CertifiedKey made,
                   kind == "node"
                       ? tls::IssueNodeCertificate(authority, hosts, WantedValidity(flags))
                       : tls::IssueClientCertificate(authority, flags.name, WantedValidity(flags)));
  ASSIGN_OR_RETURN(const tls::Description description, DescribeMade(made));
  RETURN_IF_ERROR(CheckAuthorityLasts(authority, description));
  RETURN_IF_ERROR(ReplacePemFiles(paths, made));
  PrintWritten(flags, paths, description, old.has_value());
  return absl::OkStatus();
}

Command<CertsFlags> AddCertsCommand(CLI::App& certs, Action& chosen, const CommandText& text,
                                    absl::Status (*run)(const CertsFlags&)) {
  auto flags = std::make_shared<CertsFlags>();
  CLI::App& command = AddBareCommand(
      certs, text, [flags, run, &chosen] { chosen = [flags, run] { return run(*flags); }; });
  AddJsonFlag(command, *flags);
  return {command, *flags};
}

void AddCreationFlags(const Command<CertsFlags>& command, int days) {
  command.flags.days = days;
  command.app.add_option("--dir", command.flags.directory, "Folder of the CA")
      ->required()
      ->type_name("DIR");
  command.app.add_option("--days", command.flags.days, "Days until the certificate expires")
      ->check(CheckWhole)
      ->check(CLI::Range(1, kCertificateDaysMax).description(""))
      ->capture_default_str()
      ->type_name("N");
}

}  // namespace

void AddCerts(CLI::App& app, Action& chosen) {
  CLI::App& certs = *app.add_subcommand("certs", "Create and show certificates for TLS");
  certs.require_subcommand(1);

  AddCreationFlags(
      AddCertsCommand(certs, chosen,
                      {.name = "ca",
                       .description = "Create a certificate authority (CA): ca.pem and ca-key.pem",
                       .example = "nokv certs ca --dir ./tls"},
                      RunCertsAuthority),
      kAuthorityDays);

  const Command<CertsFlags> node = AddCertsCommand(
      certs, chosen,
      {.name = "node",
       .description = "Create or renew a certificate for PD, stores and gateways",
       .example = "nokv certs node --dir ./tls --host db1.example.com --host 10.0.0.1"},
      [](const CertsFlags& flags) { return IssueCertificateFiles(flags, "node"); });
  AddCreationFlags(node, kCertificateDays);
  node.flags.name = "node";
  node.app.add_option("--name", node.flags.name, "The files are NAME.pem and NAME-key.pem")
      ->capture_default_str()
      ->type_name("NAME");
  node.app
      .add_option("--host", node.flags.hosts,
                  "A name or an IP address by which others reach the node; may be repeated. "
                  "Without it, a renewed certificate keeps its hosts")
      ->allow_extra_args(false)
      ->delimiter(',')
      ->type_name("HOST");

  const Command<CertsFlags> client = AddCertsCommand(
      certs, chosen,
      {.name = "client",
       .description = "Create or renew the certificate with which a user authenticates",
       .example = "nokv certs client --dir ./tls alice"},
      [](const CertsFlags& flags) { return IssueCertificateFiles(flags, "client"); });
  AddCreationFlags(client, kCertificateDays);
  client.app.add_option("user", client.flags.name, "The files are USER.pem and USER-key.pem")
      ->required()
      ->type_name("");

  const Command<CertsFlags> show =
      AddCertsCommand(certs, chosen,
                      {.name = "show",
                       .description = "Show the names and dates of certificates",
                       .example = "nokv certs show ./tls/ca.pem ./tls/node.pem"},
                      RunCertsShow);
  show.app.add_option("file", show.flags.files, "PEM files")->required()->type_name("");
}

}  // namespace nokv::cli
