#pragma once

#include "net/api/routes.hpp"

#include <string>
#include <string_view>

namespace graftd::api {

// What programs that write programs want to know of the API: an OpenAPI document (3.0.3) of all
// routes, made out of the table by which they are found. What that table does not tell stands in
// net/api/openapi.cpp; test/net/api/openapi_test.cpp sees to it that neither has more than the
// other.
std::string openapi_document(std::string_view version);

}  // namespace graftd::api
