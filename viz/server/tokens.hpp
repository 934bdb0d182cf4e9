#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// vizor's access tokens. They are independent of the cluster's users, because operators must be
// able to log in while the cluster is down. The token file has one line "NAME PERMISSION SHA256"
// per token. A fast hash is sufficient because a secret is 128 random bits and cannot be guessed; a
// slow hash would only let attackers keep vizor busy.

namespace graftd::viz::server {

// The access level that a vizor token grants or an HTTP route requires.
//   none     a public route, or a client without valid credentials
//   ingest   post events and logs
//   view     use the web UI and read the API
//   command  view, and also inject faults and change the store from the web UI
enum class Permission : std::uint8_t { none, ingest, view, command };

// Returns the name of `permission` as written in the token file: "none", "ingest", "view" or
// "command".
std::string_view name_of(Permission permission);
// Parses "ingest", "view" or "command". Returns nullopt for any other name, including "none", which
// a token cannot have.
std::optional<Permission> parse_permission(std::string_view name);
// Returns true if a client with the `granted` permission may use a route that needs `required`.
// Every client satisfies `none`, and `command` includes `view`; otherwise the two must be equal. In
// particular, `ingest` neither includes nor is included in the others.
bool permits(Permission granted, Permission required);

// One entry of vizor's token file. The secret itself is not stored.
struct Token {
  std::string name;  // Identifies the token's holder in the audit log.
  Permission permission = Permission::none;
  std::string hash;  // SHA-256 of the secret, as 64 lowercase hex digits.
};

// Returns true if `name` consists of 1 to 64 ASCII letters, digits, '.', '_' or '-'.
bool is_valid_token_name(std::string_view name);
// Returns the token file line for `token`: "NAME PERMISSION SHA256" and a newline.
std::string format_token_line(const Token& token);

// The result of parse_tokens(): the valid tokens of a token file, and the position of its first
// error.
struct TokenList {
  std::vector<Token> tokens;
  // The 1-based number of the first line that is not a token, a comment or blank; 0 if there is
  // none.
  std::size_t first_invalid_line = 0;
  bool is_text = true;  // False if a line is not UTF-8 outside its comment.
};

// Parses the contents of a token file: one "NAME PERMISSION SHA256" per line, with comments
// starting at '#'. Invalid lines are skipped, and the first one is reported in the result.
TokenList parse_tokens(const std::string& text);
// Returns the contents of the token file at `path` without a byte order mark, or nullopt if it is
// unreadable, not a regular file, or larger than 1 MiB.
std::optional<std::string> read_token_file(const std::string& path);

}  // namespace graftd::viz::server
