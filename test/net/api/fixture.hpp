#pragma once

#include "net/api/routes.hpp"

#include <boost/json/value.hpp>

#include <string>
#include <string_view>

namespace graftd::test {

// As the server gives it to the API; `target` may have a query.
http::Request make_request(std::string method, const std::string& target, std::string body = "");
http::Request with_header(http::Request request,
                          std::string name,
                          std::string value);  // one more header

// What read_api makes of it; the test ends here when that is a refusal.
api::Call parse_call(
    const http::Request& request,
    const api::Limits& limits = {});  // The refusal; the test ends here when it is none.
http::Response expect_rejection(const http::Request& request, const api::Limits& limits = {});

// The answer to it in term 7, at index 42.
http::Response render_for(const http::Request& request, kv::Response body);

boost::json::value error_json(const http::Response& response);
// "(none)" when there is none.
std::string header_value(const http::Response& response, std::string_view name);

}  // namespace graftd::test
