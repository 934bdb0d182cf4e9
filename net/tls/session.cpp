#include "net/tls/session.hpp"

#include "net/tls/certificates.hpp"
#include "net/tls/openssl.hpp"

#include <boost/asio/error.hpp>
#include <openssl/err.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <limits>
#include <sys/socket.h>
#include <utility>

namespace graftd {
namespace {

using boost::system::error_code;

// Of one recv and one send. What is received begins small, and grows when it was filled.
constexpr std::size_t piece_bytes_min = 2 << 10;
constexpr std::size_t piece_bytes_max = 64 << 10;

// Between OpenSSL and the socket, so that many records make one system call.
struct Bytes {
  std::string in;
  std::size_t in_begin = 0;
  std::size_t in_end = 0;
  std::string out;
};

int take_in(BIO* bio, char* into, std::size_t size, std::size_t* taken) {
  Bytes& bytes = *static_cast<Bytes*>(BIO_get_data(bio));
  *taken = std::min(size, bytes.in_end - bytes.in_begin);
  if (*taken == 0) {
    BIO_set_retry_read(bio);
    return 0;
  }
  std::memcpy(into, bytes.in.data() + bytes.in_begin, *taken);
  bytes.in_begin += *taken;
  return 1;
}

// Who provokes alerts and reads none is at its end here.
int give_out(BIO* bio, const char* from, std::size_t size, std::size_t* given) {
  std::string& out = static_cast<Bytes*>(BIO_get_data(bio))->out;
  *given = out.size() < 4 * piece_bytes_max ? size : 0;
  out.append(from, *given);
  return *given == size ? 1 : 0;
}

BIO* bio_of(Bytes& bytes) {
  static const BIO_METHOD* const method = [] {
    BIO_METHOD* made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "graftd");
    BIO_meth_set_read_ex(made, take_in);
    BIO_meth_set_write_ex(made, give_out);
    BIO_meth_set_ctrl(made,
                      [](BIO*, int what, long, void*) { return what == BIO_CTRL_FLUSH ? 1L : 0L; });
    return made;
  }();
  BIO* bio = BIO_new(method);
  if (bio != nullptr) {
    BIO_set_data(bio, &bytes);
    BIO_set_init(bio, 1);
  }
  return bio;
}

int only_members(int is_good, X509_STORE_CTX* trial) {
  if (is_good != 1 || X509_STORE_CTX_get_error_depth(trial) > 0) {
    return is_good;
  }
  const Holder holder = openssl::facts_of(*X509_STORE_CTX_get0_cert(trial)).holder;
  if (holder.kind == Holder::Kind::member && !holder.name.empty()) {
    return 1;
  }
  X509_STORE_CTX_set_error(trial, X509_V_ERR_CERT_REJECTED);
  return 0;
}

std::string our_refusal(long verdict, const std::string& host) {
  switch (verdict) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
      return "its certificate has expired";
    case X509_V_ERR_CERT_REJECTED:
      return "its certificate is not a member certificate";
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
      return "its certificate is not valid for " + host +
             "; connect with a name that `graftd cert show` lists";
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
      return "its certificate was issued by a CA that is not in ca.crt; both sides need -certs "
             "from the same cluster";
    default:
      return std::string("its certificate was rejected: ") + X509_verify_cert_error_string(verdict);
  }
}

// Empty when the last error is no alert about a certificate.
std::string their_refusal() {
  switch (ERR_GET_REASON(ERR_peek_error()) - SSL_AD_REASON_OFFSET) {
    case SSL_AD_CERTIFICATE_EXPIRED:
      return "the remote side reports that tls.crt in -certs has expired; `graftd cert renew` "
             "issues a new one";
    case SSL_AD_UNKNOWN_CA:
      return "the remote side does not trust the CA of tls.crt; both sides need -certs from the "
             "same cluster";
    case SSL_AD_CERTIFICATE_REQUIRED:
      return "the remote side requires a client certificate, but -certs has no tls.crt";
    case SSL_AD_BAD_CERTIFICATE:
    case SSL_AD_UNSUPPORTED_CERTIFICATE:
    case SSL_AD_CERTIFICATE_UNKNOWN:
      return "the remote side rejected tls.crt in -certs; check the certificate, and that a client "
             "is not using the peer port";
    default:
      return "";
  }
}

}  // namespace

struct TlsSession::State {
  bool begin() {
    context = certificates->context();
    ssl = SSL_new(context->native.get());
    BIO* bio = ssl == nullptr ? nullptr : bio_of(bytes);
    if (bio == nullptr) {
      return false;
    }
    SSL_set_bio(ssl, bio, bio);
    calls(role) ? SSL_set_connect_state(ssl) : SSL_set_accept_state(ssl);
    SSL_set_verify(
        ssl,
        SSL_VERIFY_PEER | (role == TlsRole::server ? 0 : SSL_VERIFY_FAIL_IF_NO_PEER_CERT),
        is_between_members(role) ? only_members : nullptr);
    if (is_between_members(role)) {
      return SSL_set_min_proto_version(ssl, TLS1_3_VERSION) == 1;
    }
    return role != TlsRole::client || openssl::expect_host(ssl, host);
  }

  Handshake secured() {
    Handshake done{.end = Handshake::End::secured};
    if (X509* shown = SSL_get0_peer_certificate(ssl)) {
      const CertificateFacts facts = openssl::facts_of(*shown);
      good_until = facts.end;
      if (!facts.holder.name.empty()) {
        done.certified = std::make_shared<const Certified>(
            Certified{.name = facts.holder.name,
                      .member = facts.holder.kind == Holder::Kind::member,
                      .server = facts.holder.kind == Holder::Kind::server});
      }
    }
    return done;
  }

  Handshake refused() const {
    const long verdict = SSL_get_verify_result(ssl);
    const std::string known = verdict != X509_V_OK ? our_refusal(verdict, host) : their_refusal();
    const std::string other = "the TLS handshake failed: " + openssl::take_reason();
    return {.end = Handshake::End::refused, .why = known.empty() ? other : known};
  }

  void note_failure() {
    const bool is_goodbye =
        ERR_peek_error() == 0 && (SSL_get_shutdown(ssl) & SSL_RECEIVED_SHUTDOWN) != 0;
    failure = is_goodbye ? error_code(boost::asio::error::eof)
                         : error_code(EPROTO, boost::system::system_category());
    late_refusal = their_refusal();
    ERR_clear_error();
  }

  bool seal(std::span<const std::string_view> parts, std::size_t skip) {
    for (const std::string_view whole : parts) {
      const std::size_t skipped = std::min(skip, whole.size());
      skip -= skipped;
      const std::string_view part = whole.substr(skipped, piece_bytes_max - sealed);
      std::size_t size = 0;
      if (!part.empty() && SSL_write_ex(ssl, part.data(), part.size(), &size) != 1) {
        ERR_clear_error();
        return false;
      }
      sealed += size;
    }
    return true;
  }

  std::shared_ptr<Certificates> certificates;
  TlsRole role;
  std::string host;
  std::shared_ptr<const TlsContext> context{};
  SSL* ssl = nullptr;
  Bytes bytes{};
  std::size_t sealed = 0;  // of the owner's bytes: encrypted, and not told as written yet
  bool has_heard = false;
  std::time_t good_until = std::numeric_limits<std::time_t>::max();
  error_code failure{};  // of all reads from now on
  std::string late_refusal{};
};

TlsSession::TlsSession(std::shared_ptr<Certificates> certificates, TlsRole role, std::string host)
    : state_(std::make_unique<State>(State{std::move(certificates), role, std::move(host)})) {}

TlsSession::~TlsSession() { SSL_free(state_->ssl); }

std::span<char> TlsSession::space() {
  Bytes& bytes = state_->bytes;
  if (bytes.in_end == bytes.in.size()) {
    bytes.in.resize(std::clamp(4 * bytes.in.size(), piece_bytes_min, piece_bytes_max));
  }
  if (bytes.in_begin == bytes.in_end) {
    bytes.in_begin = bytes.in_end = 0;
  }
  return std::span(bytes.in).subspan(bytes.in_end);
}

void TlsSession::filled(std::size_t bytes) { state_->bytes.in_end += bytes; }

std::optional<Handshake> TlsSession::shake_hands() {
  State& state = *state_;
  if (state.ssl == nullptr && !state.begin()) {
    return Handshake{.why = "cannot start TLS: " + openssl::take_reason()};
  }
  if (state.bytes.in_end > 0 && !std::exchange(state.has_heard, true) && calls(state.role) &&
      state.bytes.in.front() != SSL3_RT_HANDSHAKE && state.bytes.in.front() != SSL3_RT_ALERT) {
    return Handshake{
        .end = Handshake::End::plain,
        .why = "the remote side does not use TLS; start it with -certs, or connect without -certs"};
  }
  ERR_clear_error();
  const int result = SSL_do_handshake(state.ssl);
  if (result == 1) {
    return state.secured();
  }
  if (SSL_get_error(state.ssl, result) == SSL_ERROR_WANT_READ) {
    return std::nullopt;
  }
  return state.refused();
}

// A member without certificates hangs up on what is no frame.
Handshake TlsSession::cut_short() const {
  if (state_->role == TlsRole::calling_member && !state_->has_heard) {
    return {.end = Handshake::End::plain,
            .why =
                "the remote side closed the connection during the TLS handshake; was it started "
                "with -certs?"};
  }
  return {.why = "the connection ended during the TLS handshake"};
}

error_code TlsSession::flush(int socket) {
  std::string& out = state_->bytes.out;
  while (!out.empty()) {
    const ssize_t size = ::send(socket, out.data(), out.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
    if (size >= 0) {
      out.erase(0, static_cast<std::size_t>(size));
    } else if (errno != EINTR) {
      return {errno, boost::system::system_category()};
    }
  }
  return {};
}

bool TlsSession::has_input() const {
  return state_->bytes.in_begin < state_->bytes.in_end || state_->failure ||
         SSL_has_pending(state_->ssl) == 1;
}

Transfer TlsSession::read(std::span<char> into) {
  State& state = *state_;
  std::size_t done = 0;
  while (done < into.size() && !state.failure && has_input()) {
    std::size_t size = 0;
    if (SSL_read_ex(state.ssl, into.data() + done, into.size() - done, &size) != 1) {
      if (!SSL_want_read(state.ssl) || state.bytes.in_begin < state.bytes.in_end) {
        state.note_failure();
      }
      break;
    }
    done += size;
  }
  if (done > 0 || into.empty()) {
    return {.error = {}, .size = done};
  }
  return {.error = state.failure ? state.failure : error_code(boost::asio::error::would_block)};
}

Transfer TlsSession::write(int socket, std::span<const std::string_view> parts) {
  State& state = *state_;
  std::size_t all = 0;
  for (const std::string_view part : parts) {
    all += part.size();
  }
  std::size_t done = 0;
  while (done < all) {
    if (state.sealed == 0 && !state.seal(parts, done)) {
      return {.error = {EPROTO, boost::system::system_category()}};
    }
    if (const error_code error = flush(socket)) {
      return {.error = done > 0 ? error_code() : error, .size = done};
    }
    const std::size_t gone = std::min(state.sealed, all - done);
    state.sealed -= gone;
    done += gone;
  }
  if (state.bytes.out.capacity() > piece_bytes_max / 2) {
    state.bytes.out.shrink_to_fit();  // an idle connection must not hold it
  }
  return {.error = {}, .size = done};
}

void TlsSession::say_goodbye(int socket) {
  if (!state_->failure && state_->sealed == 0 && SSL_get_shutdown(state_->ssl) == 0) {
    SSL_shutdown(state_->ssl);
    ERR_clear_error();
    flush(socket);
  }
}

const std::string& TlsSession::late_refusal() const { return state_->late_refusal; }

bool TlsSession::is_outdated() const {
  return state_->context->replaced || std::time(nullptr) > state_->good_until;
}

}  // namespace graftd
