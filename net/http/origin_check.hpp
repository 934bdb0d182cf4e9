#pragma once

#include "net/http/message.hpp"

#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::http {

// Configures validate_origin(), which protects a server from cross-site request forgery (CSRF) and
// DNS rebinding.
//
// A browser lets any website send requests to the local machine and its network, so a browser
// request is accepted only if it comes from one of the server's own pages. Other clients may
// connect from anywhere and use any host name.
//
// With DNS rebinding, a website points its own name at this server, so that the browser treats its
// requests as same-origin. Such a name contains a dot. Browsers must therefore address the server
// by IP address, by a name without a dot ("localhost" or a container name), or by a name in
// `hosts`.

// The host names and paths that validate_origin() uses to block two attacks by websites that a user
// has open in a browser.
//
// Cross-site request forgery (CSRF): another site's page sends a request to this server. Such
// requests are rejected unless the page's host is in `hosts` or the user merely followed a link.
//
// DNS rebinding: a site points its own domain name at this server, so that its requests look
// same-origin. Browsers must therefore address the server by IP address, by a name without a dot
// (such as "localhost"), or by a name in `hosts`.
struct OriginCheckOptions {
  // The server's own host names, from the -host flag. Pages served from these hosts may send
  // requests regardless of the port, even if a proxy has rewritten the Host header.
  std::vector<std::string> hosts;
  // The path prefix of the web UI, or empty if there is none. The DNS rebinding check applies to
  // every request under this prefix. Elsewhere it applies only to requests with headers that
  // browsers send, such as Origin (see is_browser_header()).
  std::string ui_path_prefix;
  // The flag or variable that sets `hosts`, for error messages. Empty if the command has none.
  std::string hosts_flag = "-host";
};

// Returns true if the lowercase header name `header` indicates a browser: Origin, Accept-Language
// or Sec-Fetch-*. A request without such headers passes validate_origin(), unless its path is under
// OriginCheckOptions::ui_path_prefix.
bool is_browser_header(std::string_view header);

// Checks `request` for CSRF and DNS rebinding. The error is a 403 response if the request comes
// from another site's page, or a 421 response if its Host is not one of the server's names.
// Requires: the path is set, and the Host header is valid or absent.
std::expected<void, Response> validate_origin(const Request& request,
                                              const OriginCheckOptions& options);
// Returns the text for the audit log if `rejection`, an error response of parse_request_header(),
// came from the CSRF and DNS rebinding check (validate_origin()). Returns nullopt for other errors.
// The text contains nothing supplied by the client.
std::optional<std::string> origin_rejection_reason(const Response& rejection);

// Returns true if `host`, with or without a port, is a loopback address, "localhost", or one of the
// configured names in `hosts`. Performs no DNS lookup.
bool is_local_host(std::string_view host, const std::vector<std::string>& hosts);

}  // namespace graftd::http
