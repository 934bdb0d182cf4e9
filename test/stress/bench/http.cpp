#include "net/http/header_parser.hpp"
#include "net/rest/responses.hpp"
#include "net/rest/routes.hpp"

#include <benchmark/benchmark.h>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

// Benchmarks the parsing of HTTP requests and the rendering of responses, without sockets.

namespace graftd::bench {

namespace {

constexpr std::string_view other_headers =
    "Host: 127.0.0.1:11000\r\n"
    "User-Agent: curl/7.88.1\r\n"
    "Accept: */*\r\n";

// Measures the server's work between the received bytes and the replica: finding the end of the
// header, validating the header, routing, and parsing the route's parameters.
void parse_requests(benchmark::State& state, const std::string& header, const std::string& body) {
  const http::ServerOptions options;
  const rest::Limits limits;
  for (auto _ : state) {
    http::HeaderScanner scanner;
    if (scanner.scan(header) != http::HeaderScanner::Status::complete) {
      state.SkipWithError("the header has no end");
      break;
    }
    auto parsed =
        http::parse_request_header(std::string_view(header).substr(0, scanner.size()), options);
    if (!parsed) {
      state.SkipWithError("the header was refused");
      break;
    }
    parsed->request.body = body;
    auto call = rest::parse_request(std::move(parsed->request), limits);
    if (!call) {
      state.SkipWithError("the request was refused");
      break;
    }
    benchmark::DoNotOptimize(call);
  }
  state.SetItemsProcessed(state.iterations());
}

void parse_put(benchmark::State& state) {
  const auto value_bytes = static_cast<std::size_t>(state.range(0));
  const std::string body = R"({"bench-1234":")" + std::string(value_bytes, 'v') + R"("})";
  parse_requests(state,
                 "POST /key HTTP/1.1\r\n" + std::string(other_headers) +
                     "Content-Type: application/json\r\nContent-Length: " +
                     std::to_string(body.size()) + "\r\n\r\n",
                 body);
}

void parse_get(benchmark::State& state) {
  parse_requests(
      state, "GET /key/bench-1234 HTTP/1.1\r\n" + std::string(other_headers) + "\r\n", "");
}

void render(benchmark::State& state, const rest::RouteContext& route, const kv::Response& body) {
  const rest::NodeInfo info{.version = "0.1.0", .limits = {}, .settings = {}};
  const replica::ClientResponse client_response{
      .id = {1}, .body = body, .term = {2}, .applied_index = {1000}, .leader = NodeId{"node0"}};
  for (auto _ : state) {
    http::Response response = rest::render_response(route, client_response, info);
    benchmark::DoNotOptimize(response);
  }
  state.SetItemsProcessed(state.iterations());
}

void render_put(benchmark::State& state) {
  render(state, {.kind = rest::RouteKind::put, .key = {}}, kv::AppliedResponse{{1000}});
}

void render_get(benchmark::State& state) {
  render(state,
         {.kind = rest::RouteKind::get, .key = "bench-1234"},
         kv::GetResponse{std::string(100, 'v'), {900}});
}

BENCHMARK(parse_put)->ArgName("value")->Arg(100)->Arg(16 << 10);
BENCHMARK(parse_get);
BENCHMARK(render_put);
BENCHMARK(render_get);

}  // namespace

}  // namespace graftd::bench
