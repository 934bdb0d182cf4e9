// Fuzzes the HTTP server and the API's request parser. The input is the byte stream of one loopback
// connection.

#include "core/base/ensure.hpp"
#include "net/rest/responses.hpp"
#include "net/rest/routes.hpp"
#include "test/stress/fuzz/fuzz.hpp"
#include "test/stress/fuzz/loopback.hpp"

#include <string>

namespace graftd::fuzz {
namespace {

// Responds as a node would, except that requests that need a replica get an empty response.
void handle_request(const http::Request& request, const http::Responder& respond) {
  const auto call = rest::parse_request(request, {});
  if (!call) {
    ensure(call.error().status >= 400, "a request that cannot be parsed gets an error status");
    return respond(call.error());
  }
  respond(call->request ? http::Response{} : rest::render_local(call->route, {}));
}

}  // namespace
}  // namespace graftd::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static graftd::fuzz::LoopbackServer server(
      {.body_bytes_max = 1 << 16, .body_limit_for_path = graftd::rest::body_limit_for},
      graftd::fuzz::handle_request);
  const std::string received =
      server.exchange(graftd::fuzz::as_string_view(data, size), [] { return false; });
  graftd::ensure(received.empty() || received.starts_with("HTTP/1.1 "),
                 "a response begins with an HTTP/1.1 status line");
  return 0;
}
