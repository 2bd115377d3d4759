#include "ops/daemon/admin_server.h"

#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "engine/base/mutex.h"
#include "lib/auth/authn/guard.h"
#include "lib/net/http/http.h"
#include "lib/net/http/http_connections.h"
#include "lib/net/socket/listener.h"

#include <optional>
#include <thread>
#include <utility>

namespace nokv::daemon {
namespace {

constexpr int kPageThreads = 2;

// Returns the result of /readyz as a metric, for alerts.
std::string ReadyMetric(bool is_ready) {
  return fmt::format(
      "# HELP nokv_ready 1 if /readyz reports that the process is ready\n"
      "# TYPE nokv_ready gauge\nnokv_ready {}\n",
      is_ready ? 1 : 0);
}

bool IsServed(const PathRule& rule, const AdminPages& pages) {
  return !rule.is_of_site || pages.site != nullptr;
}

const PathRule* RuleOfPath(std::string_view path, const AdminPages& pages) {
  for (const PathRule& rule : kPathRules) {
    const bool matches = rule.path.ends_with('*')
                             ? path.starts_with(rule.path.substr(0, rule.path.size() - 1))
                             : path == rule.path;
    if (matches && IsServed(rule, pages)) return &rule;
  }
  return nullptr;
}

HttpResponse UnknownPathPage(const AdminPages& pages) {
  std::string list;
  for (const PathRule& rule : kPathRules) {
    if (!IsServed(rule, pages)) continue;
    if (!list.empty()) list += &rule == &kPathRules.back() ? " and " : ", ";
    list += rule.path;
  }
  return {.status = 404, .body = fmt::format("unknown path; this server has {}\n", list)};
}

HttpResponse RefusalPage(const absl::Status& refusal) {
  const int status = absl::IsUnauthenticated(refusal)    ? 401
                     : absl::IsPermissionDenied(refusal) ? 403
                                                         : 503;
  return {.status = status, .body = std::string(refusal.message()) + "\n"};
}

// One thread serves all sockets. Other threads create the pages, so that a slow page doesn't delay
// other clients. No thread waits for the hash of a password.
class HttpServer final : public AdminServer {
 public:
  HttpServer(int socket, AdminPages pages, const users::Guard* guard)
      : pages_(std::move(pages)),
        guard_(guard),
        port_(net::LocalAddressOf(socket).port),
        connections_(
            socket, SystemClock(), guard,
            [this](uint64_t id, const HttpRequest& request, const users::Presented& client) {
              Submit({.id = id, .request = request, .client = client});
            }),
        thread_([this] { connections_.Run(); }) {}

  ~HttpServer() override {
    {
      MutexLock lock(life_->mutex);
      life_->has_ended = true;
    }
    connections_.Stop();
    thread_.join();
    page_threads_.reset();
  }

  uint16_t port() const override { return port_; }

 private:
  struct Visit {
    uint64_t id = 0;
    HttpRequest request = {};
    users::Presented client = {};
  };

  // The guard may finish a hash after the server has ended.
  struct Life {
    Mutex mutex;
    bool has_ended ABSL_GUARDED_BY(mutex) = false;
  };

  bool HasEnded() const {
    MutexLock lock(life_->mutex);
    return life_->has_ended;
  }

  void Submit(Visit visit) {
    page_threads_->Submit(Priority::kHigh, [this, visit = std::move(visit)]() mutable {
      if (HasEnded()) return;
      if (const std::optional<HttpResponse> response = Answer(visit)) Respond(visit, *response);
    });
  }

  void Respond(const Visit& visit, const HttpResponse& response) {
    connections_.Respond(visit.id, ToText(visit.request, response));
  }

  // Returns nothing if the visit will be submitted again, after its password was hashed.
  std::optional<HttpResponse> Answer(Visit& visit) {
    const PathRule* const rule = RuleOfPath(visit.request.path, pages_);
    if (guard_ == nullptr) return PageFor(visit.request, users::Caller::Unchecked(false));
    if (rule != nullptr && rule->access == users::Access::kAnybody) {
      return PageFor(visit.request, users::Caller());
    }
    const tls::Certificates* const certificates = guard_->certificates.get();
    if (certificates != nullptr && !certificates->accepts_plain_text() && !visit.client.has_tls) {
      // The status 401 would make a browser send a password in plain text.
      constexpr std::string_view kReason = "this port requires TLS; use https://";
      guard_->audit.Refused("anonymous", visit.client.address, kReason);
      return RefusalPage(PermissionDeniedError("{}", kReason));
    }
    if (rule == nullptr) return PageFor(visit.request, users::Caller());
    if (const auto basic = users::ParseAuthorization(visit.request.authorization)) {
      visit.client.name = basic->name;
      visit.client.password = users::DigestOf(basic->password);
    }
    const std::optional<absl::StatusOr<users::Caller>> identified = guard_->Identify(visit.client);
    if (!identified) {
      SubmitAfterHash(visit);
      return std::nullopt;
    }
    if (!identified->ok()) return RefusalPage(identified->status());
    const users::Caller& caller = **identified;
    const bool has_only_keys =
        rule->path == "/debug/vars" && pages_.variables_without_keys == nullptr;
    const absl::Status admission =
        caller.Check(has_only_keys ? users::Access::kAdministrators : rule->access);
    if (admission.ok()) return PageFor(visit.request, caller);
    guard_->audit.Refused(caller.Describe(), visit.client.address,
                          fmt::format("{}: {}", rule->path, StdView(admission.message())));
    return RefusalPage(admission);
  }

  void SubmitAfterHash(const Visit& visit) {
    guard_->Prepare(visit.client, [this, life = life_, visit](const absl::Status& status) {
      MutexLock lock(life->mutex);
      if (life->has_ended) return;
      status.ok() ? Submit(visit) : Respond(visit, RefusalPage(status));
    });
  }

  HttpResponse PageFor(const HttpRequest& request, const users::Caller& caller) {
    if (request.method != "GET" && request.method != "HEAD") {
      return {.status = 405, .body = "only GET and HEAD are supported\n"};
    }
    const PathRule* const rule = RuleOfPath(request.path, pages_);
    if (rule == nullptr) return UnknownPathPage(pages_);
    if (rule->is_of_site) return pages_.site(request);
    if (request.path == "/metrics") {
      return {.type = "text/plain; version=0.0.4; charset=utf-8",
              .body = pages_.metrics() + ReadyMetric(pages_.readiness().ok())};
    }
    if (request.path == "/debug/vars") {
      const bool shows_keys = caller.Check(users::Access::kAdministrators).ok();
      return {.type = "application/json",
              .body = shows_keys ? pages_.variables() : pages_.variables_without_keys()};
    }
    if (request.path == "/readyz") return Readiness();
    return {.body = "ok\n"};
  }

  HttpResponse Readiness() {
    const absl::Status status = pages_.readiness();
    std::string text = status.ok() ? "ok\n" : std::string(StdView(status.message())) + "\n";
    if (pages_.details != nullptr) text += pages_.details();
    return {.status = status.ok() ? 200 : 503, .body = std::move(text)};
  }

  const AdminPages pages_;
  const users::Guard* const guard_;
  const uint16_t port_;
  const std::shared_ptr<Life> life_ = std::make_shared<Life>();
  std::unique_ptr<Executor> page_threads_ = NewThreadPool(kPageThreads);
  HttpConnections connections_;
  std::thread thread_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<AdminServer>> AdminServer::Start(const std::string& host,
                                                                uint16_t port, AdminPages pages,
                                                                const users::Guard* guard) {
  ASSIGN_OR_RETURN(net::Descriptor socket, net::ListenOnFirst({host, port}, "--metrics-addr"));
  return std::make_unique<HttpServer>(socket.Release(), std::move(pages), guard);
}

}  // namespace nokv::daemon
