#include "net/tls/client_socket.hpp"

#include "net/sockets/blocking_socket.hpp"
#include "net/sockets/dns_resolver.hpp"
#include "net/tls/certificates.hpp"
#include "net/tls/openssl.hpp"
#include "net/tls/verifier.hpp"

#include <openssl/err.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <poll.h>
#include <stdexcept>
#include <sys/socket.h>
#include <system_error>
#include <unistd.h>
#include <utility>

namespace graftd::tls {

// OpenSSL reads from and writes to memory, so that only this class makes system calls and a closed
// connection raises no SIGPIPE.
struct ClientSocket::Impl {
  ~Impl() {
    SSL_free(ssl);
    if (socket >= 0) {
      ::close(socket);
    }
  }

  static Duration time_left(Deadline deadline) {
    return std::max(Duration(0), std::chrono::ceil<Duration>(deadline - Deadline::clock::now()));
  }

  void connect(const HostPort& server, Deadline deadline) {
    const auto addresses = net::resolve_host(server.host, server.port, time_left(deadline));
    if (!addresses) {
      throw std::runtime_error(addresses.error().message);
    }
    const auto connected = net::connect_tcp(addresses->get(), deadline);
    if (!connected) {
      throw std::system_error(connected.error().value(), std::generic_category(), "cannot connect");
    }
    socket = *connected;
  }

  void handshake(std::string host,
                 const Files& files,
                 std::string_view protocol,
                 Deadline deadline) {
    ssl = SSL_new(context->outgoing());
    openssl::require(ssl != nullptr, "cannot start TLS");
    SSL_set_bio(ssl, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    SSL_set_connect_state(ssl);
    SSL_set_verify(ssl, SSL_VERIFY_PEER, nullptr);
    const std::string alpn_list = static_cast<char>(protocol.size()) + std::string(protocol);
    openssl::require(
        openssl::expect_host(ssl, host) &&
            SSL_set_alpn_protos(ssl,
                                reinterpret_cast<const unsigned char*>(alpn_list.data()),
                                static_cast<unsigned>(alpn_list.size())) == 0,
        "cannot start TLS");
    ERR_clear_error();
    for (int result = SSL_do_handshake(ssl); result != 1; result = SSL_do_handshake(ssl)) {
      if (const long error = SSL_get_verify_result(ssl); error != X509_V_OK) {
        ERR_clear_error();
        throw std::runtime_error("TLS handshake failed: " +
                                 describe_verify_error(error, host, files));
      }
      openssl::require(SSL_get_error(ssl, result) == SSL_ERROR_WANT_READ, "TLS handshake failed");
      if (!receive_ciphertext(deadline)) {
        throw std::runtime_error("TLS handshake timed out");
      }
    }
  }

  void flush() {
    for (std::size_t size = 0;
         ssl != nullptr &&
         BIO_read_ex(SSL_get_wbio(ssl), buffer.data(), buffer.size(), &size) == 1;) {
      unsent.append(buffer.data(), size);
    }
    while (!unsent.empty()) {
      const ssize_t size = ::send(socket, unsent.data(), unsent.size(), MSG_NOSIGNAL);
      if (size >= 0) {
        unsent.erase(0, static_cast<std::size_t>(size));
      } else if (errno == EAGAIN) {
        return;
      } else if (errno != EINTR) {
        throw std::system_error(errno, std::generic_category(), "cannot send");
      }
    }
  }

  // The result points into `buffer`, and is empty at the deadline.
  std::string_view receive_raw(Deadline deadline) {
    for (flush();
         net::wait_for_socket(socket, unsent.empty() ? POLLIN : POLLIN | POLLOUT, deadline);
         flush()) {
      const ssize_t size = ::recv(socket, buffer.data(), buffer.size(), 0);
      if (size > 0) {
        return {buffer.data(), static_cast<std::size_t>(size)};
      }
      if (size == 0) {
        throw ConnectionClosed();
      }
      if (errno != EAGAIN && errno != EINTR) {
        throw std::system_error(errno, std::generic_category(), "cannot receive");
      }
    }
    return {};
  }

  // Returns false at the deadline.
  bool receive_ciphertext(Deadline deadline) {
    const std::string_view bytes = receive_raw(deadline);
    std::size_t size = 0;
    return !bytes.empty() &&
           BIO_write_ex(SSL_get_rbio(ssl), bytes.data(), bytes.size(), &size) == 1;
  }

  int socket = -1;
  std::shared_ptr<const Context> context;
  SSL* ssl = nullptr;
  std::string unsent;
  std::array<char, 16 << 10> buffer{};
};

ClientSocket::ClientSocket(const HostPort& server,
                           const std::shared_ptr<Certificates>& certificates,
                           std::string_view protocol,
                           Deadline deadline)
    : impl_(std::make_unique<Impl>()) {
  impl_->connect(server, deadline);
  if (certificates != nullptr) {
    impl_->context = certificates->context();
    impl_->handshake(server.host, certificates->options().files, protocol, deadline);
  }
}

ClientSocket::~ClientSocket() = default;

void ClientSocket::send(std::string_view bytes) {
  if (impl_->ssl == nullptr) {
    impl_->unsent += bytes;
  } else if (std::size_t size = 0; !bytes.empty()) {
    openssl::require(SSL_write_ex(impl_->ssl, bytes.data(), bytes.size(), &size) == 1,
                     "TLS write failed");
  }
  impl_->flush();
}

std::string ClientSocket::receive(Deadline deadline) {
  Impl& impl = *impl_;
  if (impl.ssl == nullptr) {
    return std::string(impl.receive_raw(deadline));
  }
  do {
    std::size_t size = 0;
    ERR_clear_error();
    if (SSL_read_ex(impl.ssl, impl.buffer.data(), impl.buffer.size(), &size) == 1) {
      return {impl.buffer.data(), size};
    }
    openssl::require(SSL_get_error(impl.ssl, 0) == SSL_ERROR_WANT_READ, "TLS connection ended");
  } while (impl.receive_ciphertext(deadline));
  return {};
}

}  // namespace graftd::tls
