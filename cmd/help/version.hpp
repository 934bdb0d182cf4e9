#pragma once

#include <string>

// The output of `graftd version`, which lists the linked libraries so that an operator can tell
// whether a security advisory applies.

namespace graftd::help {

// Returns "graftd VERSION" on the first line, followed by one line for each library, such as
// "OpenSSL 3.0.17 (dynamic)".
std::string version_text();

// Returns the same information as one line of JSON:
// {"version":"0.1.0","libraries":[{"name":"OpenSSL","version":"3.0.17","linkage":"dynamic"},...]}
std::string version_json();

}  // namespace graftd::help
