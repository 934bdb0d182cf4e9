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

struct BeatsOptions {
  HostPort address;  // of an interface; port 0 takes a free one
  // The next one is closed at once.
  std::size_t connections_max = 32;
  // Null: no TLS. Else agents have to show a certificate, since the protocol has no passwords.
  std::shared_ptr<tls::Certificates> certificates{};
};

// Takes documents from Beats agents, so that they need no Logstash between them and vizor. A window
// is acknowledged when all its documents have been read; while that takes long the agent is told
// that vizor lives, so that it does not send everything again.
class BeatsServer : public Source {
 public:
  // Throws std::runtime_error that says where it cannot listen, and why.
  BeatsServer(boost::asio::io_context& loop, BeatsOptions options, Env env);
  ~BeatsServer() override;

  std::uint16_t port() const;

 private:
  struct Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace graftd::viz::sources
