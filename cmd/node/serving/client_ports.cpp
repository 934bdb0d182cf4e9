#include "cmd/node/serving/client_ports.hpp"

#include "cmd/cli/logging/log.hpp"
#include "core/text/host_port.hpp"

#include <cstdint>

namespace graftd::node {

namespace {

void log_selected_port(const char* listener, const net::ListeningSocket& socket) {
  const net::ListenAddress& listen = socket.address();
  const std::uint16_t port = net::bound_port(socket.descriptor());
  if (port != listen.address.port) {
    logging::log_info(
        "selected a free port",
        {{"listener", listener}, {"address", to_string(HostPort{listen.address.host, port})}});
  }
}

}  // namespace

ClientPorts::ClientPorts(const Options& options) {
  for (const net::ListenAddress& address : options.http_listen) {
    log_selected_port("client", client.emplace_back(address));
  }
  for (const net::ListenAddress& address : options.metrics_listen) {
    log_selected_port("metrics", metrics.emplace_back(address));
  }
}

}  // namespace graftd::node
