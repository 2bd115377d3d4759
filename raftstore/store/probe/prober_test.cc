#include "raftstore/store/probe/prober.h"

#include "raftstore/store/requests/answers.h"
#include "raftstore/store/test_cluster.h"

namespace nokv::store::prober_test {
namespace {

// A prober for store 1.
struct Probed {
  void Send(kv::v1::Command command, absl::Duration timeout, Done then) {
    ++sent;
    reply = cluster.Submit(1, std::move(command));
    left = timeout;
    done = std::move(then);
  }

  pd::v1::ProbeReport Pass(
      int seconds, const std::function<void()>& clients = [] {}) {
    constexpr absl::Duration kStep = absl::Milliseconds(100);
    for (int i = 0; i < 10 * seconds; ++i) {
      clients();
      prober.Tick();
      cluster.Pass(kStep);
      left -= kStep;
      if (done == nullptr || (!reply->is_there() && left > absl::ZeroDuration())) continue;
      std::exchange(done, nullptr)(reply->answer.value_or(UnavailableError("late")));
    }
    pd::v1::ProbeReport report;
    prober.Fill(report);
    return report;
  }

  TestCluster cluster{{TestCluster::Region(1, "", "")}, {.sleep_after = absl::Seconds(1)}};
  Prober prober{cluster.node(1).store->ident(), cluster.clock(),
                std::bind_front(&Probed::Send, this)};
  int sent = 0;
  ReplyPtr reply;
  absl::Duration left;
  Done done;
};

}  // namespace

TEST_CASE("probes wake no region and leave no keys", "[store][probe]") {
  Probed probed;
  probed.cluster.Leader();
  probed.cluster.Pass(absl::Seconds(5));
  const std::string data = probed.cluster.DataOf(1);
  const pd::v1::ProbeReport report =
      probed.Pass(10, [&] { REQUIRE(probed.cluster.StatusOf(1, 1)->is_asleep); });
  CHECK(report.has_worked());
  CHECK(report.failure().empty());
  CHECK(probed.sent == 5);
  CHECK(probed.cluster.DataOf(1) == data);
  CHECK(probed.cluster.pd(1).store_heartbeats.back().stats().hot_keys().empty());
}

TEST_CASE("probes of an idle store name the step that fails", "[store][probe]") {
  Probed probed;
  REQUIRE(probed.Pass(8).has_worked());
  const bool is_disk = GENERATE(true, false);
  if (is_disk) probed.cluster.Freeze(1);
  probed.cluster.pd(1).is_away = !is_disk;
  CHECK(probed.Pass(5).failure().empty());
  CHECK_THAT(probed.Pass(4).failure(), Catch::Contains(is_disk ? "disk" : "timestamp"));
  CHECK(probed.cluster.ReportOf(1).disk.is_slow == is_disk);
  probed.cluster.Thaw(1);
  probed.cluster.pd(1).is_away = false;
  CHECK(probed.Pass(1).failure().empty());
}

TEST_CASE("a region that fails its clients is reported, but overload is not", "[store][probe]") {
  Probed probed;
  kv::v1::CommandResult written;
  written.mutable_prewrite()->mutable_done();
  kv::v1::CommandResult busy;
  *busy.mutable_prewrite()->mutable_region_error() = ServerIsBusy("log", absl::Seconds(1));
  const auto clients = [&] {
    probed.prober.NoteAnswer({.region = 1, .is_write = true}, written);
    probed.prober.NoteAnswer({.region = 2, .is_write = true}, busy);
    probed.prober.NoteAnswer({.region = 3, .is_write = true}, UnavailableError("no commit"));
    probed.prober.NoteAnswer({.region = 3, .is_write = false}, kv::v1::CommandResult());
  };
  CHECK(probed.Pass(7, clients).failing_region_ids().empty());
  const pd::v1::ProbeReport report = probed.Pass(2, clients);
  REQUIRE(report.failing_region_ids_size() == 1);
  CHECK(report.failing_region_ids(0) == 3);
  CHECK(report.region_failure() == "no commit");
  CHECK(probed.sent == 0);
  const bool do_clients_give_up = GENERATE(true, false);
  if (!do_clients_give_up) probed.prober.NoteAnswer({.region = 3, .is_write = true}, written);
  CHECK(probed.Pass(do_clients_give_up ? 6 : 0).failing_region_ids().empty());
}

}  // namespace nokv::store::prober_test
