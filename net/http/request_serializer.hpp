#pragma once

#include "net/http/message.hpp"

#include <expected>
#include <string>
#include <string_view>

namespace graftd::http {

// Returns the method, target, headers and body of `request` as an HTTP/1.1 message for `host`. Adds
// Host and Content-Length. Unless `request` has its own, also adds User-Agent and, for a `token`
// that is not empty, Authorization. Fails with a message for the user if any of the text could
// inject a header or a second request, or if a header is too long.
std::expected<std::string, std::string> serialize_request(const Request& request,
                                                          std::string_view host,
                                                          std::string_view token = {});

}  // namespace graftd::http
