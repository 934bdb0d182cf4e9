#pragma once

#include "net/api/routes.hpp"

#include <boost/json/value.hpp>

#include <string>
#include <string_view>

namespace graftd::test {

// As the server gives it to the API; `target` may have a query.
HttpRequest request_of(std::string method, const std::string& target, std::string body = "");
HttpRequest with(HttpRequest request, std::string name, std::string value);  // one more header

// What read_api makes of it; the test ends here when that is a refusal.
ApiCall call_of(const HttpRequest& request,
                const ApiLimits& limits = {});  // The refusal; the test ends here when it is none.
HttpResponse refusal_of(const HttpRequest& request, const ApiLimits& limits = {});

// The answer to it in term 7, at index 42.
HttpResponse render(const HttpRequest& request, Outcome outcome);

boost::json::value error_of(const HttpResponse& response);
// "(none)" when there is none.
std::string header_of(const HttpResponse& response, std::string_view name);

}  // namespace graftd::test
