#include "viz/sources/beats_server.hpp"

#include "net/tls/socket.hpp"
#include "viz/sources/beats_reader.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/address.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/write.hpp>
#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <functional>
#include <map>
#include <stdexcept>
#include <string>
#include <utility>

namespace graftd::viz::sources {
namespace {

using boost::asio::ip::tcp;
using boost::system::error_code;

// When the process is out of file descriptors, accept() fails immediately, so retrying without a
// delay would spin.
constexpr std::chrono::milliseconds accept_retry_delay(100);
// Agents time out after 30 s without a response. Other Lumberjack servers also use 3 s.
constexpr std::chrono::seconds keep_alive_interval(3);
constexpr std::int64_t idle_timeout_s = 60;
constexpr std::int64_t handshake_timeout_s = 6;
constexpr std::chrono::milliseconds deliver_retry_delay(50);
// The limit on unsent acknowledgments. An agent that does not read them is disconnected.
constexpr std::size_t outgoing_bytes_max = 64 << 10;

// The connection to one agent. The session reads a window of documents, delivers them, acknowledges
// them, and repeats. It does not read from the socket while a batch is being ingested, which
// applies backpressure to the agent. Runs on the event loop's thread.
class BeatsSession : public std::enable_shared_from_this<BeatsSession> {
 public:
  // A batch is delivered before the end of its window once it reaches this size.
  static constexpr std::size_t batch_bytes_max = 1 << 20;

  BeatsSession(tcp::socket socket, Env env, std::function<void(const std::string&)> on_close);

  void start(const std::shared_ptr<tls::Certificates>& certificates);
  void stop();

 private:
  void read();
  void process();
  // Returns false if the session has been closed.
  bool handle_frame(const BeatsWindow& window);
  bool handle_frame(const BeatsDocument& document);
  void deliver_batch();
  void acknowledge(std::uint32_t sequence);
  void write();
  void schedule_keep_alive();
  void close(const std::string& error);

  tls::Socket<boost::asio::any_io_executor> socket_;
  boost::asio::steady_timer timer_;        // Idle timeout and keep-alives.
  boost::asio::steady_timer retry_timer_;  // Retries delivery when the ingest queue is full.
  Env env_;
  std::function<void(const std::string&)> on_close_;
  BeatsReader reader_;
  std::array<char, 16384> read_buffer_{};
  std::string batch_;
  std::string outgoing_;  // Acknowledgments waiting for the current write to finish.
  std::string writing_;
  std::uint32_t window_size_ = 0;
  std::uint32_t received_ = 0;  // Documents received in the current window.
  std::int64_t idle_s_ = 0;
  bool delivering_ = false;  // A batch is being ingested or is waiting for queue space.
  bool closed_ = false;
};

BeatsSession::BeatsSession(tcp::socket socket,
                           Env env,
                           std::function<void(const std::string&)> on_close)
    : socket_(std::move(socket)),
      timer_(socket_.get_executor()),
      retry_timer_(socket_.get_executor()),
      env_(std::move(env)),
      on_close_(std::move(on_close)) {}

void BeatsSession::start(const std::shared_ptr<tls::Certificates>& certificates) {
  schedule_keep_alive();
  if (!certificates) {
    return read();
  }
  // Advance the idle counter so that the idle timeout also serves as the handshake timeout.
  idle_s_ = idle_timeout_s - handshake_timeout_s;
  const auto on_handshake = [self = shared_from_this(),
                             certificates](const tls::HandshakeResult& handshake) {
    using Outcome = tls::HandshakeResult::Status;
    if (handshake.status == Outcome::established ||
        (handshake.status == Outcome::plaintext && certificates->allows_plaintext())) {
      self->idle_s_ = 0;
      return self->read();
    }
    self->close(handshake.status == Outcome::disconnected ? "" : handshake.reason);
  };
  socket_.async_handshake(certificates, tls::Role::mutual_server, {}, on_handshake);
}

void BeatsSession::stop() {
  closed_ = true;
  timer_.cancel();
  retry_timer_.cancel();
  error_code ignored;
  socket_.close(ignored);
}

void BeatsSession::close(const std::string& error) {
  if (!closed_) {
    closed_ = true;
    on_close_(error);
    stop();
  }
}

void BeatsSession::read() {
  socket_.async_read_some(boost::asio::buffer(read_buffer_),
                          [self = shared_from_this()](const error_code& ec, std::size_t size) {
                            if (self->closed_) {
                              return;
                            }
                            if (ec) {
                              return self->close("");
                            }
                            self->idle_s_ = 0;
                            self->reader_.feed({self->read_buffer_.data(), size});
                            self->process();
                          });
}

void BeatsSession::process() {
  while (!delivering_ && !closed_) {
    const std::optional<BeatsFrame> frame = reader_.next();
    if (!reader_.error().empty()) {
      return close(reader_.error());
    }
    if (!frame) {
      return read();
    }
    if (!std::visit([this](const auto& content) { return handle_frame(content); }, *frame)) {
      return;
    }
  }
}

bool BeatsSession::handle_frame(const BeatsWindow& window) {
  if (received_ < window_size_) {
    close("a new window before the last one was complete");
    return false;
  }
  window_size_ = window.count;
  received_ = 0;
  if (window.count == 0) {
    acknowledge(0);
  }
  return !closed_;
}

bool BeatsSession::handle_frame(const BeatsDocument& document) {
  if (received_ >= window_size_) {
    close("a document outside of a window");
    return false;
  }
  ++received_;
  std::string line = document.json;
  // Documents are delivered one per line. In JSON a raw line break is only whitespace.
  std::replace(line.begin(), line.end(), '\n', ' ');
  std::replace(line.begin(), line.end(), '\r', ' ');
  batch_ += line + "\n";
  if (received_ == window_size_ || batch_.size() >= batch_bytes_max) {
    deliver_batch();
  }
  return !closed_;
}

void BeatsSession::deliver_batch() {
  delivering_ = true;
  const bool accepted = env_.deliver(batch_, [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self && !self->closed_) {
      self->delivering_ = false;
      self->acknowledge(self->received_);
      self->process();
    }
  });
  if (accepted) {
    batch_.clear();
    return;
  }
  retry_timer_.expires_after(deliver_retry_delay);
  retry_timer_.async_wait([self = shared_from_this()](const error_code& ec) {
    if (!ec && !self->closed_) {
      self->deliver_batch();
    }
  });
}

void BeatsSession::acknowledge(std::uint32_t sequence) {
  outgoing_ += "2A";
  for (int shift = 24; shift >= 0; shift -= 8) {
    outgoing_ += static_cast<char>(sequence >> shift & 0xffU);
  }
  if (outgoing_.size() > outgoing_bytes_max) {
    return close("the sender does not read its acknowledgments");
  }
  write();
}

void BeatsSession::write() {
  if (!writing_.empty() || outgoing_.empty() || closed_) {
    return;
  }
  writing_ = std::exchange(outgoing_, {});
  boost::asio::async_write(socket_,
                           boost::asio::buffer(writing_),
                           [self = shared_from_this()](const error_code& ec, std::size_t) {
                             self->writing_.clear();
                             ec ? self->close("") : self->write();
                           });
}

void BeatsSession::schedule_keep_alive() {
  timer_.expires_after(keep_alive_interval);
  timer_.async_wait([self = shared_from_this()](const error_code& ec) {
    if (ec || self->closed_) {
      return;
    }
    if (self->delivering_) {
      // An acknowledgment of sequence number 0 is the protocol's keep-alive.
      self->acknowledge(0);
    } else if ((self->idle_s_ += keep_alive_interval.count()) >= idle_timeout_s) {
      return self->close("");
    }
    self->schedule_keep_alive();
  });
}

}  // namespace

struct BeatsServer::Impl : std::enable_shared_from_this<Impl> {
  Impl(boost::asio::io_context& loop, BeatsOptions beats_options, Env source_env)
      : options(std::move(beats_options)),
        env(std::move(source_env)),
        acceptor(loop),
        timer(loop) {}

  void listen() {
    error_code ec;
    const auto& [host, port] = options.address;
    const auto address = boost::asio::ip::make_address(host, ec);
    if (ec) {
      throw std::runtime_error(fmt::format("-beats: {} is not a valid listen address", host));
    }
    const tcp::endpoint endpoint(address, port);
    acceptor.open(endpoint.protocol(), ec);
    if (!ec) {
      acceptor.set_option(tcp::acceptor::reuse_address(true), ec);
    }
    if (!ec) {
      acceptor.bind(endpoint, ec);
    }
    if (!ec) {
      acceptor.listen(boost::asio::socket_base::max_listen_connections, ec);
    }
    if (ec) {
      throw std::runtime_error(fmt::format(
          "cannot listen for Beats agents on {}: {}; choose another address with -beats HOST:PORT",
          graftd::to_string(options.address),
          ec.message()));
    }
    accept();
  }

  void accept() {
    acceptor.async_accept([self = shared_from_this()](const error_code& ec, tcp::socket socket) {
      if (self->stopped || ec == boost::asio::error::operation_aborted) {
        return;
      }
      if (ec) {
        return self->accept_later();
      }
      self->open_session(std::move(socket));
      self->accept();
    });
  }

  void accept_later() {
    timer.expires_after(accept_retry_delay);
    timer.async_wait([self = shared_from_this()](const error_code& ec) {
      if (!ec && !self->stopped) {
        self->accept();
      }
    });
  }

  void open_session(tcp::socket socket) {
    if (sessions.size() >= options.connections_max) {
      return;
    }
    error_code ignored;
    const tcp::endpoint remote = socket.remote_endpoint(ignored);
    const std::string agent = remote.address().to_string();
    const std::uint64_t id = ++last_session_id;
    const auto session = std::make_shared<BeatsSession>(
        std::move(socket), env, [weak = weak_from_this(), id, agent](const std::string& error) {
          if (const auto self = weak.lock()) {
            self->on_session_closed(id, agent, error);
          }
        });
    sessions.emplace(id, session);
    session->start(options.certificates);
  }

  void on_session_closed(std::uint64_t id, const std::string& agent, const std::string& error) {
    sessions.erase(id);
    if (!error.empty() && disconnects_logged < disconnects_logged_max) {
      ++disconnects_logged;
      env.logger(LogNotice::warning("disconnected Beats agent",
                                    {{"agent", agent},
                                     {"error", error},
                                     {"detail",
                                      std::string(disconnects_logged == disconnects_logged_max
                                                      ? "further disconnects are not logged"
                                                      : "")}}));
    }
  }

  void stop() {
    stopped = true;
    error_code ignored;
    acceptor.close(ignored);
    timer.cancel();
    for (auto& [id, session] : std::exchange(sessions, {})) {
      session->stop();
    }
  }

  // Limits the log messages that a port scanner can cause.
  static constexpr std::size_t disconnects_logged_max = 20;

  BeatsOptions options;
  Env env;
  tcp::acceptor acceptor;
  boost::asio::steady_timer timer;
  std::map<std::uint64_t, std::shared_ptr<BeatsSession>> sessions;
  std::uint64_t last_session_id = 0;
  std::size_t disconnects_logged = 0;
  bool stopped = false;
};

BeatsServer::BeatsServer(boost::asio::io_context& loop, BeatsOptions options, Env env)
    : impl_(std::make_shared<Impl>(loop, std::move(options), std::move(env))) {
  impl_->listen();
}

BeatsServer::~BeatsServer() { impl_->stop(); }

std::uint16_t BeatsServer::port() const {
  error_code ignored;
  return impl_->acceptor.local_endpoint(ignored).port();
}

}  // namespace graftd::viz::sources
