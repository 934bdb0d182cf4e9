#pragma once

#include <string>
#include <string_view>

namespace graftd {

// A word as it is typed into a shell. `plain_too` are characters that the shell is to see: "~" when
// it shall find the home directory.
std::string for_shell(const std::string& word, std::string_view plain_too = "");

// For what quotes a line that was not understood: "https://***@host" for each URL with a login.
std::string with_logins_hidden(std::string text);

}  // namespace graftd
