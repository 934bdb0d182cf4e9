#include "net/tls/certificates.hpp"

#include "net/thread.hpp"
#include "net/tls/openssl.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <fcntl.h>
#include <mutex>
#include <stdexcept>
#include <system_error>
#include <unistd.h>
#include <utility>

namespace graftd {
namespace {

using openssl::Owned;
using openssl::require;
using Clock = std::chrono::steady_clock;

constexpr auto look_every = std::chrono::seconds(1);
constexpr std::size_t file_bytes_max = 4 << 20;

std::atomic<unsigned> hangups = 0;

struct Files {
  std::optional<std::string> authorities;
  std::optional<std::string> certificate;
  std::optional<std::string> key;
  bool operator==(const Files&) const = default;
};

struct Loaded {
  Files files;
  std::shared_ptr<TlsContext> context;
  std::vector<CertificateFacts> authorities{};
  std::optional<CertificateFacts> own{};
};

// HTTP/2 is for gRPC alone, whose clients offer nothing else; curl and browsers offer both.
int choose_protocol(SSL* /*ssl*/,
                    const unsigned char** chosen,
                    unsigned char* chosen_size,
                    const unsigned char* offered,
                    unsigned size,
                    void* /*own*/) {
  for (const std::string_view wanted : {"http/1.1", "h2"}) {
    for (unsigned at = 0; at < size && at + offered[at] < size; at += 1U + offered[at]) {
      if (wanted ==
          std::string_view(reinterpret_cast<const char*>(offered + at + 1), offered[at])) {
        *chosen = offered + at + 1;
        *chosen_size = offered[at];
        return SSL_TLSEXT_ERR_OK;
      }
    }
  }
  return SSL_TLSEXT_ERR_NOACK;
}

// No session is ever resumed: each connection is judged by the authorities and the time of now.
// Larger curves would let any stranger make a handshake several times as dear.
Owned<SSL_CTX> strict_context() {
  openssl::start();
  Owned<SSL_CTX> context(SSL_CTX_new(TLS_method()));
  SSL_CTX* it = context.get();
  require(
      it != nullptr && SSL_CTX_set_min_proto_version(it, TLS1_2_VERSION) == 1 &&
          SSL_CTX_set_cipher_list(it, "ECDHE+AESGCM:ECDHE+CHACHA20") == 1 &&
          SSL_CTX_set_ciphersuites(
              it, "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256") ==
              1 &&
          SSL_CTX_set1_groups_list(it, "X25519:P-256") == 1,
      "cannot initialize TLS");
  SSL_CTX_set_security_level(it, 2);
  SSL_CTX_set_options(it,
                      SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION | SSL_OP_NO_TICKET |
                          SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA);
  SSL_CTX_set_session_cache_mode(it, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(it, 0);
  SSL_CTX_set_mode(it, SSL_MODE_NO_AUTO_CHAIN);
  SSL_CTX_set_read_ahead(it, 1);
  SSL_CTX_set_alpn_select_cb(it, choose_protocol, nullptr);
  // The authority of a cluster may be below that of a company, which is not trusted for that.
  X509_STORE_set_flags(SSL_CTX_get_cert_store(it), X509_V_FLAG_PARTIAL_CHAIN);
  return context;
}

CertificateFacts show_own(SSL_CTX* context, const Files& files) {
  if (!files.certificate || !files.key) {
    throw std::runtime_error(std::string("the directory has no ") +
                             (files.certificate ? "tls.key" : "tls.crt"));
  }
  const std::vector<Owned<X509>> chain = openssl::certificates_in(*files.certificate, "tls.crt");
  require(SSL_CTX_use_certificate(context, chain.front().get()) == 1, "tls.crt cannot be used");
  for (std::size_t i = 1; i < chain.size(); ++i) {
    require(SSL_CTX_add1_chain_cert(context, chain[i].get()) == 1, "tls.crt cannot be used");
  }
  require(SSL_CTX_use_PrivateKey(context, openssl::key_in(*files.key, "tls.key").get()) == 1 &&
              SSL_CTX_check_private_key(context) == 1,
          "tls.key does not match tls.crt");
  return openssl::facts_of(*chain.front());
}

// As the other members will, who have the same authorities.
void judge_member(SSL_CTX* context, const Holder& own, const std::string& id) {
  if (own.kind != Holder::Kind::member) {
    throw std::runtime_error("tls.crt is not a member certificate (OU=" + std::string(member_unit) +
                             ")");
  }
  if (own.name != id) {
    throw std::runtime_error("tls.crt was issued to " + own.name + ", but this node is " + id);
  }
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(context, &chain);
  for (const int purpose : {X509_PURPOSE_SSL_SERVER, X509_PURPOSE_SSL_CLIENT}) {
    const Owned<X509_STORE_CTX> trial(X509_STORE_CTX_new());
    require(trial && X509_STORE_CTX_init(trial.get(),
                                         SSL_CTX_get_cert_store(context),
                                         SSL_CTX_get0_certificate(context),
                                         chain) == 1,
            "cannot verify tls.crt");
    X509_STORE_CTX_set_purpose(trial.get(), purpose);
    if (X509_verify_cert(trial.get()) != 1) {
      throw std::runtime_error(
          std::string(
              "tls.crt fails verification against ca.crt, so other members would reject it (") +
          X509_verify_cert_error_string(X509_STORE_CTX_get_error(trial.get())) + ")");
    }
  }
}

Loaded load(const Files& files, const CertificatesOptions& options, bool needs_own) {
  if (!files.authorities) {
    throw std::runtime_error("the directory has no ca.crt, or does not exist");
  }
  Loaded loaded{.files = files, .context = std::make_shared<TlsContext>()};
  loaded.context->native = strict_context();
  SSL_CTX* context = loaded.context->native.get();
  for (const Owned<X509>& one : openssl::certificates_in(*files.authorities, "ca.crt")) {
    // A browser that is told the authorities asks its user only when it has a certificate of one.
    require(X509_STORE_add_cert(SSL_CTX_get_cert_store(context), one.get()) == 1 &&
                SSL_CTX_add_client_CA(context, one.get()) == 1,
            "ca.crt cannot be used");
    loaded.authorities.push_back(openssl::facts_of(*one));
  }
  if (!needs_own && !files.certificate && !files.key) {
    return loaded;
  }
  const CertificateFacts& own = loaded.own.emplace(show_own(context, files));
  if (options.serves && own.end <= std::time(nullptr)) {
    throw std::runtime_error("tls.crt expired on " + day_of(own.end));
  }
  if (!options.member.empty()) {
    judge_member(context, own.holder, options.member);
  } else if (options.serves && own.holder.kind == Holder::Kind::client) {
    throw std::runtime_error("tls.crt is a client certificate, not a server certificate");
  }
  return loaded;
}

}  // namespace

struct Certificates::State {
  explicit State(CertificatesOptions given) : options(std::move(given)) {}

  std::string about(const std::string& it) const { return "-certs " + options.folder + ": " + it; }

  Files read() const {
    return {read_small_file(options.folder + "/ca.crt"),
            read_small_file(options.folder + "/tls.crt"),
            read_small_file(options.folder + "/tls.key")};
  }

  void look_if_due() {
    const unsigned asked = hangups;
    if (std::exchange(hangups_seen, asked) != asked || Clock::now() - looked >= look_every) {
      look();
    }
  }

  // By what the files hold: Kubernetes exchanges a link above them, and copies keep their times.
  void look() {
    looked = Clock::now();
    try {
      if (const Files files = read(); files != loaded.files) {
        std::exchange(loaded, load(files, options, loaded.own.has_value())).context->replaced =
            true;
        options.tell(about("reloaded certificates; " + summary()));
      }
      flaw_told.clear();
    } catch (const std::runtime_error& flaw) {
      if (std::exchange(flaw_told, flaw.what()) != flaw.what()) {
        options.warn(about(flaw_told + "; the previous certificates remain in use"));
      }
    }
    warn_of_end();
  }

  std::string summary() const {
    const std::size_t count = loaded.authorities.size();
    return (count == 1 ? "1 CA is" : std::to_string(count) + " CAs are") + " trusted" +
           (loaded.own ? ", tls.crt was issued by " + loaded.own->issuer + " and expires on " +
                             day_of(loaded.own->end)
                       : "");
  }

  // Once a day, since the sentence counts them.
  void warn_of_end() {
    const std::time_t now = std::time(nullptr);
    const std::string last =
        near_end(std::ranges::max(loaded.authorities, {}, &CertificateFacts::end).end, now);
    const std::string own = loaded.own ? near_end(loaded.own->end, now) : "";
    const std::string end = !last.empty() ? "ca.crt " + last : !own.empty() ? "tls.crt " + own : "";
    if (std::exchange(end_told, end) != end && !end.empty()) {
      options.warn(about(end + "; `graftd cert renew` issues a new one"));
    }
  }

  void watch() {
    std::unique_lock lock(mutex);
    while (!ended.wait_for(lock, look_every, [this] { return is_over; })) {
      look();
    }
  }

  const CertificatesOptions options;
  std::mutex mutex;
  Loaded loaded;
  Clock::time_point looked = Clock::now();
  unsigned hangups_seen = hangups;
  std::string flaw_told;
  std::string end_told;
  bool is_over = false;
  std::condition_variable ended;
  std::thread watcher;  // of a server: its people are told also while nobody connects
};

Certificates::Certificates(CertificatesOptions options)
    : state_(std::make_unique<State>(std::move(options))) {
  State& state = *state_;
  try {
    state.loaded =
        load(state.read(), state.options, state.options.serves || !state.options.member.empty());
  } catch (const std::runtime_error& flaw) {
    throw std::runtime_error(state.about(flaw.what()) +
                             "; set -certs or GRAFTD_CERTS to a directory DIR/NAME created by "
                             "`graftd cert new`, or renew it with `graftd cert`");
  }
  state.warn_of_end();
  if (state.options.serves) {
    state.watcher = start_background_thread("graftd-certs", [&state] { state.watch(); });
  }
}

Certificates::~Certificates() {
  if (state_->watcher.joinable()) {
    {
      const std::scoped_lock lock(state_->mutex);
      state_->is_over = true;
    }
    state_->ended.notify_one();
    state_->watcher.join();
  }
}

bool Certificates::tolerates_plain() const { return state_->options.tolerates_plain; }

std::shared_ptr<const TlsContext> Certificates::context() {
  const std::scoped_lock lock(state_->mutex);
  state_->look_if_due();
  return state_->loaded.context;
}

std::optional<CertificateFacts> Certificates::own() {
  const std::scoped_lock lock(state_->mutex);
  state_->look_if_due();
  return state_->loaded.own;
}

void read_certificates_anew() noexcept { ++hangups; }

std::optional<std::string> read_small_file(const std::string& path) {
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0 && (errno == ENOENT || errno == ENOTDIR)) {
    return std::nullopt;
  }
  std::string text;
  std::array<char, 4096> part;
  ssize_t size = -1;
  while (file >= 0 && text.size() < file_bytes_max &&
         (size = ::read(file, part.data(), part.size())) > 0) {
    text.append(part.data(), static_cast<std::size_t>(size));
  }
  const int error = size > 0 ? EFBIG : errno;
  if (file >= 0) {
    ::close(file);
  }
  if (size != 0) {
    throw std::system_error(error, std::generic_category(), "cannot read " + path);
  }
  return text;
}

}  // namespace graftd
