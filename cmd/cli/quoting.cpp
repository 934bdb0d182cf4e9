#include "cmd/cli/quoting.hpp"

namespace graftd {

std::string for_shell(const std::string& word, std::string_view plain_too) {
  const std::string plain =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_=+:,./@%" +
      std::string(plain_too);
  if (!word.empty() && word.find_first_not_of(plain) == std::string::npos) {
    return word;
  }
  std::string text = "'";
  for (const char c : word) {
    text += c == '\'' ? std::string("'\\''") : std::string(1, c);
  }
  return text + "'";
}

std::string with_logins_hidden(std::string text) {
  constexpr std::string_view mark = "://";
  for (std::size_t begin = text.find(mark); begin != std::string::npos;
       begin = text.find(mark, begin)) {
    begin += mark.size();
    const std::size_t at = text.rfind('@', text.find_first_of(" \n", begin));
    if (at != std::string::npos && at > begin) {
      text.replace(begin, at - begin, "***");
    }
  }
  return text;
}

}  // namespace graftd
