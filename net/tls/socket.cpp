#include "net/tls/socket.hpp"

#include "net/tls/certificates.hpp"
#include "net/worker.hpp"

#include <boost/asio/execution_context.hpp>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>

#include <algorithm>
#include <atomic>
#include <optional>
#include <tuple>

namespace graftd {

namespace asio = boost::asio;
using boost::system::error_code;

namespace {

// A record of a handshake. No request begins so; but the greeting of a peer that has 790 bytes
// begins as SSL 3.0 does.
bool may_begin_tls(std::string_view first, bool tolerates_plain) {
  return std::string_view("\x16\x03").starts_with(first.substr(0, 2)) &&
         (first.back() != '\0' || !tolerates_plain);
}

// Runs the TLS handshakes of one event loop on a separate thread. A handshake needs about a
// millisecond of CPU time, which a loop cannot spare a thousand times a second.
//
// The priorities alternate, because unauthenticated clients can cause handshakes of either. The
// queue needs no limit of its own: a connection has at most one task at a time, and the number of
// connections is limited. As an Asio service, the worker stops before the loop destroys anything
// that its tasks refer to.
class HandshakeService : public asio::execution_context::service {
 public:
  static inline asio::execution_context::id id;

  explicit HandshakeService(asio::execution_context& loop) : service(loop) {}

  // Drops `task` if the loop is shutting down.
  void submit(Worker::Priority priority, Worker::Task task) {
    if (worker_) {
      std::ignore = worker_->submit(std::move(task), priority);
    }
  }

 private:
  void shutdown() override { worker_.reset(); }

  std::optional<Worker> worker_{
      Worker::Options{.thread_name = "graftd-tls", .scheduling = Worker::Scheduling::alternating}};
};

}  // namespace

std::string address_text(const asio::ip::tcp::endpoint& endpoint) {
  const std::string host = endpoint.address().to_string();
  const std::string port = std::to_string(endpoint.port());
  return endpoint.address().is_v6() ? "[" + host + "]:" + port : host + ":" + port;
}

// The loop receives and sends, the worker computes; they have the session by turns.
template <class Executor>
struct TlsSocket<Executor>::Shaking : std::enable_shared_from_this<Shaking> {
  explicit Shaking(TlsSocket& socket) : owner(socket), loop(socket.get_executor()) {}

  void peek() {
    owner.socket_.async_receive(
        asio::buffer(first),
        Plain::message_peek,
        [self = this->shared_from_this()](const error_code& error, std::size_t size) {
          if (error || self->given_up) {
            return self->finish(self->session->cut_short());
          }
          may_begin_tls({self->first.data(), size}, self->tolerates_plain)
              ? self->receive()
              : self->done(
                    {.end = Handshake::End::plain, .why = "the remote side does not use TLS"});
        });
  }

  void receive() {
    const std::span<char> space = session->space();
    owner.socket_.async_read_some(
        asio::buffer(space.data(), space.size()),
        [self = this->shared_from_this()](const error_code& error, std::size_t size) {
          self->session->filled(size);
          error ? self->finish(self->session->cut_short()) : self->compute();
        });
  }

  // The worker keeps no share of this, so that whatever `done` holds ends on the loop.
  void compute() {
    auto& context = asio::query(loop.get_executor(), asio::execution::context);
    asio::use_service<HandshakeService>(context).submit(
        is_urgent ? Worker::Priority::high : Worker::Priority::normal,
        [self = this->shared_from_this()]() mutable {
          if (!self->given_up) {
            self->result = self->session->shake_hands();
          }
          const Executor back = self->loop.get_executor();
          asio::post(back, [same = std::move(self)] { same->send(); });
        });
  }

  void send() {
    const error_code error = given_up ? error_code(asio::error::operation_aborted)
                                      : session->flush(owner.socket_.native_handle());
    if (error == asio::error::would_block) {
      return owner.socket_.async_wait(
          Plain::wait_write,
          [self = this->shared_from_this()](const error_code&) { self->send(); });
    }
    if (result && (!error || result->end != Handshake::End::secured)) {
      return finish(*result);
    }
    error ? finish(session->cut_short()) : receive();
  }

  void finish(const Handshake& handshake) {
    if (handshake.end == Handshake::End::secured) {
      owner.tls_ = std::move(session);
    } else {
      error_code ignored;
      owner.socket_.shutdown(Plain::shutdown_send, ignored);
    }
    done(handshake);
  }

  TlsSocket& owner;
  asio::executor_work_guard<Executor> loop;
  std::unique_ptr<TlsSession> session;
  Shaken done;
  bool is_urgent = false;
  bool tolerates_plain = false;
  std::atomic<bool> given_up = false;
  std::array<char, 3> first{};
  std::optional<Handshake> result;
};

template <class Executor>
void TlsSocket<Executor>::shake_hands(std::shared_ptr<Certificates> certificates,
                                      TlsRole role,
                                      std::string host,
                                      Shaken done) {
  const auto shaking = std::make_shared<Shaking>(*this);
  shaking->tolerates_plain = certificates->tolerates_plain();
  shaking->session = std::make_unique<TlsSession>(std::move(certificates), role, std::move(host));
  shaking->done = std::move(done);
  shaking->is_urgent = is_between_members(role);
  shaking_ = shaking;
  tls_.reset();
  calls(role) ? shaking->compute() : shaking->peek();
}

template <class Executor>
void TlsSocket<Executor>::read_secured(std::span<char> into,
                                       std::unique_ptr<Waiting> waiting,
                                       bool has_waited) {
  const Transfer read =
      socket_.is_open() ? tls_->read(into) : Transfer{asio::error::operation_aborted};
  if (read.error != asio::error::would_block) {
    return has_waited ? waiting->tell(read) : tell_later(std::move(waiting), read);
  }
  tls_->flush(socket_.native_handle());  // what TLS itself has answered
  const std::span<char> space = tls_->space();
  socket_.async_read_some(
      asio::buffer(space.data(), space.size()),
      [this, into, kept = std::move(waiting)](const error_code& error, std::size_t size) mutable {
        if (error) {
          return kept->tell({error});
        }
        tls_->filled(size);
        read_secured(into, std::move(kept), true);
      });
}

template <class Executor>
void TlsSocket<Executor>::write_secured(const Parts& parts, std::unique_ptr<Waiting> waiting) {
  const Transfer written = write_now(parts);
  if (written.error != asio::error::would_block) {
    return tell_later(std::move(waiting), written);
  }
  socket_.async_wait(Plain::wait_write,
                     [this, parts, kept = std::move(waiting)](const error_code& error) mutable {
                       error ? kept->tell({error}) : write_secured(parts, std::move(kept));
                     });
}

// Who has closed may have let go of the bytes.
template <class Executor>
Transfer TlsSocket<Executor>::write_now(const Parts& parts) {
  if (!socket_.is_open()) {
    return {asio::error::operation_aborted};
  }
  std::array<std::string_view, parts_max> texts;
  std::ranges::transform(parts, texts.begin(), [](const asio::const_buffer& part) {
    return std::string_view(static_cast<const char*>(part.data()), part.size());
  });
  return tls_->write(socket_.native_handle(), texts);
}

template <class Executor>
void TlsSocket<Executor>::tell_later(std::unique_ptr<Waiting> waiting, const Transfer& transfer) {
  asio::post(get_executor(), [kept = std::move(waiting), transfer] { kept->tell(transfer); });
}

template <class Executor>
void TlsSocket<Executor>::shutdown(asio::socket_base::shutdown_type what, error_code& error) {
  if (tls_ && socket_.is_open()) {
    tls_->say_goodbye(socket_.native_handle());
  }
  socket_.shutdown(what, error);
}

template <class Executor>
void TlsSocket<Executor>::close(error_code& error) {
  if (const std::shared_ptr<Shaking> shaking = shaking_.lock()) {
    shaking->given_up = true;
  }
  if (tls_ && socket_.is_open()) {
    tls_->say_goodbye(socket_.native_handle());
  }
  socket_.close(error);
}

template class TlsSocket<asio::any_io_executor>;
template class TlsSocket<asio::io_context::executor_type>;

}  // namespace graftd
