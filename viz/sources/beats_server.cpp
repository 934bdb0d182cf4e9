#include "viz/sources/beats_server.hpp"

#include "net/tls/socket.hpp"
#include "viz/sources/beats_reader.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/address.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/write.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <functional>
#include <map>
#include <stdexcept>
#include <string>
#include <utility>

namespace graftd::viz {
namespace {

using boost::asio::ip::tcp;
using boost::system::error_code;

// When the process has no descriptor left, accepting fails at once and for a while.
constexpr std::chrono::milliseconds accept_again(100);
// Agents give up after 30 s without an answer; 3 s is what the protocol's other servers do.
constexpr std::chrono::seconds sign_of_life_every(3);
constexpr std::int64_t silent_s_max = 60;
constexpr std::int64_t handshake_s_max = 6;
constexpr std::chrono::milliseconds room_again(50);
// Answers that the agent does not read.
constexpr std::size_t outgoing_bytes_max = 64 << 10;

// One agent. Reads up to the end of a window, hands its documents over, acknowledges, goes on;
// while documents are being read nothing more is taken from the socket. On the loop's thread.
class BeatsSession : public std::enable_shared_from_this<BeatsSession> {
 public:
  // Documents are handed over at the latest when they have so many bytes together.
  static constexpr std::size_t body_bytes_max = 1 << 20;

  BeatsSession(tcp::socket socket,
               SourceWorld world,
               std::function<void(const std::string&)> on_end);

  void start(const std::shared_ptr<Certificates>& certificates);
  void stop();

 private:
  void read();
  void process();
  // Whether processing may go on.
  bool take(const BeatsWindow& window);
  bool take(const BeatsDocument& document);
  void hand_over();
  void acknowledge(std::uint32_t sequence);
  void write();
  void watch();
  void end(const std::string& why);

  TlsSocket<boost::asio::any_io_executor> socket_;
  boost::asio::steady_timer timer_;        // silence, and signs of life
  boost::asio::steady_timer retry_timer_;  // no room at vizor
  SourceWorld world_;
  std::function<void(const std::string&)> on_end_;
  BeatsReader reader_;
  std::array<char, 16384> chunk_{};
  std::string body_;
  std::string outgoing_;
  std::string writing_;
  std::uint32_t expected_ = 0;
  std::uint32_t received_ = 0;
  std::int64_t silent_s_ = 0;
  bool busy_ = false;  // documents are being read
  bool ended_ = false;
};

BeatsSession::BeatsSession(tcp::socket socket,
                           SourceWorld world,
                           std::function<void(const std::string&)> on_end)
    : socket_(std::move(socket)),
      timer_(socket_.get_executor()),
      retry_timer_(socket_.get_executor()),
      world_(std::move(world)),
      on_end_(std::move(on_end)) {}

void BeatsSession::start(const std::shared_ptr<Certificates>& certificates) {
  watch();
  if (!certificates) {
    return read();
  }
  silent_s_ = silent_s_max - handshake_s_max;
  const auto shaken = [self = shared_from_this(), certificates](const Handshake& it) {
    using End = Handshake::End;
    if (it.end == End::secured || (it.end == End::plain && certificates->tolerates_plain())) {
      self->silent_s_ = 0;
      return self->read();
    }
    self->end(it.end == End::broken ? "" : it.why);
  };
  socket_.shake_hands(certificates, TlsRole::closed_server, {}, shaken);
}

void BeatsSession::stop() {
  ended_ = true;
  timer_.cancel();
  retry_timer_.cancel();
  error_code ignored;
  socket_.close(ignored);
}

void BeatsSession::end(const std::string& why) {
  if (!ended_) {
    ended_ = true;
    on_end_(why);
    stop();
  }
}

void BeatsSession::read() {
  socket_.async_read_some(boost::asio::buffer(chunk_),
                          [self = shared_from_this()](const error_code& ec, std::size_t size) {
                            if (self->ended_) {
                              return;
                            }
                            if (ec) {
                              return self->end("");
                            }
                            self->silent_s_ = 0;
                            self->reader_.take({self->chunk_.data(), size});
                            self->process();
                          });
}

void BeatsSession::process() {
  while (!busy_ && !ended_) {
    const std::optional<BeatsFrame> frame = reader_.next();
    if (!reader_.error().empty()) {
      return end(reader_.error());
    }
    if (!frame) {
      return read();
    }
    if (!std::visit([this](const auto& each) { return take(each); }, *frame)) {
      return;
    }
  }
}

bool BeatsSession::take(const BeatsWindow& window) {
  if (received_ < expected_) {
    end("a new window before the last one was complete");
    return false;
  }
  expected_ = window.count;
  received_ = 0;
  if (window.count == 0) {
    acknowledge(0);
  }
  return !ended_;
}

bool BeatsSession::take(const BeatsDocument& document) {
  if (received_ >= expected_) {
    end("a document outside of a window");
    return false;
  }
  ++received_;
  std::string line = document.json;
  // A line break in JSON is nothing but white space, and documents go one a line.
  std::replace(line.begin(), line.end(), '\n', ' ');
  std::replace(line.begin(), line.end(), '\r', ' ');
  body_ += line + "\n";
  if (received_ == expected_ || body_.size() >= body_bytes_max) {
    hand_over();
  }
  return !ended_;
}

void BeatsSession::hand_over() {
  busy_ = true;
  const bool taken = world_.deliver(body_, [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self && !self->ended_) {
      self->busy_ = false;
      self->acknowledge(self->received_);
      self->process();
    }
  });
  if (taken) {
    body_.clear();
    return;
  }
  retry_timer_.expires_after(room_again);
  retry_timer_.async_wait([self = shared_from_this()](const error_code& ec) {
    if (!ec && !self->ended_) {
      self->hand_over();
    }
  });
}

void BeatsSession::acknowledge(std::uint32_t sequence) {
  outgoing_ += "2A";
  for (int shift = 24; shift >= 0; shift -= 8) {
    outgoing_ += static_cast<char>(sequence >> shift & 0xffU);
  }
  if (outgoing_.size() > outgoing_bytes_max) {
    return end("the sender does not read its acknowledgments");
  }
  write();
}

void BeatsSession::write() {
  if (!writing_.empty() || outgoing_.empty() || ended_) {
    return;
  }
  writing_ = std::exchange(outgoing_, {});
  boost::asio::async_write(socket_,
                           boost::asio::buffer(writing_),
                           [self = shared_from_this()](const error_code& ec, std::size_t) {
                             self->writing_.clear();
                             ec ? self->end("") : self->write();
                           });
}

void BeatsSession::watch() {
  timer_.expires_after(sign_of_life_every);
  timer_.async_wait([self = shared_from_this()](const error_code& ec) {
    if (ec || self->ended_) {
      return;
    }
    if (self->busy_) {
      self->acknowledge(0);
    } else if ((self->silent_s_ += sign_of_life_every.count()) >= silent_s_max) {
      return self->end("");
    }
    self->watch();
  });
}

}  // namespace

struct BeatsServer::State : std::enable_shared_from_this<State> {
  State(boost::asio::io_context& loop, BeatsOptions given, SourceWorld given_world)
      : options(std::move(given)), world(std::move(given_world)), acceptor(loop), timer(loop) {}

  void listen() {
    error_code ec;
    const auto& [host, port] = options.address;
    const auto address = boost::asio::ip::make_address(host, ec);
    if (ec) {
      throw std::runtime_error("-beats: " + host + " is not a valid listen address");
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
      throw std::runtime_error("cannot listen for Beats agents on " + to_string(options.address) +
                               ": " + ec.message() +
                               "; choose another address with -beats HOST:PORT");
    }
    accept();
  }

  void accept() {
    acceptor.async_accept([self = shared_from_this()](const error_code& ec, tcp::socket socket) {
      if (self->ended || ec == boost::asio::error::operation_aborted) {
        return;
      }
      if (ec) {
        return self->accept_later();
      }
      self->open(std::move(socket));
      self->accept();
    });
  }

  void accept_later() {
    timer.expires_after(accept_again);
    timer.async_wait([self = shared_from_this()](const error_code& ec) {
      if (!ec && !self->ended) {
        self->accept();
      }
    });
  }

  void open(tcp::socket socket) {
    if (sessions.size() >= options.connections_max) {
      return;
    }
    error_code ignored;
    const tcp::endpoint remote = socket.remote_endpoint(ignored);
    const std::string name = remote.address().to_string();
    const std::uint64_t id = ++opened;
    const auto session = std::make_shared<BeatsSession>(
        std::move(socket), world, [weak = weak_from_this(), id, name](const std::string& why) {
          if (const auto self = weak.lock()) {
            self->close(id, name, why);
          }
        });
    sessions.emplace(id, session);
    session->start(options.certificates);
  }

  void close(std::uint64_t id, const std::string& name, const std::string& why) {
    sessions.erase(id);
    if (!why.empty() && told < told_max) {
      ++told;
      world.say(LogNotice::warning(
          "disconnected Beats agent",
          {{"agent", name},
           {"error", why},
           {"detail", std::string(told == told_max ? "further disconnects are not logged" : "")}}));
    }
  }

  void end() {
    ended = true;
    error_code ignored;
    acceptor.close(ignored);
    timer.cancel();
    for (auto& [id, session] : std::exchange(sessions, {})) {
      session->stop();
    }
  }

  // A port scanner should not fill the operator's log.
  static constexpr std::size_t told_max = 20;

  BeatsOptions options;
  SourceWorld world;
  tcp::acceptor acceptor;
  boost::asio::steady_timer timer;
  std::map<std::uint64_t, std::shared_ptr<BeatsSession>> sessions;
  std::uint64_t opened = 0;
  std::size_t told = 0;
  bool ended = false;
};

BeatsServer::BeatsServer(boost::asio::io_context& loop, BeatsOptions options, SourceWorld world)
    : state_(std::make_shared<State>(loop, std::move(options), std::move(world))) {
  state_->listen();
}

BeatsServer::~BeatsServer() { state_->end(); }

std::uint16_t BeatsServer::port() const {
  error_code ignored;
  return state_->acceptor.local_endpoint(ignored).port();
}

}  // namespace graftd::viz
