#include "ops/backup/s3/s3_store.h"

#include "engine/base/mutex.h"
#include "engine/base/random.h"
#include "engine/base/retry.h"
#include "ops/backup/s3/s3_http.h"

#include <algorithm>
#include <atomic>
#include <utility>
#include <vector>

namespace nokv::backup {
namespace {

constexpr absl::Duration kFirstStallMax = absl::Seconds(5);
constexpr absl::Duration kLastStallMax = absl::Seconds(20);
constexpr absl::Duration kRetryPauseMax = absl::Seconds(5);
// A wrong endpoint is reported soon, and a command that has given up ends soon.
constexpr int kAttemptsWhileUnreachable = 2;
constexpr int kEmptyPagesMax = 100'000;

class S3Store final : public ObjectStore {
 public:
  S3Store(S3Options options, S3Settings settings, Clock& clock)
      : options_(std::move(options)),
        settings_(std::move(settings)),
        clock_(clock),
        credentials_(settings_.credentials) {}

  absl::Status Probe() {
    RETURN_IF_ERROR(List({}, [](const ObjectInfo&) { return false; }));
    if (!options_.will_write) return absl::OkStatus();
    for (int i = 0; i < 2; ++i) {
      const absl::Status status = CreateOnce("PROBE", "Tests conditional writes.\n");
      if (!status.ok()) return absl::IsAlreadyExists(status) ? absl::OkStatus() : status;
    }
    return UnimplementedError(
        "{}: the server ignores If-None-Match, so two writers could overwrite each other\n"
        "use a server or a version with conditional writes",
        PathOf(""));
  }

  absl::Status Create(const std::string& name, std::string_view bytes) override {
    const absl::Status status = CreateOnce(name, bytes);
    return absl::IsAlreadyExists(status) ? CheckHasBytes(name, bytes) : status;
  }

  absl::Status Put(const std::string& name, std::string_view bytes) override {
    return Call(name, {.method = "PUT", .target = TargetOf(name), .body = bytes}).status();
  }

  absl::StatusOr<std::string> Get(const std::string& name, uint64_t size_max) override {
    ASSIGN_OR_RETURN(S3Reply reply,
                     Call(name, {.target = TargetOf(name), .reply_bytes_max = size_max}));
    return std::move(reply.body);
  }

  // Some versions of libcurl sign the '+' in continuation tokens wrongly. So a token is used only
  // after a page without objects.
  absl::Status List(const Listing& listing, ObjectVisitor visit) override {
    const std::string prefix = settings_.prefix + vfs::JoinPath(listing.folder, "");
    std::string after = listing.after.empty() ? "" : settings_.prefix + listing.after;
    std::string token;
    for (int empty_pages = 0; empty_pages < kEmptyPagesMax;) {
      std::string target = "/?";
      if (!token.empty()) target += "continuation-token=" + PercentEncoded(token) + "&";
      target += listing.folder.empty() ? "delimiter=%2F&list-type=2" : "list-type=2";
      if (!prefix.empty()) target += "&prefix=" + PercentEncoded(prefix);
      if (after > prefix) target += "&start-after=" + PercentEncoded(after);
      ASSIGN_OR_RETURN(const S3Reply reply, Call(listing.folder, {.target = target}));
      absl::StatusOr<ListingPage> page = ParseListingPage(reply);
      if (!page.ok()) return Named(listing.folder, page.status());
      std::erase_if(page->objects, [&](const ObjectInfo& object) {
        return object.name <= after || !object.name.starts_with(prefix);
      });
      for (ObjectInfo& object : page->objects) {
        after = object.name;
        if (after.ends_with('/')) continue;  // Other tools make such marks for folders.
        object.name.erase(0, settings_.prefix.size());
        ASSIGN_OR_RETURN(const bool goes_on, visit(object));
        if (!goes_on) return absl::OkStatus();
      }
      if (!page->has_more) return absl::OkStatus();
      const bool is_empty = page->objects.empty();
      if (is_empty && (page->continuation_token.empty() || page->continuation_token == token))
        break;
      token = is_empty ? page->continuation_token : "";
      empty_pages += is_empty ? 1 : 0;
    }
    return InternalError(
        "{}: the listing doesn't advance\nuse a server that supports ListObjectsV2",
        PathOf(listing.folder));
  }

  absl::Status Delete(const std::string& name) override {
    const absl::Status status = Call(name, {.method = "DELETE", .target = TargetOf(name)}).status();
    return absl::IsNotFound(status) ? absl::OkStatus() : status;
  }

  std::string PathOf(std::string_view name) const override {
    std::string path =
        fmt::format("{}{}/{}{}", kS3Scheme, settings_.bucket, settings_.prefix, name);
    if (name.empty()) path.pop_back();
    return path;
  }

 private:
  std::string TargetOf(const std::string& name) const {
    return "/" + PercentEncoded(settings_.prefix + name, "/");
  }

  absl::Status Named(const std::string& name, const absl::Status& status) const {
    return {status.code(), fmt::format("{}: {}", PathOf(name), StdView(status.message()))};
  }

  absl::Status CreateOnce(const std::string& name, std::string_view bytes) {
    return Call(name,
                {.method = "PUT", .target = TargetOf(name), .body = bytes, .only_if_absent = true})
        .status();
  }

  absl::StatusOr<S3Reply> Call(const std::string& name, S3Request request) {
    request.stall_max = kFirstStallMax;
    Retry retry(clock_, {.pause = FirstPause(),
                         .pause_max = kRetryPauseMax,
                         .retries_max = settings_.attempts_max - 1});
    for (int attempts = 1;; ++attempts) {
      absl::StatusOr<S3Reply> reply = Attempt(request);
      if (absl::IsPermissionDenied(reply.status())) {
        RenewCredentials();
        reply = Attempt(request);
      }
      if (reply.ok()) return reply;
      const absl::Status& status = reply.status();
      if (absl::IsDeadlineExceeded(status)) {
        request.stall_max = std::min(2 * request.stall_max, kLastStallMax);
      } else if (!absl::IsUnavailable(status)) {
        return Named(name, status);
      }
      const bool is_hopeless = !is_reachable_ && attempts >= kAttemptsWhileUnreachable;
      if (!is_hopeless && !options_.is_stopping() && retry.Pause()) continue;
      is_reachable_ = false;
      return UnavailableError(
          "{}: {} is unavailable: {} (attempt {})\n"
          "check AWS_ENDPOINT_URL, AWS_REGION, the network and the server; then try again",
          PathOf(name), settings_.bucket_url, StdView(status.message()), attempts);
    }
  }

  // Requests that have failed together don't return together.
  absl::Duration FirstPause() {
    MutexLock lock(mutex_);
    return absl::Milliseconds(50 + random_.Uniform(100));
  }

  absl::StatusOr<S3Reply> Attempt(const S3Request& request) {
    S3Settings settings = settings_;
    std::unique_ptr<S3Connection> connection;
    {
      MutexLock lock(mutex_);
      settings.credentials = credentials_;
      if (idle_.empty()) idle_.push_back(std::make_unique<S3Connection>(clock_));
      connection = std::move(idle_.back());
      idle_.pop_back();
    }
    absl::StatusOr<S3Reply> reply = connection->Send(request, settings);
    if (!reply.ok()) return reply;
    is_reachable_ = true;
    {
      MutexLock lock(mutex_);
      idle_.push_back(std::move(connection));
    }
    RETURN_IF_ERROR(StatusOfReply(*reply, settings));
    return reply;
  }

  void RenewCredentials() {
    const absl::StatusOr<S3Settings> settings = options_.load_settings();
    MutexLock lock(mutex_);
    if (settings.ok()) credentials_ = settings->credentials;
  }

  const S3Options options_;
  const S3Settings settings_;
  Clock& clock_;
  std::atomic<bool> is_reachable_ = false;
  Mutex mutex_;
  S3Credentials credentials_ ABSL_GUARDED_BY(mutex_);
  Random random_ ABSL_GUARDED_BY(mutex_){clock_.MonotonicNanos()};
  std::vector<std::unique_ptr<S3Connection>> idle_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

absl::StatusOr<std::shared_ptr<ObjectStore>> OpenS3Store(S3Options options, Clock& clock) {
  ASSIGN_OR_RETURN(S3Settings settings, options.load_settings());
  auto store = std::make_shared<S3Store>(std::move(options), std::move(settings), clock);
  RETURN_IF_ERROR(store->Probe());
  return store;
}

}  // namespace nokv::backup
