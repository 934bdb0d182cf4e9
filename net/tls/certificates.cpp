#include "net/tls/certificates.hpp"

#include "net/loop/thread.hpp"
#include "net/tls/openssl.hpp"
#include "net/tls/verifier.hpp"
#include "store/files/read_file.hpp"

#include <fmt/format.h>
#include <openssl/err.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <set>
#include <stdexcept>
#include <system_error>
#include <utility>

namespace graftd::tls {
namespace {

using Clock = std::chrono::steady_clock;

constexpr auto reload_interval = std::chrono::seconds(1);
constexpr std::size_t file_bytes_max = 4 << 20;
constexpr int security_bits_min = 112;  // What OpenSSL's security level 2 requires of a key.
constexpr std::string_view strength_advice =
    "RSA keys need at least 2048 bits, and signatures at least SHA-256";

std::atomic<unsigned> reload_requests = 0;

struct PemFiles {
  std::optional<std::string> ca_bundle;
  std::optional<std::string> certificate;
  std::optional<std::string> key;
  std::optional<std::string> client_certificate{};
  std::optional<std::string> client_key{};
  bool operator==(const PemFiles&) const = default;
};

struct LoadedCertificates {
  PemFiles files;
  std::shared_ptr<Context> context;
  std::vector<CertificateInfo> cas{};
  std::optional<CertificateInfo> own_certificate{};
  // The file and the validity of each certificate that this process presents.
  std::vector<std::pair<std::string, Validity>> presented{};
  // Describes the certificates that load, but that OpenSSL will reject in a handshake.
  std::set<std::string> warnings{};
};

// Prefers HTTP/2 if the Session offers it, because a proxy that offers both protocols needs HTTP/2
// for gRPC. The application data of `ssl` points to that setting.
int select_alpn_protocol(SSL* ssl,
                         const unsigned char** chosen,
                         unsigned char* chosen_size,
                         const unsigned char* offered,
                         unsigned size,
                         void* /*user_data*/) {
  const bool offers_http2 = *static_cast<const bool*>(SSL_get_ex_data(ssl, 0));
  using namespace std::string_view_literals;
  for (const std::string_view protocol : {openssl::graftd_protocol, "h2"sv, "http/1.1"sv}) {
    if (protocol == "h2" && !offers_http2) {
      continue;
    }
    for (unsigned pos = 0; pos < size && pos + offered[pos] < size; pos += 1U + offered[pos]) {
      if (protocol ==
          std::string_view(reinterpret_cast<const char*>(offered + pos + 1), offered[pos])) {
        *chosen = offered + pos + 1;
        *chosen_size = offered[pos];
        return SSL_TLSEXT_ERR_OK;
      }
    }
  }
  return SSL_TLSEXT_ERR_NOACK;
}

// Session resumption is disabled, so that each connection is verified against the current CAs and
// time. The key exchange prefers the cheap curves. P-384 and P-521 are listed because TLS 1.2
// accepts a certificate only if its curve is in this list.
openssl::Owned<SSL_CTX> make_strict_context(const Protocol& protocol) {
  openssl::initialize();
  openssl::Owned<SSL_CTX> context(SSL_CTX_new(TLS_method()));
  SSL_CTX* native = context.get();
  const int oldest = protocol.allows_tls12 ? TLS1_2_VERSION : TLS1_3_VERSION;
  const int newest = protocol.allows_tls13 ? TLS1_3_VERSION : TLS1_2_VERSION;
  openssl::require(
      native != nullptr && SSL_CTX_set_min_proto_version(native, oldest) == 1 &&
          SSL_CTX_set_max_proto_version(native, newest) == 1 &&
          (!protocol.allows_tls12 ||
           SSL_CTX_set_cipher_list(native, protocol.cipher_list.c_str()) == 1) &&
          SSL_CTX_set_ciphersuites(
              native,
              "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256") == 1 &&
          SSL_CTX_set1_groups_list(native, "X25519:P-256:P-384:P-521") == 1,
      "cannot initialize TLS");
  SSL_CTX_set_security_level(native, 2);
  SSL_CTX_set_options(native,
                      SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION | SSL_OP_NO_TICKET |
                          SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA);
  SSL_CTX_set_session_cache_mode(native, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(native, 0);
  SSL_CTX_set_mode(native, SSL_MODE_NO_AUTO_CHAIN);
  SSL_CTX_set_alpn_select_cb(native, select_alpn_protocol, nullptr);
  // Trust a CA in ca.crt even if it is an intermediate, so that a cluster's CA can be issued by a
  // company CA that is not itself trusted.
  X509_STORE_set_flags(SSL_CTX_get_cert_store(native), X509_V_FLAG_PARTIAL_CHAIN);
  return context;
}

// Returns the names by which messages refer to the files.
Files file_names(const CertificatesOptions& options) {
  return options.files.empty() ? Files{.certificate = "tls.crt", .key = "tls.key", .ca = "ca.crt"}
                               : options.files;
}

// Returns the contents of the file at `path`, which must exist, or nullopt if `path` is empty.
std::optional<std::string> read_named_file(const std::string& path) {
  if (path.empty()) {
    return std::nullopt;
  }
  std::optional<std::string> text = read_small_file(path);
  if (!text) {
    throw std::runtime_error(path + " does not exist");
  }
  return text;
}

// The issuer's key is discarded, so the certificate proves as little as a self-signed one.
PemFiles generate_files(int days) {
  const KeyPair own =
      issue_certificate({.name = "graftd", .kind = Subject::Kind::server}, create_ca(days), days);
  return {std::nullopt, own.certificate, own.key};
}

CertificateInfo use_own_certificate(SSL_CTX* context,
                                    LoadedCertificates& loaded,
                                    const PemFiles& files,
                                    const Files& names,
                                    const CertificatesOptions& options) {
  if (!files.certificate || !files.key) {
    throw std::runtime_error("the directory has no " +
                             (files.certificate ? names.key : names.certificate));
  }
  const std::vector<openssl::Owned<X509>> chain =
      openssl::parse_pem_certificates(*files.certificate, names.certificate);
  const std::string unusable =
      fmt::format("{} cannot be used; {}", names.certificate, strength_advice);
  openssl::require(SSL_CTX_use_certificate(context, chain.front().get()) == 1, unusable);
  CertificateInfo own = openssl::certificate_info(*chain.front());
  loaded.presented.emplace_back(names.certificate, own.validity);
  for (std::size_t i = 1; i < chain.size(); ++i) {
    openssl::require(SSL_CTX_add1_chain_cert(context, chain[i].get()) == 1, unusable);
    if (!options.files.empty()) {  // An intermediate CA may expire before the certificate.
      loaded.presented.emplace_back(names.certificate,
                                    openssl::certificate_info(*chain[i]).validity);
    }
  }
  openssl::require(
      SSL_CTX_use_PrivateKey(context, openssl::parse_pem_key(*files.key, names.key).get()) == 1 &&
          SSL_CTX_check_private_key(context) == 1,
      fmt::format("{} does not match {}", names.key, names.certificate));
  return own;
}

// Trusts the CAs in `loaded.files`, which are from `file`, and sets `loaded.cas`.
void trust_cas(SSL_CTX* context, LoadedCertificates& loaded, const std::string& file) {
  loaded.cas.clear();
  for (const openssl::Owned<X509>& ca :
       openssl::parse_pem_certificates(*loaded.files.ca_bundle, file)) {
    // Advertise the CAs, so that a browser prompts its user only if it has a certificate from one
    // of them.
    openssl::require(X509_STORE_add_cert(SSL_CTX_get_cert_store(context), ca.get()) == 1 &&
                         SSL_CTX_add_client_CA(context, ca.get()) == 1,
                     file + " cannot be used");
    loaded.cas.push_back(openssl::certificate_info(*ca));
    if (EVP_PKEY_get_security_bits(X509_get0_pubkey(ca.get())) < security_bits_min) {
      loaded.warnings.insert(fmt::format(
          "OpenSSL rejects all certificates from the CA \"{}\" in {}, because its key is too weak; "
          "replace the CA: {}",
          loaded.cas.back().subject.name,
          file,
          strength_advice));
    }
  }
}

// Verifies the certificate of `context` against the CAs of `context`, for `purpose` unless that is
// 0. Returns an X509_V_* code.
int verify_own_certificate(SSL_CTX* context, int purpose) {
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(context, &chain);
  const openssl::Owned<X509_STORE_CTX> store(X509_STORE_CTX_new());
  openssl::require(store && X509_STORE_CTX_init(store.get(),
                                                SSL_CTX_get_cert_store(context),
                                                SSL_CTX_get0_certificate(context),
                                                chain) == 1,
                   "cannot verify the certificate");
  X509_VERIFY_PARAM* parameters = X509_STORE_CTX_get0_param(store.get());
  X509_VERIFY_PARAM_set_auth_level(parameters, SSL_CTX_get_security_level(context));
  X509_VERIFY_PARAM_set_depth(parameters, SSL_CTX_get_verify_depth(context));
  if (purpose != 0) {
    X509_STORE_CTX_set_purpose(store.get(), purpose);
  }
  const bool is_valid = X509_verify_cert(store.get()) == 1;
  ERR_clear_error();
  return is_valid ? X509_V_OK : X509_STORE_CTX_get_error(store.get());
}

bool only_looks_self_signed(X509* certificate) {
  const bool result =
      X509_self_signed(certificate, 0) == 1 && X509_self_signed(certificate, 1) != 1;
  ERR_clear_error();
  return result;
}

// Returns why OpenSSL rejects the certificate of `context`, which etcd may accept, and what to do.
// Returns an empty string if no reason is known.
std::string find_defect(SSL_CTX* context) {
  X509* own = SSL_CTX_get0_certificate(context);
  if (only_looks_self_signed(own)) {
    return "it has the subject of its CA and no authority key identifier, so it looks self-signed; "
           "reissue it with another subject";
  }
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(context, &chain);
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    if (only_looks_self_signed(sk_X509_value(chain, i))) {
      return "a CA in its chain has the subject of its issuer and no authority key identifier, so "
             "it looks self-signed; trust that CA directly, or reissue it with key identifiers";
    }
  }
  if ((X509_get_key_usage(own) & KU_DIGITAL_SIGNATURE) == 0) {
    return "its key usage lacks digitalSignature; reissue it with that usage";
  }
  switch (const int error = verify_own_certificate(context, 0)) {
    case X509_V_OK:
    case X509_V_ERR_CERT_HAS_EXPIRED:  // Expiry has its own warning.
    // The remote ends may trust other CAs than this end does.
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
      return "";
    default:
      return fmt::format("{}; correct or reissue it, and append only the CAs that issued it",
                         X509_verify_cert_error_string(error));
  }
}

// Only warns, because clients that do not use OpenSSL may accept the certificate in `file`.
void warn_about_defect(SSL_CTX* context, LoadedCertificates& loaded, const std::string& file) {
  if (const std::string defect = find_defect(context); !defect.empty()) {
    loaded.warnings.insert(
        fmt::format("OpenSSL rejects {}, so connections that use it can fail: {}", file, defect));
  }
}

// Verifies this node's certificate as the other members will, assuming that they trust the same
// CAs.
void verify_member_certificate(SSL_CTX* context, const Subject& own, const std::string& id) {
  if (own.kind != Subject::Kind::member) {
    throw std::runtime_error(fmt::format("tls.crt is not a member certificate (OU={})", member_ou));
  }
  if (own.name != id) {
    throw std::runtime_error(
        fmt::format("tls.crt was issued to {}, but this node is {}", own.name, id));
  }
  for (const int purpose : {X509_PURPOSE_SSL_SERVER, X509_PURPOSE_SSL_CLIENT}) {
    if (const int error = verify_own_certificate(context, purpose); error != X509_V_OK) {
      const std::string defect = find_defect(context);
      throw std::runtime_error(fmt::format(
          "tls.crt fails verification against ca.crt, so other members would reject it ({})",
          defect.empty() ? X509_verify_cert_error_string(error) : defect));
    }
  }
}

// Returns a context without a certificate of its own, and sets `loaded.cas`.
openssl::Owned<SSL_CTX> make_verifying_context(LoadedCertificates& loaded,
                                               const CertificatesOptions& options) {
  openssl::Owned<SSL_CTX> context = make_strict_context(options.protocol);
  loaded.context->verifier->install(context.get());
  if (loaded.files.ca_bundle) {
    trust_cas(context.get(), loaded, file_names(options).ca);
  } else if (options.is_peer_port && options.files.generated_days == 0) {
    openssl::require(SSL_CTX_set_default_verify_paths(context.get()) == 1,
                     "cannot load the system's CAs");
  }
  return context;
}

void load_client_certificate(LoadedCertificates& loaded, const CertificatesOptions& options) {
  loaded.context->native_client = make_verifying_context(loaded, options);
  use_own_certificate(
      loaded.context->native_client.get(),
      loaded,
      {std::nullopt, loaded.files.client_certificate, loaded.files.client_key},
      {.certificate = options.files.client_certificate, .key = options.files.client_key},
      options);
  warn_about_defect(loaded.context->native_client.get(), loaded, options.files.client_certificate);
}

// Builds a TLS context from `files`, or throws std::runtime_error. `needs_own` makes tls.crt and
// tls.key mandatory.
LoadedCertificates load_certificates(const PemFiles& files,
                                     const CertificatesOptions& options,
                                     bool needs_own) {
  const Files names = file_names(options);
  if (!files.ca_bundle && options.files.empty()) {
    throw std::runtime_error("the directory has no ca.crt, or does not exist");
  }
  LoadedCertificates loaded{.files = files, .context = std::make_shared<Context>()};
  loaded.context->verifier = std::make_shared<Verifier>(options);
  loaded.context->native = make_verifying_context(loaded, options);
  SSL_CTX* context = loaded.context->native.get();
  if (!needs_own && !files.certificate && !files.key) {
    return loaded;
  }
  const CertificateInfo& own =
      loaded.own_certificate.emplace(use_own_certificate(context, loaded, files, names, options));
  if (options.is_server && options.files.empty() && own.validity.not_after <= std::time(nullptr)) {
    throw std::runtime_error("tls.crt expired on " + format_day(own.validity.not_after));
  }
  if (!options.member_id.empty()) {
    verify_member_certificate(context, own.subject, options.member_id);
  } else if (options.is_server && own.subject.kind == Subject::Kind::client) {
    throw std::runtime_error(names.certificate +
                             " is a client certificate, not a server certificate");
  }
  warn_about_defect(context, loaded, names.certificate);
  if (files.client_certificate) {
    load_client_certificate(loaded, options);
  }
  return loaded;
}

}  // namespace

struct Certificates::Impl {
  explicit Impl(CertificatesOptions initial_options) : options(std::move(initial_options)) {}

  std::string with_prefix(const std::string& message) const {
    return has_separate_files() ? message
                                : fmt::format("-certs {}: {}", options.directory, message);
  }

  bool has_separate_files() const { return !options.files.empty(); }

  bool is_generated() const { return options.files.generated_days > 0; }

  PemFiles read_files() const {
    if (is_generated()) {
      return loaded.context ? loaded.files : generate_files(options.files.generated_days);
    }
    if (has_separate_files()) {
      return {read_named_file(options.files.ca),
              read_named_file(options.files.certificate),
              read_named_file(options.files.key),
              read_named_file(options.files.client_certificate),
              read_named_file(options.files.client_key)};
    }
    if (options.ca_only) {
      return {read_small_file(options.directory + "/ca.crt"), std::nullopt, std::nullopt};
    }
    return {read_small_file(options.directory + "/ca.crt"),
            read_small_file(options.directory + "/tls.crt"),
            read_small_file(options.directory + "/tls.key")};
  }

  void reload_if_due() {
    const unsigned requests = reload_requests;
    if (reload_requests_seen != requests || has_separate_files() ||
        Clock::now() - last_reload >= reload_interval) {
      reload_requests_seen = requests;
      reload();
    }
  }

  // Detects changes by content and not by modification time: Kubernetes swaps a symbolic link above
  // the files, and copied files may keep their times.
  void reload() {
    last_reload = Clock::now();
    try {
      if (const PemFiles files = read_files(); files != loaded.files) {
        std::exchange(loaded, load_certificates(files, options, loaded.own_certificate.has_value()))
            .context->replaced = true;
        options.log_info(with_prefix("reloaded certificates; " + summary()));
        log_warnings();
      }
      logged_error.clear();
    } catch (const std::runtime_error& error) {
      if (logged_error != error.what() || options.is_server) {
        logged_error = error.what();
        options.log_warning(
            with_prefix(logged_error + "; the previous certificates remain in use"));
      }
    }
    refresh_expiry();
  }

  void log_warnings() const {
    for (const std::string& warning : loaded.warnings) {
      options.log_warning(with_prefix(warning));
    }
  }

  std::string summary() const {
    const std::size_t count = loaded.cas.size();
    std::string text = count == 1 ? "1 CA is trusted" : fmt::format("{} CAs are trusted", count);
    if (loaded.own_certificate) {
      text += fmt::format(", {} was issued by {} and expires on {}",
                          names.certificate,
                          loaded.own_certificate->issuer,
                          format_day(loaded.own_certificate->validity.not_after));
    }
    return text;
  }

  // Publishes the expiry dates and warns if one is near. Logs only when the text changes, which is
  // once a day because it includes the days remaining.
  void refresh_expiry() {
    if (is_generated()) {
      return;  // No remote end verifies the certificate, so its expiry breaks nothing.
    }
    const std::time_t now = std::time(nullptr);
    std::optional<Validity> own;
    std::string own_file;
    for (const auto& [file, validity] : loaded.presented) {
      if (is_more_urgent(validity, own, now)) {
        own = validity;
        own_file = file;
      }
    }
    std::optional<Validity> ca;
    for (const CertificateInfo& trusted : loaded.cas) {
      if (!ca || trusted.validity.not_after > ca->not_after) {
        ca = trusted.validity;
      }
    }
    {
      const std::lock_guard lock(validity_mutex);
      own_validity = own;
      ca_validity = ca;
    }
    const std::string ca_warning = ca ? expiry_warning(*ca, now) : "";
    const std::string own_warning = own ? expiry_warning(*own, now) : "";
    std::string warning;
    if (!ca_warning.empty()) {
      warning = names.ca + " " + ca_warning;
    } else if (!own_warning.empty()) {
      warning = own_file + " " + own_warning;
    }
    const bool has_changed = logged_expiry != warning;
    logged_expiry = warning;
    if (has_changed && !warning.empty()) {
      const char* advice = has_separate_files() ? "; replace the file, which needs no restart"
                                                : "; `graftd cert renew` issues a new one";
      options.log_warning(with_prefix(warning + advice));
    }
  }

  void watch() {
    std::unique_lock lock(mutex);
    while (!wakeup.wait_for(lock, reload_interval, [this] { return stopping; })) {
      reload();
    }
  }

  const CertificatesOptions options;
  const Files names = file_names(options);
  std::mutex validity_mutex;  // Guards the next two. Unlike `mutex`, it is not held during I/O.
  std::optional<Validity> own_validity;
  std::optional<Validity> ca_validity;
  std::mutex mutex;
  LoadedCertificates loaded;
  Clock::time_point last_reload = Clock::now();
  unsigned reload_requests_seen = reload_requests;
  std::string logged_error;
  std::string logged_expiry;
  bool stopping = false;
  std::condition_variable wakeup;
  // Servers only. It reloads and logs warnings even while no client connects.
  std::thread watcher;
};

Certificates::Certificates(CertificatesOptions options)
    : impl_(std::make_unique<Impl>(std::move(options))) {
  Impl& impl = *impl_;
  try {
    impl.loaded = load_certificates(
        impl.read_files(), impl.options, impl.options.is_server || !impl.options.member_id.empty());
  } catch (const std::runtime_error& error) {
    if (impl.has_separate_files()) {
      throw std::runtime_error(fmt::format(
          "cannot set up TLS: {}; check the certificate, key, CA and CRL files", error.what()));
    }
    throw std::runtime_error(impl.with_prefix(error.what()) +
                             "; set -certs or GRAFTD_CERTS to a directory DIR/NAME created by "
                             "`graftd cert new`, or renew it with `graftd cert`");
  }
  impl.log_warnings();
  impl.refresh_expiry();
  if (impl.options.is_server) {
    impl.watcher = net::start_background_thread("graftd-certs", [&impl] { impl.watch(); });
  }
}

Certificates::~Certificates() {
  if (impl_->watcher.joinable()) {
    {
      const std::scoped_lock lock(impl_->mutex);
      impl_->stopping = true;
    }
    impl_->wakeup.notify_one();
    impl_->watcher.join();
  }
}

bool Certificates::allows_plaintext() const { return impl_->options.allows_plaintext; }

const CertificatesOptions& Certificates::options() const { return impl_->options; }

std::shared_ptr<const Context> Certificates::context() {
  const std::scoped_lock lock(impl_->mutex);
  impl_->reload_if_due();
  return impl_->loaded.context;
}

std::optional<CertificateInfo> Certificates::own_certificate() {
  const std::scoped_lock lock(impl_->mutex);
  impl_->reload_if_due();
  return impl_->loaded.own_certificate;
}

std::optional<Validity> Certificates::own_validity() const {
  const std::lock_guard lock(impl_->validity_mutex);
  return impl_->own_validity;
}

std::optional<Validity> Certificates::ca_validity() const {
  const std::lock_guard lock(impl_->validity_mutex);
  return impl_->ca_validity;
}

void request_reload() noexcept { ++reload_requests; }

std::optional<std::string> read_small_file(const std::string& path) {
  auto text = store::read_file(path, file_bytes_max);
  if (text) {
    return *std::move(text);
  }
  const std::error_code error = text.error().code;
  if (error == std::errc::no_such_file_or_directory || error == std::errc::not_a_directory) {
    return std::nullopt;
  }
  throw std::system_error(error, "cannot read " + path);
}

}  // namespace graftd::tls
