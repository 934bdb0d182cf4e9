#include "cmd/client/incident.hpp"

#include <boost/json/parse.hpp>
#include <doctest/doctest.h>

#include <cstdlib>
#include <ctime>
#include <string>

// Tests how the client summarizes the latest incident of vizor's incident timeline.

using namespace graftd::client;
using namespace graftd;

namespace {

std::string incident_text(const std::string& timeline, const std::string& node = "node0") {
  const auto line = parse_latest_incident(boost::json::parse(timeline), node);
  return line ? line->text : "nothing";
}

}  // namespace

TEST_CASE("the latest incident is summarized by its title if the node is a member") {
  const std::string timeline = R"({"members":["node0","node1"],"incidents":[
      {"from":1700000000000000,"title":[{"t":"node0","ids":["node0/1/5"]}," stopped. ",
       {"t":"node1"}," took over after 36\u00a0ms."]},
      {"from":1600000000000000,"title":["node0 founded the cluster."]}]})";
  CHECK(incident_text(timeline) == "node0 stopped. node1 took over after 36\u00a0ms.");
  CHECK(parse_latest_incident(boost::json::parse(timeline), "node1")->at_us ==
        1'700'000'000'000'000);
  CHECK(incident_text(timeline, "node7") == "nothing");
}

TEST_CASE("a malformed timeline gives no incident, and control characters become spaces") {
  for (const char* text : {"null",
                           "[]",
                           "{}",
                           R"({"members":["node0"],"incidents":[]})",
                           R"({"members":["node0"],"incidents":[7]})",
                           R"({"members":["node0"],"incidents":[{"title":{}}]})",
                           R"({"members":["node0"],"incidents":[{"title":[7,[],{}]}]})",
                           R"({"members":7,"incidents":[{"title":["It stopped."]}]})"}) {
    CAPTURE(text);
    CHECK(incident_text(text) == "nothing");
  }
  CHECK(incident_text(R"({"members":["node0"],"incidents":[{"title":["a\u001b[2Jb\n"]}]})") ==
        "a [2Jb ");
}

TEST_CASE("the date is printed only if the incident was not today") {
  ::setenv("TZ", "UTC", 1);
  ::tzset();
  const IncidentSummary line{.at_us = 1'700'000'000'000'000, .text = "It stopped."};
  CHECK(to_text(line, line.at_us + 1'000'000) == "22:13:20 It stopped.");
  CHECK(to_text(line, line.at_us + 86'400'000'000) == "2023-11-14 22:13:20 It stopped.");
}
