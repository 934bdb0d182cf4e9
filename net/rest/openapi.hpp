#pragma once

#include "net/rest/routes.hpp"

#include <string>
#include <string_view>

namespace graftd::rest {

// Returns the OpenAPI 3.0.3 description of the HTTP API as JSON, with `version` as the API version.
// It is generated from the route table and from the summaries in openapi.cpp;
// test/net/rest/openapi_test.cpp checks that both list the same routes.
std::string openapi_document(std::string_view version);

// Returns true if the document declares the query parameter `name` as a boolean.
bool is_boolean_parameter(std::string_view name);

}  // namespace graftd::rest
