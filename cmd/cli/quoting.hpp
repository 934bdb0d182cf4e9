#pragma once

#include <string>
#include <string_view>

namespace graftd::cli {

// A word as it is typed into a shell. `plain_too` are characters that the shell is to see: "~" when
// it shall find the home directory.
std::string shell_quote(const std::string& word, std::string_view extra_safe_chars = "");

// For what quotes a line that was not understood: "https://***@host" for each URL with a login.
std::string redact_url_credentials(std::string text);

}  // namespace graftd::cli
