// Tests the geo commands.
#include "gateway/command/test_client.h"
#include "gateway/types/test_replies.h"

#include <string>
#include <vector>

namespace nokv::command::geo_commands_test {
namespace {

using types::Bulk;
using types::Strings;

using Texts = std::vector<std::string>;

void AddSicily(Client& client) {
  CHECK(client({"GEOADD", "g", "13.361389", "38.115556", "Palermo", "15.087269", "37.502669",
                "Catania"}) == ":2\r\n");
}

TEST_CASE("GEOADD stores places as scores", "[command]") {
  Client client;
  AddSicily(client);
  CHECK(client({"ZSCORE", "g", "Palermo"}) == Bulk("3479099956230698"));
  CHECK(client({"GEOADD", "g", "XX", "CH", "1", "2", "Palermo", "3", "4", "new"}) == ":1\r\n");
  CHECK(client({"GEOADD", "g", "NX", "5", "6", "Palermo", "3", "4", "new"}) == ":1\r\n");
  CHECK(client({"GEOADD", "g", "NX", "XX", "5", "6", "Palermo"}) == kSyntax);
  CHECK(client({"GEOADD", "g", "5", "6", "a", "7"}) == kSyntax);
  CHECK(client({"GEOADD", "g", "CH", "CH", "CH"}) == kSyntax);
  CHECK(client({"GEOADD", "g", "x", "6", "a"}) == "-ERR value is not a valid float\r\n");
  CHECK(client({"GEOADD", "g", "1", "86", "a"}) ==
        "-ERR invalid longitude,latitude pair 1.000000,86.000000\r\n");
  CHECK(client({"ZCARD", "g"}) == ":3\r\n");
}

TEST_CASE("members have distances, positions and geohashes", "[command]") {
  Client client;
  AddSicily(client);
  CHECK(client({"GEODIST", "g", "Palermo", "Catania"}) == Bulk("166274.1516"));
  CHECK(client({"GEODIST", "g", "Palermo", "Catania", "KM"}) == Bulk("166.2742"));
  CHECK(client({"GEODIST", "g", "Palermo", "none"}) == kNil);
  CHECK(client({"GEODIST", "none", "a", "b", "x"}) ==
        "-ERR unsupported unit provided. please use M, KM, FT, MI\r\n");
  CHECK(client({"GEOHASH", "g", "Palermo", "none"}) == "*2\r\n" + Bulk("sqc8b49rny0") + "$-1\r\n");
  CHECK(client({"GEOPOS", "g", "Palermo", "none"}) ==
        "*2\r\n*2\r\n" + Bulk("13.36138933897018433") + Bulk("38.11555639549629859") + "*-1\r\n");
  client({"HELLO", "3"});
  CHECK(client({"GEOPOS", "g", "Palermo"}) ==
        "*1\r\n*2\r\n,13.36138933897018433\r\n,38.11555639549629859\r\n");
}

TEST_CASE("GEOSEARCH finds members in circles and boxes", "[command]") {
  Client client;
  AddSicily(client);
  CHECK(Strings(client({"GEOSEARCH", "g", "FROMLONLAT", "15", "37", "BYRADIUS", "200", "km",
                        "ASC"})) == Texts{"Catania", "Palermo"});
  CHECK(Strings(client({"GEOSEARCH", "g", "FROMLONLAT", "15", "37", "BYBOX", "400", "400", "km",
                        "DESC", "WITHDIST"})) ==
        Texts{"Palermo", "190.4424", "Catania", "56.4413"});
  CHECK(Strings(client({"GEOSEARCH", "g", "FROMMEMBER", "Palermo", "BYRADIUS", "1", "mi"})) ==
        Texts{"Palermo"});
  CHECK(Strings(client({"GEORADIUS", "g", "15", "37", "200", "km", "COUNT", "1"})) ==
        Texts{"Catania"});
  CHECK(client({"GEORADIUSBYMEMBER_RO", "g", "Catania", "1", "ft", "WITHHASH"}) ==
        "*1\r\n*2\r\n" + Bulk("Catania") + ":3479447370796909\r\n");
  CHECK(client({"GEOSEARCH", "none", "FROMMEMBER", "a", "BYRADIUS", "1", "m"}) == "*0\r\n");
  CHECK(client({"GEOSEARCH", "g", "FROMMEMBER", "a", "BYRADIUS", "1", "m"}) ==
        "-ERR could not decode requested zset member\r\n");
  CHECK(client({"GEORADIUS_RO", "g", "15", "37", "200", "km", "STORE", "x"}) == kSyntax);
}

TEST_CASE("results of searches can be stored", "[command]") {
  Client client;
  AddSicily(client);
  CHECK(client({"GEOSEARCHSTORE", "near", "g", "FROMLONLAT", "15", "37", "BYRADIUS", "100",
                "km"}) == ":1\r\n");
  CHECK(client({"ZSCORE", "near", "Catania"}) == Bulk("3479447370796909"));
  CHECK(client({"GEORADIUSBYMEMBER", "g", "Palermo", "200", "km", "STOREDIST", "near"}) ==
        ":2\r\n");
  CHECK(Strings(client({"ZRANGE", "near", "0", "-1"})) == Texts{"Palermo", "Catania"});
  CHECK(client({"GEORADIUS", "none", "1", "2", "3", "m", "STORE", "near"}) == ":0\r\n");
  CHECK(client({"EXISTS", "near"}) == ":0\r\n");
}

TEST_CASE("a search in a large sorted set reads only a part of it", "[command]") {
  Client client;
  std::vector<std::string> texts = {"GEOADD", "g"};
  for (int i = 0; i < 2000; ++i) {
    texts.push_back(std::to_string(i % 50 * 3 - 75));
    texts.push_back(std::to_string(i / 50 * 2 - 40));
    texts.push_back("m" + std::to_string(i));
  }
  CHECK(client.Run({texts.begin(), texts.end()}) == ":2000\r\n");
  const uint64_t visited_before = client.keyspace.visited_records();
  CHECK(
      Strings(client({"GEOSEARCH", "g", "FROMMEMBER", "m1025", "BYRADIUS", "420", "km"})).size() ==
      9);
  CHECK(client.keyspace.visited_records() - visited_before < 200);
}

}  // namespace
}  // namespace nokv::command::geo_commands_test
