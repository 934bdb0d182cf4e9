#include "test/net/rest/fixture.hpp"

#include "net/rest/responses.hpp"

#include <boost/json/parse.hpp>
#include <doctest/doctest.h>

#include <utility>

namespace graftd::test {

http::Request make_request(std::string method, const std::string& target, std::string body) {
  http::Request request;
  request.method = std::move(method);
  request.target = target;
  request.path = target.substr(0, target.find('?'));
  request.query = target.find('?') == std::string::npos ? "" : target.substr(target.find('?') + 1);
  request.body = std::move(body);
  return request;
}

rest::Call parse_call(const http::Request& request, const rest::Limits& limits) {
  auto result = rest::parse_request(request, limits);
  INFO(request.method << " " << request.target << " " << (result ? "" : result.error().body));
  REQUIRE(result.has_value());
  return *std::move(result);
}

boost::json::value error_json(const http::Response& response) {
  return boost::json::parse(response.body).at("error");
}

std::string header_value(const http::Response& response, std::string_view name) {
  const std::string* value = response.header(name);
  return value == nullptr ? "(none)" : *value;
}

http::Response expect_rejection(const http::Request& request, const rest::Limits& limits) {
  auto result = rest::parse_request(request, limits);
  REQUIRE_FALSE(result.has_value());
  return std::move(result).error();
}

http::Request with_header(http::Request request, std::string name, std::string value) {
  request.headers.emplace_back(std::move(name), std::move(value));
  return request;
}

http::Response render_for(const http::Request& request, kv::Response body) {
  const replica::ClientResponse response{
      .id = {1}, .body = std::move(body), .term = {7}, .applied_index = {42}, .leader = {}};
  return rest::render_response(parse_call(request).route, response, {});
}

}  // namespace graftd::test
