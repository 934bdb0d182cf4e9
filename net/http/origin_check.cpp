#include "net/http/origin_check.hpp"

#include "net/http/syntax.hpp"

#include <boost/beast/core/string.hpp>
#include <fmt/format.h>

#include <algorithm>

namespace graftd::http {

namespace {

bool is_ip_literal(std::string_view name) {
  const auto is_ipv4_character = [](char c) { return (c >= '0' && c <= '9') || c == '.'; };
  return name.starts_with('[') || std::all_of(name.begin(), name.end(), is_ipv4_character);
}

bool is_allowed_host(std::string_view name, const std::vector<std::string>& hosts) {
  return !name.empty() && std::any_of(hosts.begin(), hosts.end(), [name](const std::string& host) {
    return boost::beast::iequals(name, strip_port(host));
  });
}

// Returns "a:80" for "http://a:80", and an empty string for the opaque origin "null".
std::string_view origin_host(std::string_view origin) {
  const std::size_t scheme_end = origin.find("://");
  return scheme_end == std::string_view::npos ? std::string_view{} : origin.substr(scheme_end + 3);
}

bool has_value(const std::string* header, std::string_view value) {
  return header != nullptr && *header == value;
}

// Returns true for a top-level navigation, such as following a link. It is safe across sites,
// because only the user sees the response and the linking site does not.
bool is_navigation(const Request& request) {
  return request.method == "GET" && has_value(request.header("sec-fetch-mode"), "navigate") &&
         has_value(request.header("sec-fetch-dest"), "document");
}

// Browsers send Sec-Fetch-Site only to loopback and TLS servers. To other servers they send Origin
// if a page writes, opens a WebSocket, or wants to read a cross-origin response.
bool is_cross_origin(const Request& request, const std::vector<std::string>& hosts) {
  const std::string* origin = request.header("origin");
  if (origin != nullptr && is_allowed_host(strip_port(origin_host(*origin)), hosts)) {
    return false;
  }
  if (const std::string* site = request.header("sec-fetch-site")) {
    return *site != "same-origin" && *site != "none" && !is_navigation(request);
  }
  const std::string* host = request.header("host");
  return origin != nullptr &&
         (host == nullptr || !boost::beast::iequals(origin_host(*origin), *host));
}

// A same-origin GET over plain HTTP has neither Origin nor Sec-Fetch-Site, but browsers always send
// Accept-Language, which a page can change but not remove. Node.js also sends Accept-Language; it
// is recognized by a Sec-Fetch-Mode without Sec-Fetch-Site, which no browser sends.
bool is_from_browser(const Request& request) {
  return request.header("origin") != nullptr || request.header("sec-fetch-site") != nullptr ||
         (request.header("accept-language") != nullptr &&
          request.header("sec-fetch-mode") == nullptr);
}

// The host "*" disables this check, but not the one for cross-origin requests.
bool may_be_rebound(std::string_view name, const std::vector<std::string>& hosts) {
  return name.contains('.') && !is_ip_literal(name) && !is_allowed_host(name, hosts) &&
         !is_allowed_host("*", hosts);
}

Response cross_origin_error(const std::string* origin, std::string_view flag) {
  const std::string site(origin == nullptr ? "" : strip_port(origin_host(*origin)));
  const std::string source = site.empty() ? "other sites" : "the site " + site;
  std::string message = fmt::format(
      "cross-origin requests from {} are not allowed, and this server sends no CORS headers",
      source);
  if (!flag.empty()) {
    message += fmt::format(
        "; serve the page and this API from one origin through a reverse proxy, and start this "
        "server with {}={}",
        flag,
        site.empty() ? "HOST" : site);
  }
  return json_error(403, "forbidden", message);
}

Response misdirected_error(std::string_view name, std::string_view flag) {
  std::string message = fmt::format(
      "the host name \"{}\" is not allowed (DNS rebinding protection); use an IP address", name);
  if (!flag.empty()) {
    message += fmt::format(", or start the server with {}={}", flag, name);
  }
  return json_error(421, "misdirected_request", message);
}

}  // namespace

bool is_browser_header(std::string_view header) {
  return header == "origin" || header == "accept-language" || header.starts_with("sec-fetch-");
}

std::expected<void, Response> validate_origin(const Request& request,
                                              const OriginCheckOptions& options) {
  if (is_cross_origin(request, options.hosts)) {
    return std::unexpected(cross_origin_error(request.header("origin"), options.hosts_flag));
  }
  const std::string* host = request.header("host");
  if (host == nullptr) {
    // Browsers always send Host, so this cannot be DNS rebinding.
    return {};
  }
  const std::string_view name = strip_port(*host);
  const bool is_ui_path =
      !options.ui_path_prefix.empty() && request.path.starts_with(options.ui_path_prefix);
  if (may_be_rebound(name, options.hosts) && (is_ui_path || is_from_browser(request))) {
    return std::unexpected(misdirected_error(name, options.hosts_flag));
  }
  return {};
}

std::optional<std::string> origin_rejection_reason(const Response& rejection) {
  if (rejection.status == 403) {
    return "cross-origin request";
  }
  if (rejection.status == 421) {
    return "the Host header is not allowed";
  }
  return std::nullopt;
}

bool is_local_host(std::string_view host, const std::vector<std::string>& hosts) {
  const std::string_view name = strip_port(host);
  return boost::beast::iequals(name, "localhost") || name == "[::1]" ||
         (is_ip_literal(name) && name.starts_with("127.")) || is_allowed_host(name, hosts);
}

}  // namespace graftd::http
