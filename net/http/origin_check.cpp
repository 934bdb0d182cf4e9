#include "net/http/origin_check.hpp"

#include "net/http/syntax.hpp"

#include <algorithm>

namespace graftd {

namespace {

bool is_address(std::string_view name) {
  const auto belongs = [](char c) { return (c >= '0' && c <= '9') || c == '.'; };
  return name.starts_with('[') || std::all_of(name.begin(), name.end(), belongs);
}

bool is_among(std::string_view name, const std::vector<std::string>& hosts) {
  return !name.empty() && std::any_of(hosts.begin(), hosts.end(), [name](const std::string& one) {
    return equal_ignoring_case(name, without_port(one));
  });
}

// "a:80" of "http://a:80"; empty for "null", which pages without a site say.
std::string_view host_of(std::string_view origin) {
  const std::size_t scheme_end = origin.find("://");
  return scheme_end == std::string_view::npos ? std::string_view{} : origin.substr(scheme_end + 3);
}

bool has_value(const std::string* header, std::string_view value) {
  return header != nullptr && *header == value;
}

// Whoever follows a link of another site gets to see what is here; that site does not.
bool follows_link(const HttpRequest& request) {
  return request.method == "GET" && has_value(request.header("sec-fetch-mode"), "navigate") &&
         has_value(request.header("sec-fetch-dest"), "document");
}

// Only servers on this machine or with TLS are told Sec-Fetch-Site. The others are told the Origin
// by pages that write, connect, or want to read what another site answers.
bool is_of_foreign_page(const HttpRequest& request, const std::vector<std::string>& hosts) {
  const std::string* origin = request.header("origin");
  if (origin != nullptr && is_among(without_port(host_of(*origin)), hosts)) {
    return false;
  }
  if (const std::string* site = request.header("sec-fetch-site")) {
    return *site != "same-origin" && *site != "none" && !follows_link(request);
  }
  const std::string* host = request.header("host");
  return origin != nullptr && (host == nullptr || !equal_ignoring_case(host_of(*origin), *host));
}

// A page that reads from its own site over plain HTTP sends neither of the two, but its browser
// always sends Accept-Language, which a page can change and not remove. Node.js does as well, and
// tells a Sec-Fetch-Mode without a site, as no browser does.
bool is_of_browser(const HttpRequest& request) {
  return request.header("origin") != nullptr || request.header("sec-fetch-site") != nullptr ||
         (request.header("accept-language") != nullptr &&
          request.header("sec-fetch-mode") == nullptr);
}

bool may_be_rebound(std::string_view name, const std::vector<std::string>& hosts) {
  return name.find('.') != std::string_view::npos && !is_address(name) && !is_among(name, hosts);
}

HttpResponse refuse_page(const std::string* origin) {
  const std::string site(origin == nullptr ? "" : without_port(host_of(*origin)));
  return json_error(403,
                    "forbidden",
                    "cross-origin requests from " +
                        (site.empty() ? "other sites" : "the site " + site) +
                        " are not allowed; to allow them, start this server with -host " +
                        (site.empty() ? "followed by the site's host name" : site));
}

HttpResponse refuse_name(std::string_view name) {
  const std::string quoted(name);
  return json_error(421,
                    "misdirected_request",
                    "the host name \"" + quoted +
                        "\" is not allowed (DNS rebinding protection); use an IP address, or start "
                        "the server with -host " +
                        quoted);
}

}  // namespace

bool tells_of_page(std::string_view header) {
  return header == "origin" || header == "accept-language" || header.starts_with("sec-fetch-");
}

std::optional<HttpResponse> refuse_foreign(const HttpRequest& request,
                                           const GuardOptions& options) {
  if (is_of_foreign_page(request, options.hosts)) {
    return refuse_page(request.header("origin"));
  }
  const std::string* host = request.header("host");
  if (host == nullptr) {
    return std::nullopt;  // no browser, so no name that a site could have made lead here
  }
  const std::string_view name = without_port(*host);
  const bool for_pages =
      !options.page_paths.empty() && request.path.starts_with(options.page_paths);
  if (may_be_rebound(name, options.hosts) && (for_pages || is_of_browser(request))) {
    return refuse_name(name);
  }
  return std::nullopt;
}

std::optional<std::string> why_foreign(const HttpResponse& refusal) {
  if (refusal.status == 403) {
    return "cross-origin request";
  }
  if (refusal.status == 421) {
    return "the Host header is not allowed by -host";
  }
  return std::nullopt;
}

bool is_local_host(std::string_view host, const std::vector<std::string>& hosts) {
  const std::string_view name = without_port(host);
  return equal_ignoring_case(name, "localhost") || name == "[::1]" ||
         (is_address(name) && name.starts_with("127.")) || is_among(name, hosts);
}

}  // namespace graftd
