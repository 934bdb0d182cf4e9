#include "net/http/server.hpp"

#include "net/http/server_state.hpp"
#include "net/http/session.hpp"

#include <boost/asio/post.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <system_error>
#include <utility>
#include <vector>

namespace graftd::http {

namespace {

using boost::asio::ip::tcp;

// The most connections that one turn of the event loop accepts. With only one, a new client of a
// busy server would wait a whole turn for each connection ahead of it. With many, a flood could
// evict an anonymous connection before its client has had the turns to authenticate.
constexpr int accepts_per_turn = 16;

// Returns the interval between deadline checks, which bounds how late a timeout fires.
SteadyClock::duration choose_sweep_interval(const ServerOptions& options) {
  const Duration shortest = std::min({options.header_timeout,
                                      options.request_timeout,
                                      options.idle_timeout,
                                      options.write_timeout});
  return std::clamp<Duration>(
      shortest / 8, std::chrono::milliseconds(1), std::chrono::milliseconds(250));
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
      sweep_timer(io.get_executor()),
      stop_timer(io.get_executor()),
      sweep_interval(choose_sweep_interval(options)),
      rejections(std::move(rejection_log)),
      latencies(options.routes),
      loop_clock(io) {}

void Server::State::add_listener(const net::ListenAddress& address, int descriptor) {
  set_inherited_options(descriptor);
  listeners.push_back({.address = address,
                       .acceptor = Acceptor(loop.get_executor(), tcp::v4(), descriptor),
                       .backoff_timer = Timer(loop.get_executor())});
  listeners.back().acceptor.non_blocking(true);
  accept_next(listeners.back());
}

void Server::State::close_listeners() {
  for (Listener& listener : listeners) {
    boost::system::error_code ignored;
    listener.acceptor.close(ignored);
    listener.backoff_timer.cancel();
  }
}

void Server::State::accept_next(Listener& listener) {
  listener.acceptor.async_accept(loop.get_executor(),
                                 [self = shared_from_this(), &listener](
                                     boost::system::error_code ec, Socket::TcpSocket socket) {
                                   self->on_accept(listener, ec, std::move(socket));
                                 });
}

void Server::State::on_accept(Listener& listener,
                              boost::system::error_code ec,
                              Socket::TcpSocket socket) {
  if (!listener.acceptor.is_open()) {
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
    listener.backoff_timer.expires_after(options.accept_backoff);
    listener.backoff_timer.async_wait(
        [self = shared_from_this(), &listener](boost::system::error_code canceled) {
          if (!canceled && listener.acceptor.is_open()) {
            self->accept_next(listener);
          }
        });
    return;
  }
  if (!ec) {
    start_session(listener.address, std::move(socket));
    accept_waiting(listener);
  }
  accept_next(listener);
}

void Server::State::accept_waiting(Listener& listener) {
  for (int accepted = 1; accepted < accepts_per_turn; ++accepted) {
    boost::system::error_code ec;
    Socket::TcpSocket socket = listener.acceptor.accept(loop.get_executor(), ec);
    if (ec) {
      return;  // The queue is empty, or accept_next() will meet the same error.
    }
    start_session(listener.address, std::move(socket));
  }
}

void Server::State::start_session(const net::ListenAddress& address, Socket::TcpSocket socket) {
  boost::system::error_code ec;
  const std::string remote =
      address.path.empty() ? tls::format_endpoint(socket.remote_endpoint(ec)) : "unix:0";
  if (ec) {
    return;
  }
  socket.non_blocking(true, ec);
  socket.set_option(tcp::no_delay(true), ec);
  const auto session =
      std::make_shared<Session>(shared_from_this(), Socket(std::move(socket)), remote);
  sessions.insert(session);
  session->start(address);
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
  close_listeners();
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
  close_listeners();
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

std::uint16_t Server::listen(const net::ListenAddress& address) {
  const int descriptor = net::open_listener(address);
  state_->add_listener(address, descriptor);
  return net::bound_port(descriptor);
}

void Server::listen(const std::string& host, std::uint16_t port) {
  listen({.address = {host, port}});
}

void Server::share_listener(const net::ListeningSocket& socket) {
  const int duplicate = ::fcntl(socket.descriptor(), F_DUPFD_CLOEXEC, 0);
  if (duplicate < 0) {
    throw std::system_error(errno, std::generic_category(), "cannot share a listening socket");
  }
  state_->add_listener(socket.address(), duplicate);
}

void Server::set_grpc_policy(ConnectionPolicy policy) {
  state_->grpc_policy = policy;
  for (const std::shared_ptr<UpgradedConnection>& upgraded : state_->live_upgraded_connections()) {
    upgraded->on_policy_change();
  }
}

std::uint16_t Server::port() const {
  return net::bound_port(state_->listeners.front().acceptor.native_handle());
}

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
