#pragma once

#include <cstdint>
#include <ctime>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// Creates and inspects X.509 certificates, for `graftd cert` and for TLS setup. All certificates
// and keys are PEM text. Failures throw std::runtime_error with a message for the user.
namespace graftd::tls {

// The organizational unit (OU) that marks a certificate as belonging to a member of the cluster.
// Peer connections require it.
constexpr std::string_view member_ou = "graftd member";

// The entity to which a certificate is issued: its name, its kind and the hosts that it may serve.
struct Subject {
  // The purpose of a certificate, which determines its key usage and organizational unit.
  enum class Kind : std::uint8_t {
    ca,      // Signs other certificates.
    member,  // A cluster member: TLS server and client, with `member_ou`.
    server,  // A TLS server and client that is not a member, such as vizor.
    client,  // A TLS client only.
  };

  std::string name;  // The common name (CN).
  Kind kind = Kind::client;
  std::vector<std::string> hosts{};  // The subject alternative names: DNS names and IP addresses.
};

// The period in which a certificate is valid. All times are in seconds since 1970.
struct Validity {
  std::time_t not_before = 0;
  std::time_t not_after = 0;

  // Returns the time from which the renewal is overdue: a sixth of the lifetime before the expiry,
  // but at most 30 days. Tools such as cert-manager renew when a third remains.
  std::time_t overdue_at() const;
};

// Returns true if `a` needs attention before `b`. Overdue certificates come first, and then those
// that expire earlier. An absent certificate comes last.
bool is_more_urgent(const std::optional<Validity>& a,
                    const std::optional<Validity>& b,
                    std::time_t now);

// The fields of a parsed X.509 certificate that graftd uses.
struct CertificateInfo {
  Subject subject;
  std::string issuer;  // The common name of the issuing CA.
  Validity validity{};
};

// A certificate and its unencrypted private key, both as PEM text.
struct KeyPair {
  std::string certificate;
  std::string key;
};

// Creates a self-signed CA certificate that is valid for `days` days, with a new P-256 key. Its
// common name has a random suffix, so that different CAs can be distinguished.
KeyPair create_ca(int days);
// Issues a certificate for `subject` with a new P-256 key, signed by `ca`. It expires after `days`
// days, or with the CA if that is earlier. Throws std::runtime_error if `ca`, the name or a host is
// invalid.
KeyPair issue_certificate(const Subject& subject, const KeyPair& ca, int days);

// Parses all certificates in the PEM `text`, in order, without verifying them. Throws
// std::runtime_error if there is none or one is malformed. `file` is the name used in the error
// message.
std::vector<CertificateInfo> parse_certificates(std::string_view text, const std::string& file);
// Returns, as PEM, the certificate in the PEM bundle `certificates` that matches the private `key`,
// or an empty string if none does. Throws std::runtime_error if either input is malformed.
std::string find_certificate_for_key(std::string_view certificates, std::string_view key);
// Returns true if the first certificate in the PEM text `certificate` was signed by one of the CAs
// in the PEM bundle `cas`. Ignores validity periods, so that an expired certificate can be renewed.
// Throws std::runtime_error if either input is malformed.
bool is_signed_by(std::string_view certificate, std::string_view cas);

// Returns true if `host` can be a subject alternative name (SAN) of a certificate: an IP address,
// or a DNS name that may begin with "*.".
bool is_valid_san(const std::string& host);

// Formats `time`, in seconds since 1970, as a UTC date such as "2027-01-31".
std::string format_day(std::time_t time);
// Returns a warning such as "expires in 12 days, on 2027-01-31" or "expired on 2027-01-31", or an
// empty string if the renewal of the certificate is not overdue at `now`.
std::string expiry_warning(const Validity& validity, std::time_t now);

}  // namespace graftd::tls
