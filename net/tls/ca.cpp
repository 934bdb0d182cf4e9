#include "net/tls/ca.hpp"

#include "core/time/time_format.hpp"
#include "net/tls/openssl.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rand.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <utility>

namespace graftd::tls {
namespace {

constexpr std::time_t seconds_per_day = 24 * 60 * 60;
constexpr std::time_t warning_seconds_max = 30 * seconds_per_day;

std::uint64_t random_serial() {
  openssl::initialize();
  std::uint64_t number = 0;
  openssl::require(RAND_bytes(reinterpret_cast<unsigned char*>(&number), sizeof(number)) == 1,
                   "cannot generate random numbers");
  return number | 1;
}

// Calls `write` with a memory BIO and returns the bytes written to it.
template <class Write>
std::string write_to_string(Write write) {
  const openssl::Owned<BIO> out(BIO_new(BIO_s_mem()));
  openssl::require(write(out.get()) == 1, "cannot write PEM");
  std::string text(BIO_ctrl_pending(out.get()), '\0');
  BIO_read(out.get(), text.data(), static_cast<int>(text.size()));
  return text;
}

std::string to_pem(const X509& certificate) {
  return write_to_string([&](BIO* out) { return PEM_write_bio_X509(out, &certificate); });
}

void add_to_subject(X509& certificate, int nid, std::string_view text) {
  openssl::require(X509_NAME_add_entry_by_NID(X509_get_subject_name(&certificate),
                                              nid,
                                              MBSTRING_UTF8,
                                              reinterpret_cast<const unsigned char*>(text.data()),
                                              static_cast<int>(text.size()),
                                              -1,
                                              0) == 1,
                   fmt::format("\"{}\" is not a valid certificate name", text));
}

void add_extensions(X509& certificate, X509& issuer, const Subject& subject) {
  X509V3_CTX context{};
  X509V3_set_ctx(&context, &issuer, &certificate, nullptr, nullptr, 0);
  const auto add = [&](int nid, const std::string& value) {
    const openssl::Owned<X509_EXTENSION> extension(
        X509V3_EXT_conf_nid(nullptr, &context, nid, value.c_str()));
    openssl::require(extension && X509_add_ext(&certificate, extension.get(), -1) == 1,
                     "cannot add certificate extension " + value);
  };
  add(NID_subject_key_identifier, "hash");
  if (subject.kind == Subject::Kind::ca) {
    add(NID_basic_constraints, "critical,CA:TRUE,pathlen:0");
    return add(NID_key_usage, "critical,keyCertSign,cRLSign");
  }
  add(NID_authority_key_identifier, "keyid,issuer");
  add(NID_basic_constraints, "critical,CA:FALSE");
  add(NID_key_usage, "critical,digitalSignature");
  add(NID_ext_key_usage,
      subject.kind == Subject::Kind::client ? "clientAuth" : "serverAuth,clientAuth");
  std::vector<std::string> hosts;
  for (const std::string& host : subject.hosts) {
    openssl::require(is_valid_san(host),
                     fmt::format("\"{}\" is not a valid host name or IP address", host));
    hosts.push_back((openssl::is_ip_address(host) ? "IP:" : "DNS:") + host);
  }
  if (!hosts.empty()) {
    add(NID_subject_alt_name, fmt::to_string(fmt::join(hosts, ",")));
  }
}

// The certificate is self-signed if `issuer` is null. P-256 is the fastest key type that browsers
// accept.
KeyPair create_certificate(const Subject& subject, X509* issuer, EVP_PKEY* issuer_key, int days) {
  const openssl::Owned<EVP_PKEY> key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
  const openssl::Owned<X509> certificate(X509_new());
  openssl::require(key && certificate && X509_set_pubkey(certificate.get(), key.get()) == 1,
                   "cannot generate a key");
  X509& signer = issuer != nullptr ? *issuer : *certificate;
  X509_set_version(certificate.get(), X509_VERSION_3);
  ASN1_INTEGER_set_uint64(X509_get_serialNumber(certificate.get()), random_serial());
  // Validity starts a day early, to tolerate machines whose clocks are behind.
  X509_time_adj_ex(X509_getm_notBefore(certificate.get()), std::min(days, 0) - 1, 0, nullptr);
  X509_time_adj_ex(X509_getm_notAfter(certificate.get()), days, 0, nullptr);
  if (ASN1_TIME_compare(X509_get0_notAfter(&signer), X509_get0_notAfter(certificate.get())) < 0) {
    X509_set1_notAfter(certificate.get(), X509_get0_notAfter(&signer));
  }
  if (subject.kind == Subject::Kind::member) {
    add_to_subject(*certificate, NID_organizationalUnitName, member_ou);
  }
  add_to_subject(*certificate, NID_commonName, subject.name);
  X509_set_issuer_name(certificate.get(), X509_get_subject_name(&signer));
  add_extensions(*certificate, signer, subject);
  openssl::require(
      X509_sign(certificate.get(), issuer != nullptr ? issuer_key : key.get(), EVP_sha256()) > 0,
      "cannot sign the certificate of " + subject.name);
  return {.certificate = to_pem(*certificate),
          .key = write_to_string([&](BIO* out) {
            return PEM_write_bio_PrivateKey(out, key.get(), nullptr, nullptr, 0, nullptr, nullptr);
          })};
}

}  // namespace

KeyPair create_ca(int days) {
  const std::string name = fmt::format("graftd-authority-{}", random_serial() >> 36);
  return create_certificate({.name = name, .kind = Subject::Kind::ca}, nullptr, nullptr, days);
}

KeyPair issue_certificate(const Subject& subject, const KeyPair& ca, int days) {
  return create_certificate(subject,
                            openssl::parse_pem_certificates(ca.certificate, "ca.crt").front().get(),
                            openssl::parse_pem_key(ca.key, "ca.key").get(),
                            days);
}

std::vector<CertificateInfo> parse_certificates(std::string_view text, const std::string& file) {
  std::vector<CertificateInfo> result;
  for (const openssl::Owned<X509>& certificate : openssl::parse_pem_certificates(text, file)) {
    result.push_back(openssl::certificate_info(*certificate));
  }
  return result;
}

std::string find_certificate_for_key(std::string_view certificates, std::string_view key) {
  const openssl::Owned<EVP_PKEY> private_key = openssl::parse_pem_key(key, "ca.key");
  for (const openssl::Owned<X509>& certificate :
       openssl::parse_pem_certificates(certificates, "ca.crt")) {
    if (X509_check_private_key(certificate.get(), private_key.get()) == 1) {
      return to_pem(*certificate);
    }
    ERR_clear_error();
  }
  return "";
}

bool is_signed_by(std::string_view certificate, std::string_view cas) {
  const auto chain = openssl::parse_pem_certificates(certificate, "tls.crt");
  const bool is_signed = std::ranges::any_of(
      openssl::parse_pem_certificates(cas, "ca.crt"), [&](const openssl::Owned<X509>& ca) {
        return X509_verify(chain.front().get(), X509_get0_pubkey(ca.get())) == 1;
      });
  ERR_clear_error();
  return is_signed;
}

bool is_valid_san(const std::string& host) {
  const std::string name = host.starts_with("*.") ? host.substr(2) : host;
  const auto is_host_character = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '-' || c == '_' || c == '.';
  };
  return openssl::is_ip_address(host) ||
         (!name.empty() && !name.starts_with('.') && std::ranges::all_of(name, is_host_character));
}

std::string format_day(std::time_t time) { return format_date(time); }

std::time_t Validity::overdue_at() const {
  return not_after - std::clamp<std::time_t>((not_after - not_before) / 6, 0, warning_seconds_max);
}

bool is_more_urgent(const std::optional<Validity>& a,
                    const std::optional<Validity>& b,
                    std::time_t now) {
  if (!a || !b) {
    return a.has_value();
  }
  return std::pair(now < a->overdue_at(), a->not_after) <
         std::pair(now < b->overdue_at(), b->not_after);
}

std::string expiry_warning(const Validity& validity, std::time_t now) {
  if (now < validity.overdue_at()) {
    return "";
  }
  const std::time_t not_after = validity.not_after;
  if (not_after <= now) {
    return "expired on " + format_day(not_after);
  }
  const std::time_t days = (not_after - now + seconds_per_day - 1) / seconds_per_day;
  return fmt::format("{}, on {}",
                     days == 1 ? "expires within a day" : fmt::format("expires in {} days", days),
                     format_day(not_after));
}

}  // namespace graftd::tls
