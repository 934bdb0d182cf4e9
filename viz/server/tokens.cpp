#include "viz/server/tokens.hpp"

#include "net/encoding/text.hpp"
#include "store/files/read_file.hpp"

#include <fmt/format.h>

#include <array>
#include <filesystem>
#include <sstream>

namespace graftd::viz::server {
namespace {

constexpr std::size_t name_bytes_max = 64;
constexpr std::size_t hash_digits = 64;
constexpr std::size_t token_file_bytes_max = 1 << 20;

bool is_sha256_hex(std::string_view text) {
  return text.size() == hash_digits &&
         text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

}  // namespace

std::string_view name_of(Permission permission) {
  constexpr std::array<std::string_view, 4> names = {"none", "ingest", "view", "command"};
  return names.at(static_cast<std::size_t>(permission));
}

std::optional<Permission> parse_permission(std::string_view name) {
  for (const Permission permission : {Permission::ingest, Permission::view, Permission::command}) {
    if (name == name_of(permission)) {
      return permission;
    }
  }
  return std::nullopt;
}

bool permits(Permission granted, Permission required) {
  return required == Permission::none || granted == required ||
         (granted == Permission::command && required == Permission::view);
}

bool is_valid_token_name(std::string_view name) {
  constexpr std::string_view allowed =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
  return !name.empty() && name.size() <= name_bytes_max &&
         name.find_first_not_of(allowed) == std::string_view::npos;
}

std::string format_token_line(const Token& token) {
  return fmt::format("{} {} {}\n", token.name, name_of(token.permission), token.hash);
}

TokenList parse_tokens(const std::string& text) {
  TokenList list;
  std::istringstream lines(text);
  std::string line;
  for (std::size_t line_number = 1; std::getline(lines, line); ++line_number) {
    line = line.substr(0, line.find('#'));
    list.is_text = list.is_text && net::is_text(line);
    std::istringstream fields(line);
    Token token;
    std::string permission;
    std::string extra;
    fields >> token.name >> permission >> token.hash >> extra;
    token.permission = parse_permission(permission).value_or(Permission::none);
    if (is_valid_token_name(token.name) && token.permission != Permission::none &&
        is_sha256_hex(token.hash) && extra.empty()) {
      list.tokens.push_back(std::move(token));
    } else if (!token.name.empty() && list.first_invalid_line == 0) {
      list.first_invalid_line = line_number;
    }
  }
  return list;
}

std::optional<std::string> read_token_file(const std::string& path) {
  // Opening a pipe could block the event loop.
  if (std::error_code ignored; !std::filesystem::is_regular_file(path, ignored)) {
    return std::nullopt;
  }
  const auto bytes = store::read_file(path, token_file_bytes_max);
  return bytes ? std::optional(std::string(net::skip_byte_order_mark(*bytes))) : std::nullopt;
}

}  // namespace graftd::viz::server
