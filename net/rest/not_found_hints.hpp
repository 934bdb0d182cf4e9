#pragma once

#include <string>
#include <string_view>

namespace graftd::rest {

// Returns the 404 message for a path that matches no route, for example "no endpoint at /livez/;
// write it as /livez". Lists all endpoints if no hint applies.
std::string not_found_message(std::string_view path);

}  // namespace graftd::rest
