#pragma once

#include <cstdint>
#include <ctime>
#include <string>
#include <string_view>
#include <vector>

// Certificates are made and read. All texts are PEM; what cannot be done throws
// std::runtime_error with a sentence.
namespace graftd::tls {

// The organisational unit (OU) by which an authority says that somebody is a node of its cluster.
constexpr std::string_view member_ou = "graftd member";

struct Subject {
  enum class Kind : std::uint8_t {
    ca,
    member,
    server,  // serves and asks as a member does, and is none
    client,
  };

  std::string name;  // the common name (CN)
  Kind kind = Kind::client;
  std::vector<std::string> hosts{};  // the names and addresses at which it serves
};

struct CertificateInfo {
  Subject subject;
  std::string issuer;
  std::time_t not_after = 0;
};

struct KeyPair {
  std::string certificate;
  std::string key;
};

// With a name that no other has.
KeyPair create_ca(int days);
// With a new key; it ends no later than its authority.
KeyPair issue_certificate(const Subject& subject, const KeyPair& ca, int days);

// `file` is for the sentence.
std::vector<CertificateInfo> parse_certificates(std::string_view text, const std::string& file);
// The one among them whose key this is; empty when there is none.
std::string find_certificate_for_key(std::string_view certificates, std::string_view key);

// Whether a certificate can name it: an address, or a name of the DNS.
bool is_valid_san(const std::string& host);

// "2027-01-31"
std::string format_day(std::time_t time);
// "expires in 12 days, on 2027-01-31"; empty while more than 30 days are left.
std::string expiry_warning(std::time_t not_after, std::time_t now);

}  // namespace graftd::tls
