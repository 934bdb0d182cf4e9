#pragma once

#include "net/http/message.hpp"

#include <cstdint>
#include <expected>
#include <string>

// Finds the conditions of a request (RFC 9110 §13.1) that its route would not evaluate. A write
// with such a condition must be refused, because the client would take its success as proof that
// the condition was true.

namespace graftd::http {

// The conditions that a route evaluates.
enum class Conditions : std::uint8_t {
  none,
  entity_tag,  // One If-Match or If-None-Match field.
};

// Fails with the message for a 400 response if `request` has a condition beyond `evaluated`. GET
// and HEAD, which change nothing, always pass.
std::expected<void, std::string> validate_conditions(const Request& request, Conditions evaluated);

}  // namespace graftd::http
