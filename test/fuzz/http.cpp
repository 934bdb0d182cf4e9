// What a client sends to a node: whole connections over loopback, and what the API makes of them.

#include "core/ensure.hpp"
#include "net/api/responses.hpp"
#include "net/api/routes.hpp"
#include "test/fuzz/fuzz.hpp"
#include "test/fuzz/loopback.hpp"

#include <string>

namespace graftd::fuzz {
namespace {

// As a node answers, without a replica behind it.
void answer(const HttpRequest& request, const HttpRespond& respond) {
  const auto call = read_api(request, {});
  if (const auto* refused = std::get_if<HttpResponse>(&call)) {
    ensure(refused->status >= 400, "what is no call is an error");
    return respond(*refused);
  }
  const auto& asked = std::get<ApiCall>(call);
  respond(asked.request ? HttpResponse{} : render_local(asked.topic, {}));
}

}  // namespace
}  // namespace graftd::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static graftd::fuzz::Loopback server(
      {.body_bytes_max = 1 << 16, .body_bytes_max_of = graftd::api_body_bytes_max},
      graftd::fuzz::answer);
  const std::string back = server.exchange(graftd::fuzz::text_of(data, size), [] { return false; });
  graftd::ensure(back.empty() || back.starts_with("HTTP/1.1 "), "an answer is HTTP");
  return 0;
}
