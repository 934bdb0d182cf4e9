#include "net/http/server.hpp"

#include "net/http/server_state.hpp"
#include "net/http/session.hpp"

#include <boost/asio/ip/v6_only.hpp>
#include <boost/asio/post.hpp>
#include <fmt/core.h>

#include <algorithm>
#include <cerrno>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdexcept>
#include <sys/socket.h>
#include <utility>
#include <vector>

namespace graftd::http {

namespace {

using boost::asio::ip::tcp;

// Returns the interval between deadline checks, which bounds how late a timeout fires.
SteadyClock::duration choose_sweep_interval(const ServerOptions& options) {
  const Duration shortest = std::min({options.header_timeout,
                                      options.request_timeout,
                                      options.idle_timeout,
                                      options.write_timeout});
  return std::clamp<Duration>(
      shortest / 8, std::chrono::milliseconds(1), std::chrono::milliseconds(250));
}

[[noreturn]] void throw_cannot_listen(const std::string& host,
                                      std::uint16_t port,
                                      boost::system::error_code ec) {
  const std::string prefix = fmt::format("cannot listen on {}:{}: ", host, port);
  if (ec == boost::asio::error::address_in_use) {
    throw std::runtime_error(
        prefix + "address in use; stop the program that is using the port, or choose another one");
  }
  if (ec == boost::asio::error::access_denied) {
    throw std::runtime_error(prefix + "permission denied; choose a port above 1023");
  }
  if (ec == boost::system::errc::address_not_available) {
    throw std::runtime_error(
        prefix +
        "this machine has no such address; use a local address, or 0.0.0.0 for all interfaces");
  }
  throw std::runtime_error(fmt::format("{}{}; check the address", prefix, ec.message()));
}

tcp::endpoint resolve_listen_address(boost::asio::io_context& loop,
                                     const std::string& host,
                                     std::uint16_t port) {
  boost::system::error_code ec;
  const auto address = boost::asio::ip::make_address(host.empty() ? "0.0.0.0" : host, ec);
  if (!ec) {
    return {address, port};
  }
  tcp::resolver resolver(loop);
  const auto found = resolver.resolve(host, std::to_string(port), tcp::resolver::passive, ec);
  if (ec || found.empty()) {
    throw_cannot_listen(host, port, ec);
  }
  return found.begin()->endpoint();
}

// Copies `set` for iteration, because closing a connection removes it from the set.
template <class Set>
std::vector<typename Set::value_type> to_vector(const Set& set) {
  return {set.begin(), set.end()};
}

// Sets the options that accepted sockets inherit from `listener`. A failure is ignored, because the
// server works without them.
void set_inherited_options(int listener) {
  const auto set = [listener](int level, int name, int value) {
    ::setsockopt(listener, level, name, &value, sizeof(value));
  };
  // A stream without events never writes, so only TCP keep-alive detects that its client is gone.
  // That takes two minutes.
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  set(IPPROTO_TCP, TCP_KEEPIDLE, 60);
  set(IPPROTO_TCP, TCP_KEEPINTVL, 10);
  set(IPPROTO_TCP, TCP_KEEPCNT, 6);
  // By default, the kernel buffers up to 4 MiB for each client that does not read.
  set(IPPROTO_TCP, TCP_NOTSENT_LOWAT, static_cast<int>(kernel_unsent_bytes_max));
}

// Returns how much of `resource` anonymous and authenticated clients hold together.
std::size_t total_used(const net::ClientBudget& budget, net::Resource resource) {
  const net::ClientBudgetStats stats = budget.stats();
  return stats.used[resource] + stats.anonymous_used[resource];
}

}  // namespace

Server::State::State(boost::asio::io_context& io,
                     ServerOptions server_options,
                     Handler request_handler,
                     std::shared_ptr<RejectionLog> rejection_log)
    : loop(io),
      options(std::move(server_options)),
      budget(options.budget ? options.budget : std::make_shared<net::ClientBudget>()),
      handler(std::move(request_handler)),
      acceptor(io.get_executor()),
      accept_timer(io.get_executor()),
      sweep_timer(io.get_executor()),
      stop_timer(io.get_executor()),
      sweep_interval(choose_sweep_interval(options)),
      rejections(std::move(rejection_log)),
      latencies(options.routes),
      loop_clock(io) {}

void Server::State::listen(const std::string& host, std::uint16_t port) {
  const tcp::endpoint endpoint = resolve_listen_address(loop, host, port);
  boost::system::error_code ec;
  acceptor.open(endpoint.protocol(), ec);
  if (!ec) {
    // On Linux, SO_REUSEADDR lets a restarted server bind while old connections are in TIME_WAIT.
    // Binding still fails if another process listens on the port.
    acceptor.set_option(tcp::acceptor::reuse_address(true), ec);
  }
  if (!ec && endpoint.address().is_v6() && endpoint.address().is_unspecified()) {
    acceptor.set_option(boost::asio::ip::v6_only(false), ec);
  }
  if (!ec) {
    acceptor.bind(endpoint, ec);
  }
  if (!ec) {
    set_inherited_options(acceptor.native_handle());
    acceptor.listen(boost::asio::socket_base::max_listen_connections, ec);
  }
  if (ec) {
    boost::system::error_code ignored;
    acceptor.close(ignored);
    throw_cannot_listen(host, port, ec);
  }
  accept_next();
}

void Server::State::share_listener(State& primary) {
  const tcp::endpoint endpoint = primary.acceptor.local_endpoint();
  const int listening = ::fcntl(primary.acceptor.native_handle(), F_DUPFD_CLOEXEC, 0);
  boost::system::error_code ec(listening < 0 ? errno : 0, boost::system::system_category());
  if (!ec) {
    acceptor.assign(endpoint.protocol(), listening, ec);
  }
  if (ec) {
    throw_cannot_listen(endpoint.address().to_string(), endpoint.port(), ec);
  }
  accept_next();
}

void Server::State::accept_next() {
  acceptor.async_accept(
      loop.get_executor(),
      [self = shared_from_this()](boost::system::error_code ec, Socket::TcpSocket socket) {
        self->on_accept(ec, std::move(socket));
      });
}

void Server::State::on_accept(boost::system::error_code ec, Socket::TcpSocket socket) {
  if (!acceptor.is_open()) {
    return;
  }
  const bool exhausted = ec == boost::asio::error::no_descriptors ||
                         ec == boost::system::errc::too_many_files_open_in_system ||
                         ec == boost::asio::error::no_buffer_space ||
                         ec == boost::asio::error::no_memory;
  if (exhausted) {
    rejections->add(fmt::format("this process has run out of file descriptors ({}); raise its "
                                "limit (ulimit -n, LimitNOFILE)",
                                ec.message()),
                    options.logger);
    accept_timer.expires_after(options.accept_backoff);
    accept_timer.async_wait([self = shared_from_this()](boost::system::error_code canceled) {
      if (!canceled && self->acceptor.is_open()) {
        self->accept_next();
      }
    });
    return;
  }
  if (!ec) {
    start_session(std::move(socket));
  }
  accept_next();
}

void Server::State::start_session(Socket::TcpSocket socket) {
  boost::system::error_code ec;
  const tcp::endpoint remote = socket.remote_endpoint(ec);
  if (ec) {
    return;
  }
  socket.non_blocking(true, ec);
  socket.set_option(tcp::no_delay(true), ec);
  const auto session = std::make_shared<Session>(
      shared_from_this(), Socket(std::move(socket)), tls::format_endpoint(remote));
  sessions.insert(session);
  session->start();
  schedule_sweep();
}

void Server::State::schedule_sweep() {
  if (sweeping) {
    return;
  }
  sweeping = true;
  sweep_timer.expires_after(sweep_interval);
  sweep_timer.async_wait([self = shared_from_this()](boost::system::error_code ec) {
    self->sweeping = false;
    if (!ec) {
      self->sweep();
    }
  });
}

void Server::State::sweep() {
  const SteadyClock::time_point now = SteadyClock::now();
  for (const std::shared_ptr<Session>& session : to_vector(sessions)) {
    session->check_deadline(now);
  }
  if (!sessions.empty() && !closed) {
    schedule_sweep();
  }
}

void Server::State::remove_session(const std::shared_ptr<Session>& session) {
  sessions.erase(session);
}

void Server::State::stop(Duration grace, std::function<void()> done) {
  stopping = true;
  on_drained = std::move(done);
  boost::system::error_code ignored;
  acceptor.close(ignored);
  accept_timer.cancel();
  for (const std::shared_ptr<Session>& session : to_vector(sessions)) {
    session->close_when_idle();
  }
  for (const std::weak_ptr<WebSocket::Session>& weak : to_vector(websocket_sessions)) {
    close_websocket(weak);
  }
  for (const std::shared_ptr<UpgradedConnection>& upgraded : live_upgraded_connections()) {
    upgraded->drain();
  }
  stop_timer.expires_after(grace);
  stop_timer.async_wait([self = shared_from_this()](boost::system::error_code ec) {
    if (!ec) {
      self->close_connections();
    }
  });
  finish_if_drained();
}

void Server::State::hand_off_to_http2(ConnectionHandoff connection) {
  if (upgraded_connections.size() >= upgraded_prune_size) {
    std::erase_if(upgraded_connections, [](const auto& upgraded) { return upgraded.expired(); });
    upgraded_prune_size = 2 * upgraded_connections.size() + 16;
  }
  upgraded_connections.push_back(http2_handler(std::move(connection)));
}

std::vector<std::shared_ptr<UpgradedConnection>> Server::State::live_upgraded_connections() {
  std::vector<std::shared_ptr<UpgradedConnection>> live;
  for (const std::weak_ptr<UpgradedConnection>& weak : upgraded_connections) {
    if (std::shared_ptr<UpgradedConnection> upgraded = weak.lock()) {
      live.push_back(std::move(upgraded));
    }
  }
  return live;
}

void Server::State::finish_if_drained() {
  if (!stopping || connections > 0 || !on_drained) {
    return;
  }
  stop_timer.cancel();
  boost::asio::post(loop, std::exchange(on_drained, nullptr));
}

void Server::State::close_connections() {
  for (const std::shared_ptr<Session>& session : to_vector(sessions)) {
    session->close();
  }
  for (const std::weak_ptr<WebSocket::Session>& weak : to_vector(websocket_sessions)) {
    abort_websocket(weak);
  }
  for (const std::shared_ptr<UpgradedConnection>& upgraded : live_upgraded_connections()) {
    upgraded->close();
  }
}

void Server::State::close() {
  closed = true;
  boost::system::error_code ignored;
  acceptor.close(ignored);
  accept_timer.cancel();
  sweep_timer.cancel();
  stop_timer.cancel();
  close_connections();
}

ConnectionSlot::ConnectionSlot(std::shared_ptr<Server::State> state,
                               std::shared_ptr<net::ClientAccount> account)
    : state_(std::move(state)), account_(std::move(account)) {
  ++state_->connections;
}

ConnectionSlot::~ConnectionSlot() {
  account_->close();
  --state_->connections;
  state_->finish_if_drained();
}

Server::Server(boost::asio::io_context& loop,
               ServerOptions options,
               Handler handler,
               std::shared_ptr<RejectionLog> rejections)
    : state_(std::make_shared<State>(
          loop, std::move(options), std::move(handler), std::move(rejections))) {}

Server::~Server() { close(); }

void Server::set_authenticator(Authenticator authenticator) {
  state_->authenticator = std::move(authenticator);
}

void Server::on_websocket(std::string path,
                          std::function<void(std::unique_ptr<WebSocket>)> handler) {
  state_->websocket_handlers[std::move(path)] = std::move(handler);
}

void Server::on_http2(UpgradeHandler handler) { state_->http2_handler = std::move(handler); }

void Server::listen(const std::string& host, std::uint16_t port) { state_->listen(host, port); }

void Server::share_listener(const Server& primary) { state_->share_listener(*primary.state_); }

std::uint16_t Server::port() const { return state_->acceptor.local_endpoint().port(); }

void Server::stop(Duration grace, std::function<void()> done) {
  state_->stop(grace, std::move(done));
}

void Server::close() { state_->close(); }

std::size_t Server::connections() const {
  return total_used(*state_->budget, net::Resource::connections);
}

std::size_t Server::in_flight_requests() const {
  return total_used(*state_->budget, net::Resource::requests);
}

std::size_t Server::in_flight_bytes() const {
  return total_used(*state_->budget, net::Resource::request_bytes);
}

std::uint64_t Server::rejections() const { return state_->rejections->count(); }

const LatencyMetrics& Server::latencies() const { return state_->latencies; }

}  // namespace graftd::http
