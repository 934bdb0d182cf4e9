#include "viz/server/explain.hpp"

#include "test/viz/fixture.hpp"
#include "test/viz/server/fixture.hpp"
#include "viz/explain/summary.hpp"

#include <doctest/doctest.h>

#include <string>
#include <vector>

using namespace graftd;
using namespace graftd::test;

namespace {

constexpr const char* form_type = "multipart/form-data; boundary=----x7";

// As a browser's FormData sends files.
std::string form_of(const std::vector<std::pair<std::string, std::string>>& files) {
  std::string body;
  for (const auto& [name, bytes] : files) {
    body += "------x7\r\nContent-Disposition: form-data; name=\"f\"; filename=\"" + name +
            "\"\r\nContent-Type: text/plain\r\n\r\n" + bytes + "\r\n";
  }
  return body + "------x7--\r\n";
}

std::string line_at(int second, const std::string& message) {
  return R"({"level":"info","ts":"2026-12-18T21:17:0)" + std::to_string(second) +
         R"(.000Z","caller":"raft/raft.go:1","msg":")" + message + "\"}\n";
}

const std::string log_text = line_at(1, "3b6b became candidate at term 3") +
                             line_at(1, "3b6b became leader at term 3") +
                             line_at(5, "3b6b became follower at term 4") + "no log line\n";

std::string posted(const Vizor& vizor, const std::string& body, const std::string& headers = "") {
  RawClient client(vizor.port);
  client.send(
      "POST /api/explain HTTP/1.1\r\nHost: localhost\r\nContent-Type: " + std::string(form_type) +
      "\r\n" + headers + "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body);
  return client.answer();
}

}  // namespace

TEST_CASE("a form is taken apart into its files") {
  const std::string body = form_of({{"a.log", "one\r\n"}, {"b.log", ""}});
  const auto files = viz::files_in_form(form_type, body);
  REQUIRE(files);
  REQUIRE(files->size() == 2);
  CHECK(files->at(0).name == "a.log");
  CHECK(files->at(0).bytes == "one\r\n");
  CHECK(files->at(1).bytes.empty());
  CHECK_FALSE(viz::files_in_form(form_type, body.substr(0, body.size() - 20)));
  CHECK_FALSE(viz::files_in_form(form_type, ""));
  CHECK_FALSE(viz::files_in_form("text/plain", body));
}

TEST_CASE("dropped logs are answered with their story, and then their events") {
  const Vizor vizor;
  const std::string answer = posted(vizor, form_of({{"node0.log", log_text}}));
  REQUIRE(status_of(answer) == 200);
  const std::vector<std::string> lines = lines_of(body_of(answer));
  REQUIRE(lines.size() == 4);
  const boost::json::object head = parse(lines[0]).as_object();
  CHECK(head.at("source") == "1 file of etcd");
  CHECK(head.at("lines") == 4);
  CHECK(head.at("unparsed") == 1);
  CHECK(head.at("story").as_object().contains("incidents"));
  const boost::json::object event = parse(lines[2]).as_object();
  CHECK(event.at("type") == "role.change");
  CHECK(event.at("node") == "node0");
  CHECK(event.at("term") == 3);
  CHECK(event.at("id") == "node0.log:2");
  CHECK(event.at("inferred").at("role") == "leader");
  CHECK(event.at("text") == "node0: 3b6b became leader at term 3");
}

TEST_CASE("the same files have one story, on the page and in a terminal") {
  std::vector<std::pair<std::string, std::string>> files = {{"node0.log", log_text}};
  SUBCASE("lines that say nothing have no say in it, whatever their time") {
    files.front().second =
        line_at(9, "noise") + log_text + line_at(0, "noise") + line_at(7, "noise");
  }
  for (const char* run : {"leader-paused", "slow-disk"}) {
    SUBCASE(run) {
      files.clear();
      for (const char* name : {"node0.log", "node1.log", "node2.log"}) {
        files.emplace_back(name, reference_file("etcd-logs/" + std::string(run) + "/" + name));
      }
    }
  }
  viz::foreign::Logs logs({.now_us = 1'797'800'000'000'000});
  std::vector<viz::DroppedFile> dropped;
  for (const auto& [name, text] : files) {
    logs.open(name);
    logs.put(text);
    dropped.push_back({name, text});
  }
  logs.finish();
  REQUIRE(logs.figures().lines > 0);
  const std::string told = "\"story\":" + to_json(story_of(logs)) + ",\"checks\"";
  CHECK(viz::explain_files(dropped, 1'797'800'000'000'000).find(told) != std::string::npos);
}

TEST_CASE("the rules that logs can carry are told as vizor's own checks") {
  const std::string own =
      R"({"v":1,"run":"a","node":"n0","inc":1,"seq":1,"hlc":[1797800000000000,0],"wall":1797800000)"
      R"(000000,"type":"role.change","term":2,"mod":"raft","lvl":"info","d":{"from":"candidate",)"
      R"("to":"leader","votes":["n0"]}})";
  const auto checks_in = [](const std::string& text) {
    const std::string answer = viz::explain_files({{"n0.log", text}}, 1'797'800'000'000'000);
    return parse(lines_of(answer).at(0)).as_object().at("checks").as_array();
  };
  const boost::json::array foreign = checks_in(log_text);
  REQUIRE(foreign.size() == 5);
  CHECK(foreign.at(0).at("title") == "one leader per term");
  CHECK(foreign.at(0).at("verdict") == "holds");
  CHECK(foreign.at(4).at("verdict") == "unknown");
  CHECK(checks_in(own + "\n").size() > 5);
}

TEST_CASE("what is no log is answered with a sentence that says so") {
  const Vizor vizor;
  for (const char* text : {"", "hello\n"}) {
    const std::string answer = posted(vizor, form_of({{"notes.txt", text}}));
    CHECK(status_of(answer) == 400);
    CHECK(body_of(answer).find("no recognized log lines in notes.txt; expected logs of") !=
          std::string::npos);
  }
}

TEST_CASE("what is no form, and pages of others, are refused") {
  const Vizor vizor;
  CHECK(status_of(posted(vizor, "hello")) == 400);
  CHECK(status_of(posted(vizor, form_of({}))) == 400);
  CHECK(status_of(vizor.get("/api/explain")) == 405);
  const std::string foreign =
      posted(vizor, form_of({{"node0.log", log_text}}), "Origin: http://example.com\r\n");
  CHECK(status_of(foreign) == 403);
}
