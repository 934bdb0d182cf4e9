#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// vizor's own tokens: it has to let people in when the cluster that it shows is down. Their file
// has a line "NAME PERMISSION SHA256" for each. A secret is 128 random bits, which no speed of
// guessing finds; a slow hash would only let attackers keep vizor busy.

namespace graftd::viz::server {

// What a token has, and a route needs.
enum class Permission : std::uint8_t { none, ingest, view, command };

std::string_view name_of(Permission permission);
// Of those that a token can have.
std::optional<Permission> parse_permission(std::string_view name);
// Who commands may look. Sending is apart from both.
bool permits(Permission granted, Permission required);

struct Token {
  std::string name;
  Permission permission = Permission::none;
  std::string hash;
};

bool is_valid_token_name(std::string_view name);
std::string format_token_line(const Token& token);

struct TokenList {
  std::vector<Token> tokens;
  // Of the first line that is neither a token nor a comment; 0: none. The others still count.
  std::size_t first_invalid_line = 0;
};

TokenList parse_tokens(const std::string& text);
// Nothing when it cannot be read, or is no plain file of at most 1 MiB.
std::optional<std::string> read_token_file(const std::string& path);

}  // namespace graftd::viz::server
