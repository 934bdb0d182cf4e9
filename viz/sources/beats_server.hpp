#pragma once

#include "core/host_port.hpp"
#include "net/tls/certificates.hpp"
#include "viz/sources/source.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>

namespace boost::asio {
class io_context;
}

namespace graftd::viz::sources {

// The listen address, connection limit and TLS settings of a BeatsServer.
struct BeatsOptions {
  HostPort address;  // The host must be an IP address. Port 0 selects a free port.
  // The maximum number of connected agents. Further connections are closed immediately.
  std::size_t connections_max = 32;
  // The TLS certificates, or null for plaintext. With TLS an agent must present a client
  // certificate, because the protocol has no other authentication.
  std::shared_ptr<tls::Certificates> certificates{};
};

// A TCP server that receives log documents directly from Beats agents such as Filebeat (Lumberjack
// protocol, version 2), so that no Logstash is needed between them and vizor. Documents are
// acknowledged only after they have been ingested. If that takes long, the server sends keep-alives
// so that the agent does not time out and resend them.
class BeatsServer : public Source {
 public:
  // Starts listening on `options.address`; `loop` then accepts agents and passes their documents to
  // `env.deliver`. Throws std::runtime_error, with the address and the reason, if listening fails.
  BeatsServer(boost::asio::io_context& loop, BeatsOptions options, Env env);
  ~BeatsServer() override;

  // Returns the TCP port that the server listens on, which is useful if port 0 was requested.
  std::uint16_t port() const;

 private:
  struct Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace graftd::viz::sources
