#include "gateway/server/announcer.h"

#include <catch2/catch.hpp>

#include <vector>

namespace nokv::server {
namespace {

TEST_CASE("the format of a gateway's card stays as it is", "[server]") {
  const command::GatewayCard card{.id = "i",
                                  .host = "h",
                                  .port = 1,
                                  .started_ms = 2,
                                  .term = 3,
                                  .is_leaving = true,
                                  .has_cluster = true};
  CHECK(EncodeCard(card) ==
        "*11\r\n$7\r\ngateway\r\n$1\r\ni\r\n$4\r\nnokv\r\n$1\r\nh\r\n$1\r\n1\r\n$1\r\n2\r\n"
        "$1\r\n3\r\n$1\r\n0\r\n$1\r\n1\r\n$1\r\n1\r\n$1\r\n0\r\n");
  std::vector<std::string_view> words = {"gateway", "i", "nokv", "h", "1", "2",
                                         "3",       "0", "1",    "1", "0"};
  CHECK(DecodeCard(words) == card);
  words.emplace_back("newer");
  CHECK(DecodeCard(words) == card);
  words.back() = "2";
  CHECK(DecodeCard(words)->by_faults == command::Impairment::kBadService);
  CHECK(EncodeCard(*DecodeCard(words)) == "*12" + EncodeCard(card).substr(3) + "$1\r\n2\r\n");
  for (const char* word : {"s", "4", "5"}) words.emplace_back(word);
  CHECK(EncodeCard(*DecodeCard(words)) ==
        "*15" + EncodeCard(card).substr(3) + "$1\r\n2\r\n$1\r\ns\r\n$1\r\n4\r\n$1\r\n5\r\n");
  CHECK_FALSE(DecodeCard(std::span(words).first(10)));
  words[4] = GENERATE("65536", "-1", "x");
  CHECK_FALSE(DecodeCard(words));
}

TEST_CASE("a card is sent when it changes and regularly, and a new master once", "[server]") {
  command::GatewayMembership membership;
  command::Outbox outbox;
  Announcer announcer(membership, outbox);
  membership.SetOwn({.id = "A", .host = "a", .port = 1});
  membership.NoteList({2});
  membership.NoteCard(2, {.id = "B", .host = "b", .port = 2});
  const std::string first = announcer.Announce(1000);
  CHECK(first == EncodeCard(membership.own()));
  CHECK_FALSE(announcer.IsDue(1001));
  CHECK(announcer.Announce(1100).empty());
  CHECK_FALSE(announcer.Announce(1000 + Announcer::kCardPeriodMs).empty());
  CHECK(outbox.empty());

  membership.Leave();
  CHECK(announcer.IsDue(1401));
  CHECK_FALSE(announcer.Announce(1401).empty());
  CHECK(announcer.Announce(1402).empty());
  const std::vector<command::Message> messages = outbox.Take();
  REQUIRE(messages.size() == 1);
  CHECK(messages[0].channel == "+switch-master");
  CHECK(messages[0].payload == "nokv a 1 b 2");

  membership.NoteList({2, 3});
  membership.NoteCard(3,
                      {.id = "C", .host = "c", .port = 3, .sentinel_port = 4, .replica_port = 5});
  const auto events = [&] {
    announcer.Announce(1403);
    std::string text;
    for (const auto& event : announcer.events()) text += event.channel + " " + event.payload + ";";
    return text;
  };
  CHECK(events() == "+slave slave c:5 c 5 @ nokv b 2;+sentinel sentinel C c 4 @ nokv b 2;");
  membership.NoteClosed(3);
  CHECK(events() == "+sdown slave c:5 c 5 @ nokv b 2;+sdown sentinel C c 4 @ nokv b 2;");
  CHECK(outbox.empty());
}

}  // namespace
}  // namespace nokv::server
