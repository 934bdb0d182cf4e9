#pragma once

#include "net/api/routes.hpp"

#include <string>
#include <string_view>

namespace graftd::api {

// Returns the OpenAPI 3.0.3 description of the HTTP API as JSON, with `version` as the API version.
// It is generated from the route table and from the summaries in openapi.cpp;
// test/net/api/openapi_test.cpp checks that both list the same routes.
std::string openapi_document(std::string_view version);

}  // namespace graftd::api
