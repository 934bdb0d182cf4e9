#pragma once

#include "net/http/message.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::http {

// Who may ask a server. A browser lets the page of any site send requests to this machine and into
// its network, so it is answered only when the page is the server's own. Other programs may ask
// from anywhere, under any name.
//
// A site can also make its own name lead here (DNS rebinding); then its pages are the server's own
// for the browser. Such a name has a dot. So browsers find a server by its address, as "localhost",
// by a name without a dot, as containers have, and by the names that it was told.

struct OriginCheckOptions {
  // What the flag -host names: names with a dot that are the server's own. Their pages may ask
  // whatever the port, also when a proxy has changed the Host.
  std::vector<std::string> hosts;
  // Paths that begin so are for pages: there the Host counts whoever asks. Empty: none.
  std::string ui_path_prefix;
};

// Whether a header, in lower case, is one of those by which a browser is known. A request that has
// none of them may be answered, except at paths for pages.
bool is_browser_header(std::string_view header);

// Nothing when the request may be answered; else 403 for another site's page, and 421 for a name
// that is not the server's own. The request has a path, and at most one Host, which is valid.
std::optional<Response> check_origin(const Request& request, const OriginCheckOptions& options);
// Of such a refusal, without a word that the request brought. Nothing for any other of a head.
std::optional<std::string> origin_rejection_reason(const Response& rejection);

// Whether `host`, with or without a port, is this machine whatever a network says: an address of
// its own, "localhost", or one of `hosts`.
bool is_local_host(std::string_view host, const std::vector<std::string>& hosts);

}  // namespace graftd::http
