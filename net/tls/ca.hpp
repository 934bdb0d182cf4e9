#pragma once

#include <cstdint>
#include <ctime>
#include <string>
#include <string_view>
#include <vector>

// Certificates are made and read. All texts are PEM; what cannot be done throws
// std::runtime_error with a sentence.
namespace graftd {

// The organisational unit (OU) by which an authority says that somebody is a node of its cluster.
constexpr std::string_view member_unit = "graftd member";

struct Holder {
  enum class Kind : std::uint8_t {
    authority,
    member,
    server,  // serves and asks as a member does, and is none
    client,
  };

  std::string name;  // the common name (CN)
  Kind kind = Kind::client;
  std::vector<std::string> hosts{};  // the names and addresses at which it serves
};

struct CertificateFacts {
  Holder holder;
  std::string issuer;
  std::time_t end = 0;
};

struct Issued {
  std::string certificate;
  std::string key;
};

// With a name that no other has.
Issued make_authority(int days);
// With a new key; it ends no later than its authority.
Issued issue(const Holder& holder, const Issued& authority, int days);

// `file` is for the sentence.
std::vector<CertificateFacts> read_certificates(std::string_view text, const std::string& file);
// The one among them whose key this is; empty when there is none.
std::string certificate_of_key(std::string_view certificates, std::string_view key);

// Whether a certificate can name it: an address, or a name of the DNS.
bool is_certifiable_host(const std::string& host);

// "2027-01-31"
std::string day_of(std::time_t time);
// "expires in 12 days, on 2027-01-31"; empty while more than 30 days are left.
std::string near_end(std::time_t end, std::time_t now);

}  // namespace graftd
