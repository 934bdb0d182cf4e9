#include "viz/keys/values/value.hpp"

#include "test/viz/keys/values/objects.hpp"
#include "viz/keys/values/json.hpp"
#include "viz/keys/values/kubernetes.hpp"
#include "viz/keys/values/text.hpp"

#include <doctest/doctest.h>

namespace graftd::viz::values {
namespace {

using namespace test;
using Lines = std::vector<std::string>;

std::string scaled(const std::string& kind, std::uint64_t replicas) {
  const std::string managed_fields = bytes_field(17, bytes_field(1, std::to_string(replicas)));
  return kubernetes_object(
      kind, "shop", "web", managed_fields, bytes_field(2, integer_field(1, replicas)));
}

TEST_CASE("the duration of a Lease is read from protobuf and from JSON") {
  const std::string spec = bytes_field(2, bytes_field(1, "holder") + integer_field(2, 137));
  CHECK(lease_duration_seconds(kubernetes_object("Lease", "kube-system", "a", "", spec)) == 137);
  CHECK(lease_duration_seconds(R"({"kind":"Lease","spec":{"leaseDurationSeconds":60}})") == 60);
  CHECK(lease_duration_seconds("k8s:enc:aescbc:v1:key:x") == 0);
}

TEST_CASE("a value that would decode to much more than its size is cut short") {
  std::string numbers = "[0";
  for (int i = 0; i < 100'000; ++i) {
    numbers += ",0";
  }
  const std::string blank_lines(1'400'000, '\n');
  for (const std::string& value : {numbers + "]", blank_lines}) {
    CHECK(describe("key", value).lines.size() == line_count_max + 1);
    CHECK(describe("key", value, value + "\n").lines.back() ==
          " ... only the first 50000 lines were decoded");
  }
  for (int i = 0; i < 2'000'000; ++i) {
    numbers += ",0";
  }
  CHECK(BoundedJson(numbers + "]").is_too_complex());
  CHECK(describe("key", numbers + "]").title == "Text");
}

TEST_CASE("scaling a Deployment to zero names the field and both numbers") {
  const Description diff = describe("k", scaled("Deployment", 0), scaled("Deployment", 5));
  CHECK(diff.title == "Deployment shop/web (v1)");
  CHECK(diff.lines == Lines{"   uid: web", " spec:", "-  replicas: 5", "+  replicas: 0"});
  CHECK(describe("k", scaled("Widget", 0), scaled("Widget", 5)).lines ==
        Lines{"   uid: web", " 2:", "-  1: 5", "+  1: 0"});
}

TEST_CASE("the entries of a map are text, even if they resemble a message") {
  const auto entry = [](const char* key, const char* value) {
    return bytes_field(2, bytes_field(1, key) + bytes_field(2, value));
  };
  const Lines lines =
      describe(
          "k",
          kubernetes_object("ConfigMap", "", "c", "", entry("a", "") + entry("b", "\n\tnine more")))
          .lines;
  CHECK(Lines(lines.begin() + 3, lines.end()) ==
        Lines{"data:", "  a: ", "  b:", "    ", "    \tnine more"});
}

TEST_CASE("values are shown as text, JSON or bytes, and Secrets are recognized") {
  Lines titles;
  for (const std::string& value :
       Lines{"", "a\nb", "{", "[1]", "7", {'\0'}, {"k8s\0\xff", 5}, "k8s:enc:aescbc:v1:one:x"}) {
    titles.push_back(describe("a", value).title);
  }
  CHECK(
      titles ==
      Lines{
          "Empty", "Text", "Text", "JSON", "Text", "Binary", "Binary", "Encrypted by Kubernetes"});
  CHECK(describe("a", R"({"a, \"":[9007199254740993,{ }]} )").lines ==
        Lines{"{", R"(  "a, \"": [)", "    9007199254740993,", "    {}", "  ]", "}"});
  CHECK(describe("a", R"({"kind":"Secret","apiVersion":"v1","metadata":{"name":"db"}})").is_secret);
  CHECK(describe("/r/secrets/a", "x").is_secret);
  CHECK(describe("a", "", kubernetes_object("Secret", "", "db")).is_secret);
  CHECK_FALSE(describe("a", "x").is_secret);
  CHECK(encryption_prefix("k8s:enc:aescbc:v1:one:a:b") == "k8s:enc:aescbc:v1:one:");
}

TEST_CASE("a truncated object is shown as bytes") {
  const std::string whole = scaled("Deployment", 5);
  for (std::size_t size = 4; size < whole.size(); ++size) {
    CHECK(describe("k", whole.substr(0, size)).title == "Binary");
  }
}

TEST_CASE("a diff has the changed lines with their context and their parents") {
  const auto letters = [](std::string_view text) {
    Lines lines;
    for (const char c : text) {
      lines.push_back({c});
    }
    return lines;
  };
  CHECK(diff_lines(letters("abcdefghijk"), letters("aXcdefghijkZ")) ==
        Lines{" a", "-b", "+X", " c", " d", " ...", " j", " k", "+Z"});
  CHECK(diff_lines({"a"}, {"a"}).empty());
  CHECK(diff_lines({"x", "a", " 1", " 2", " 3", " 4"}, {"x", "a", " 1", " 2", " 3", " 5"}) ==
        Lines{" a", " ...", "  2", "  3", "- 4", "+ 5"});
  CHECK(diff_lines(Lines(5000, "a"), Lines(5000, "b")).size() == 10'000);
}

}  // namespace
}  // namespace graftd::viz::values
