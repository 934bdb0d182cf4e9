#include "net/tls/ca.hpp"

#include "core/time_format.hpp"
#include "net/tls/openssl.hpp"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rand.h>

#include <algorithm>
#include <array>
#include <cctype>

namespace graftd {
namespace {

using openssl::Owned;
using openssl::require;

constexpr std::time_t day_s = 24 * 60 * 60;
constexpr std::time_t warning_days = 30;

std::uint64_t random_serial() {
  openssl::start();
  std::uint64_t number = 0;
  require(RAND_bytes(reinterpret_cast<unsigned char*>(&number), sizeof(number)) == 1,
          "cannot generate random numbers");
  return number | 1;
}

template <class Write>
std::string written(Write write) {
  const Owned<BIO> out(BIO_new(BIO_s_mem()));
  require(write(out.get()) == 1, "cannot write PEM");
  std::string text(BIO_ctrl_pending(out.get()), '\0');
  BIO_read(out.get(), text.data(), static_cast<int>(text.size()));
  return text;
}

std::string pem_of(const X509& certificate) {
  return written([&](BIO* out) { return PEM_write_bio_X509(out, &certificate); });
}

void add_to_subject(X509& certificate, int kind, std::string_view text) {
  require(X509_NAME_add_entry_by_NID(X509_get_subject_name(&certificate),
                                     kind,
                                     MBSTRING_UTF8,
                                     reinterpret_cast<const unsigned char*>(text.data()),
                                     static_cast<int>(text.size()),
                                     -1,
                                     0) == 1,
          "\"" + std::string(text) + "\" is not a valid certificate name");
}

void add_extensions(X509& certificate, X509& issuer, const Holder& holder) {
  X509V3_CTX context{};
  X509V3_set_ctx(&context, &issuer, &certificate, nullptr, nullptr, 0);
  const auto add = [&](int kind, const std::string& value) {
    const Owned<X509_EXTENSION> one(X509V3_EXT_conf_nid(nullptr, &context, kind, value.c_str()));
    require(one && X509_add_ext(&certificate, one.get(), -1) == 1,
            "cannot add certificate extension " + value);
  };
  add(NID_subject_key_identifier, "hash");
  if (holder.kind == Holder::Kind::authority) {
    add(NID_basic_constraints, "critical,CA:TRUE,pathlen:0");
    return add(NID_key_usage, "critical,keyCertSign,cRLSign");
  }
  add(NID_authority_key_identifier, "keyid,issuer");
  add(NID_basic_constraints, "critical,CA:FALSE");
  add(NID_key_usage, "critical,digitalSignature");
  add(NID_ext_key_usage,
      holder.kind == Holder::Kind::client ? "clientAuth" : "serverAuth,clientAuth");
  std::string hosts;
  for (const std::string& host : holder.hosts) {
    require(is_certifiable_host(host), "\"" + host + "\" is not a valid host name or IP address");
    hosts += (openssl::is_address(host) ? ",IP:" : ",DNS:") + host;
  }
  if (!hosts.empty()) {
    add(NID_subject_alt_name, hosts.substr(1));
  }
}

// Without an issuer it signs itself. P-256 is the fastest kind of key that browsers take.
Issued make(const Holder& holder, X509* issuer, EVP_PKEY* issuer_key, int days) {
  const Owned<EVP_PKEY> key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
  const Owned<X509> made(X509_new());
  require(key && made && X509_set_pubkey(made.get(), key.get()) == 1, "cannot generate a key");
  X509& signer = issuer != nullptr ? *issuer : *made;
  X509_set_version(made.get(), X509_VERSION_3);
  ASN1_INTEGER_set_uint64(X509_get_serialNumber(made.get()), random_serial());
  // It begins a day early, for machines whose clock is behind.
  X509_time_adj_ex(X509_getm_notBefore(made.get()), std::min(days, 0) - 1, 0, nullptr);
  X509_time_adj_ex(X509_getm_notAfter(made.get()), days, 0, nullptr);
  if (ASN1_TIME_compare(X509_get0_notAfter(&signer), X509_get0_notAfter(made.get())) < 0) {
    X509_set1_notAfter(made.get(), X509_get0_notAfter(&signer));
  }
  if (holder.kind == Holder::Kind::member) {
    add_to_subject(*made, NID_organizationalUnitName, member_unit);
  }
  add_to_subject(*made, NID_commonName, holder.name);
  X509_set_issuer_name(made.get(), X509_get_subject_name(&signer));
  add_extensions(*made, signer, holder);
  require(X509_sign(made.get(), issuer != nullptr ? issuer_key : key.get(), EVP_sha256()) > 0,
          "cannot sign the certificate of " + holder.name);
  return {.certificate = pem_of(*made),
          .key = written([&](BIO* out) {
            return PEM_write_bio_PrivateKey(out, key.get(), nullptr, nullptr, 0, nullptr, nullptr);
          })};
}

}  // namespace

Issued make_authority(int days) {
  const std::string name = "graftd-authority-" + std::to_string(random_serial() >> 36);
  return make({.name = name, .kind = Holder::Kind::authority}, nullptr, nullptr, days);
}

Issued issue(const Holder& holder, const Issued& authority, int days) {
  return make(holder,
              openssl::certificates_in(authority.certificate, "ca.crt").front().get(),
              openssl::key_in(authority.key, "ca.key").get(),
              days);
}

std::vector<CertificateFacts> read_certificates(std::string_view text, const std::string& file) {
  std::vector<CertificateFacts> all;
  for (const Owned<X509>& one : openssl::certificates_in(text, file)) {
    all.push_back(openssl::facts_of(*one));
  }
  return all;
}

std::string certificate_of_key(std::string_view certificates, std::string_view key) {
  const Owned<EVP_PKEY> wanted = openssl::key_in(key, "ca.key");
  for (const Owned<X509>& one : openssl::certificates_in(certificates, "ca.crt")) {
    if (X509_check_private_key(one.get(), wanted.get()) == 1) {
      return pem_of(*one);
    }
    ERR_clear_error();
  }
  return "";
}

bool is_certifiable_host(const std::string& host) {
  const std::string name = host.starts_with("*.") ? host.substr(2) : host;
  const auto belongs = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '-' || c == '_' || c == '.';
  };
  return openssl::is_address(host) ||
         (!name.empty() && !name.starts_with('.') && std::ranges::all_of(name, belongs));
}

std::string day_of(std::time_t time) { return format_date(time); }

std::string near_end(std::time_t end, std::time_t now) {
  if (end <= now) {
    return "expired on " + day_of(end);
  }
  const std::time_t days = (end - now + day_s - 1) / day_s;
  if (days > warning_days) {
    return "";
  }
  return (days == 1 ? "expires within a day" : "expires in " + std::to_string(days) + " days") +
         ", on " + day_of(end);
}

}  // namespace graftd
