#include "viz/server/sources/docker_responses.hpp"

#include <doctest/doctest.h>

#include <string>

// Tests the parsing of Docker API responses and the selection of containers.

using namespace graftd::viz::sources;
using namespace graftd::viz;

namespace {

std::string version_response(const std::string& max_version, const std::string& min_version) {
  return R"({"ApiVersion":")" + max_version + R"(","MinAPIVersion":")" + min_version + R"("})";
}

// Parses an inspect response with these labels and environment variables, both given as JSON.
InspectedContainer inspect(const std::string& labels,
                           const std::string& variables = "[]",
                           const ContainerSelector& selector = {}) {
  const auto container = parse_inspection(
      R"({"Name":"/node0","State":{"Running":true,"StartedAt":"2026-11-23T06:49:32Z"},)"
      R"("Config":{"Tty":true,"Labels":)" +
          labels + R"(,"Env":)" + variables + "}}",
      selector);
  REQUIRE(container);
  return *container;
}

}  // namespace

TEST_CASE("the newest API version that both sides support is chosen") {
  struct VersionCase {
    const char* max_version;
    const char* min_version;
    const char* chosen;
  };

  for (const auto& [max_version, min_version, chosen] : {VersionCase{"1.24", "1.12", "1.24"},
                                                         VersionCase{"1.41", "1.12", "1.41"},
                                                         VersionCase{"1.52", "1.44", "1.52"},
                                                         VersionCase{"1.55", "1.40", "1.52"}}) {
    const auto negotiated = negotiate_version(version_response(max_version, min_version));
    REQUIRE(negotiated.has_value());
    CHECK(sources::to_string(*negotiated) == chosen);
  }
}

TEST_CASE("the error for a daemon that is too old or too new includes both versions") {
  const std::string too_old = negotiate_version(version_response("1.23", "1.12")).error();
  CHECK(too_old.find("1.23") != std::string::npos);
  CHECK(too_old.find("1.24") != std::string::npos);
  const std::string too_new = negotiate_version(version_response("1.70", "1.60")).error();
  CHECK(too_new.find("1.60") != std::string::npos);
  CHECK(too_new.find("1.52") != std::string::npos);
  for (const char* response : {"", "[]", "{}", R"({"ApiVersion":17})", R"({"ApiVersion":"x.y"})"}) {
    CHECK_FALSE(negotiate_version(response).has_value());
  }
}

TEST_CASE("labels and environment variables select containers as in log-pilot") {
  const InspectedContainer labeled = inspect(R"({"aliyun.logs.catalina":"stdout"})");
  CHECK(labeled.selected);
  CHECK(labeled.topic == "catalina");
  CHECK(labeled.name == "node0");
  CHECK(labeled.tty);
  CHECK(labeled.running);
  CHECK(labeled.started_at == "2026-11-23T06:49:32Z");
  CHECK(inspect("{}", R"(["PATH=/bin","aliyun_logs_app=stdout"])").topic == "app");
  CHECK_FALSE(inspect(R"({"aliyun.logs.catalina.tags":"stdout"})").selected);
  CHECK_FALSE(inspect(R"({"aliyun.logs.catalina":"/var/log/x"})").selected);
  CHECK_FALSE(inspect("null", "null").selected);
  CHECK(inspect(R"({"acme.logs.x":"stdout"})", "[]", {.label_prefix = "acme"}).selected);
  CHECK(inspect("{}", "[]", {.all = true}).selected);
  // With two matching labels, the first one determines the topic.
  CHECK(inspect(R"({"aliyun.logs.a":"stdout","aliyun.logs.b":"stdout"})").topic == "a");
}

TEST_CASE("a Compose container is named after its service") {
  CHECK(inspect(R"({"com.docker.compose.service":"web",)"
                R"("com.docker.compose.container-number":"1"})")
            .name == "web");
  CHECK(inspect(R"({"com.docker.compose.service":"web",)"
                R"("com.docker.compose.container-number":"2"})")
            .name == "web-2");
}

TEST_CASE("a container list is parsed leniently") {
  const auto list = parse_container_list(
      R"([{"Id":"abc","Names":["/node0"]},{"Id":"def","Names":null},{"no":"id"},7])");
  REQUIRE(list);
  REQUIRE(list->size() == 2);
  CHECK(list->at(0).name == "node0");
  CHECK(list->at(1).name.empty());
  CHECK_FALSE(parse_container_list(R"({"message":"no"})"));
  CHECK_FALSE(parse_container_list("nonsense"));
}

TEST_CASE("the daemon's error message is extracted from JSON or plain text") {
  CHECK(parse_error_message(R"({"message":"no such container"})") == "no such container");
  CHECK(parse_error_message("plain words") == "plain words");
}
