#include "net/rest/openapi.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/value.hpp>
#include <doctest/doctest.h>

#include <set>
#include <string>
#include <utility>

// Tests that the OpenAPI document matches the implemented routes.

using namespace graftd::rest;
using namespace graftd;

namespace {

namespace json = boost::json;

const json::object& document() {
  static const json::value parsed = json::parse(openapi_document("1.2.3"));
  return parsed.as_object();
}

// Returns a key such as "GET /v1/kv/*": the method in upper case, and the path with "*" in place of
// its first parameter and everything after it.
std::string route_key(std::string method, std::string path) {
  for (char& c : method) {
    c = static_cast<char>(c >= 'a' && c <= 'z' ? c - ('a' - 'A') : c);
  }
  return method + " " +
         (path.find('{') == std::string::npos ? path : path.substr(0, path.find('{')) + "*");
}

}  // namespace

TEST_CASE("the OpenAPI document lists exactly the implemented routes") {
  std::multiset<std::string> documented;
  for (const auto& [path, operations] : document().at("paths").as_object()) {
    for (const auto& [method, operation] : operations.as_object()) {
      documented.insert(route_key(std::string(method), std::string(path)));
    }
  }
  std::multiset<std::string> implemented;
  for (const RouteInfo& route : list_routes()) {
    implemented.insert(std::string(route.method) + " " + std::string(route.pattern));
  }
  CHECK(documented == implemented);
}

TEST_CASE("each operation has a summary, and each parameter outside the path has a description") {
  std::size_t parameters = 0;
  for (const auto& [path, operations] : document().at("paths").as_object()) {
    for (const auto& [method, operation] : operations.as_object()) {
      const std::string name = std::string(method) + " " + std::string(path);
      CAPTURE(name);
      CHECK(!operation.at("summary").as_string().empty());
      for (const json::value& parameter : operation.at("parameters").as_array()) {
        CAPTURE(std::string(parameter.at("name").as_string()));
        const bool is_in_path = parameter.at("in").as_string() == "path";
        CHECK((is_in_path || !parameter.at("description").as_string().empty()));
        ++parameters;
      }
    }
  }
  CHECK(parameters > 50);
  CHECK(document().at("info").at("version").as_string() == "1.2.3");
}
