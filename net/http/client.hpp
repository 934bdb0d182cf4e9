#pragma once

#include "core/host_port.hpp"
#include "core/types.hpp"
#include "net/http/message.hpp"

#include <boost/system/result.hpp>

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace graftd::tls {
class Certificates;
}

namespace graftd::http {

class BlockingTransport;

struct ClientError {
  // False: the request surely did not reach the server. True: it may have been carried out.
  bool maybe_handled = false;
  std::string message;        // a sentence: what, and why
  bool is_permanent = false;  // until somebody changes a certificate or a flag
};

// Makes boost::system::result<T, HttpFailure>::value() throw std::runtime_error with the message.
[[noreturn]] void throw_exception_from_error(const ClientError& failure,
                                             const boost::source_location& where);

struct ClientLimits {
  std::size_t header_bytes_max = 16 << 10;
  std::size_t body_bytes_max = 64 << 20;
};

struct Credentials {
  std::shared_ptr<tls::Certificates> certificates{};  // null: no TLS
  std::string token{};            // for requests without a header "authorization"
  bool allows_plaintext = false;  // a server that speaks no TLS is asked without
};

// One blocking keep-alive connection, for command line tools and background threads; not for the
// loop thread. One thread at a time. It connects at the first call and again whenever the server
// has closed in between, and never sends a request twice.
class Client {
 public:
  Client(const HostPort& endpoint,
         Duration connect_timeout,
         ClientLimits limits = {},
         Credentials credentials = {});
  ~Client();
  Client(Client&& other) noexcept;
  Client& operator=(Client&& other) noexcept;

  // Sends method, target, headers and body; Host and Content-Length are added. Any status is a
  // value; a failure means that there is no whole answer. `timeout` is for sending and receiving,
  // on top of the time to connect. Names are resolved at each connect, for as long as that takes.
  boost::system::result<Response, ClientError> call(const Request& request, Duration timeout);

  // Gets a part of the body, as soon as it is there; false: that is enough.
  using BodyCallback = std::function<bool(std::string_view part)>;

  // The same for an answer that goes on and on: a success with its body handed to `take`, for as
  // long as no pause is longer than `silence_max`. Any other answer is whole.
  boost::system::result<Response, ClientError> stream(const Request& request,
                                                      Duration idle_timeout,
                                                      const BodyCallback& on_body);

  void close();

  const HostPort& endpoint() const { return endpoint_; }

 private:
  // Connected, with nothing of an earlier answer; or why not.
  std::optional<ClientError> prepare(const Request& request);

  HostPort endpoint_;
  Duration connect_timeout_;
  ClientLimits limits_;
  Credentials credentials_;
  std::unique_ptr<BlockingTransport> transport_;  // null: not connected
};

}  // namespace graftd::http
