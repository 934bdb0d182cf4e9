#include "viz/server/tokens.hpp"

#include <array>
#include <filesystem>
#include <fstream>
#include <sstream>

namespace graftd::viz {
namespace {

constexpr std::size_t name_bytes_max = 64;
constexpr std::size_t hash_digits = 64;
constexpr std::size_t token_file_bytes_max = 1 << 20;

bool is_hash(std::string_view text) {
  return text.size() == hash_digits &&
         text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

}  // namespace

std::string_view name_of(Right right) {
  constexpr std::array<std::string_view, 4> names = {"none", "ingest", "view", "command"};
  return names.at(static_cast<std::size_t>(right));
}

std::optional<Right> read_right(std::string_view name) {
  for (const Right right : {Right::send, Right::look, Right::command}) {
    if (name == name_of(right)) {
      return right;
    }
  }
  return std::nullopt;
}

bool covers(Right held, Right needed) {
  return needed == Right::none || held == needed ||
         (held == Right::command && needed == Right::look);
}

bool is_token_name(std::string_view name) {
  constexpr std::string_view allowed =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
  return !name.empty() && name.size() <= name_bytes_max &&
         name.find_first_not_of(allowed) == std::string_view::npos;
}

std::string line_of(const Token& token) {
  return token.name + " " + std::string(name_of(token.right)) + " " + token.hash + "\n";
}

TokenList read_tokens(const std::string& text) {
  TokenList list;
  std::istringstream lines(text);
  std::string line;
  for (std::size_t number = 1; std::getline(lines, line); ++number) {
    std::istringstream words(line.substr(0, line.find('#')));
    Token token;
    std::string right;
    std::string more;
    words >> token.name >> right >> token.hash >> more;
    token.right = read_right(right).value_or(Right::none);
    if (is_token_name(token.name) && token.right != Right::none && is_hash(token.hash) &&
        more.empty()) {
      list.tokens.push_back(std::move(token));
    } else if (!token.name.empty() && list.unreadable_line == 0) {
      list.unreadable_line = number;
    }
  }
  return list;
}

std::optional<std::string> read_token_file(const std::string& path) {
  std::error_code error;
  const std::uintmax_t size = std::filesystem::file_size(path, error);
  if (error || size > token_file_bytes_max) {
    return std::nullopt;
  }
  const std::ifstream file(path);
  std::ostringstream text;
  text << file.rdbuf();
  return file ? std::optional(text.str()) : std::nullopt;
}

}  // namespace graftd::viz
