#include "net/grpc/connection.hpp"

#include "net/grpc/call_stream.hpp"
#include "net/http2/connection.hpp"

#include <fmt/format.h>

#include <tuple>
#include <utility>

namespace graftd::grpc {

namespace {

// Recognizes the gRPC calls of one connection, and holds what they share.
class GrpcProtocol final : public http2::Protocol {
 public:
  GrpcProtocol(Limits limits, CallFactory factory, net::ClientAccount& account)
      : limits_(std::move(limits)),
        factory_(std::move(factory)),
        account_(account),
        memory_(account.charge(net::MemoryUse::lasting, sizeof(*this))) {}

  void clear_header() override { std::ignore = std::exchange(header_, {}); }

  void add_field(std::string_view name, std::string_view value) override {
    if (name == "user-agent") {
      account_.name_user_agent(value);
    } else {
      header_.add(name, value);
    }
  }

  bool recognizes_header() const override { return header_.is_grpc(); }

  void open_stream(http2::Connection& connection, std::int32_t id, bool is_truncated) override {
    HeaderParser header = std::move(header_);
    CallStream& stream = connection.streams().add(
        std::make_unique<CallStream>(connection, id, header.encoding(), limits_));
    if (is_truncated) {
      stream.finish({StatusCode::resource_exhausted,
                     fmt::format("graftd: the request metadata is larger than {} bytes",
                                 limits_.connection.header_bytes_max)});
    } else if (header.has_origin() && connection.uses_tls()) {
      // A browser uses HTTP/2 only with TLS, and presents its client certificate for any site.
      stream.finish(
          {StatusCode::permission_denied,
           "graftd: gRPC calls from web pages are not allowed; remove the Origin header"});
    } else if (stream.open(std::move(header).finish(), factory_)) {
      has_been_used_ = true;
    }
  }

  bool has_been_used() const override { return has_been_used_; }

 private:
  const Limits limits_;
  const CallFactory factory_;
  net::ClientAccount& account_;  // Kept alive by memory_.
  const net::Charge memory_;
  HeaderParser header_;
  bool has_been_used_ = false;
};

}  // namespace

std::shared_ptr<http::UpgradedConnection> serve(http::ConnectionHandoff handoff,
                                                const Limits& limits,
                                                CallFactory factory) {
  auto protocol = std::make_unique<GrpcProtocol>(limits, std::move(factory), *handoff.account);
  const auto connection = std::make_shared<http2::Connection>(
      std::move(handoff), limits.connection, std::move(protocol));
  connection->start();
  return connection;
}

}  // namespace graftd::grpc
