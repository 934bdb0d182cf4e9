#pragma once

#include "net/tls/ca.hpp"

#include <filesystem>
#include <string>
#include <vector>

namespace graftd::cert {

// Has ca.crt alone: for clients that show a token.
constexpr const char* token_client_directory = "anybody";

// An authority and the folders of all whom it has certified:
//
//   ca.crt     the authorities that are trusted
//   ca.key     of the one among them that signs
//   next.key   of the one that will, between the first two steps of a change
//   NAME/      ca.crt, tls.crt, tls.key
//
// Each file is replaced as a whole, and what was interrupted can be done again. All of it throws
// std::runtime_error with a sentence.
class CertificateDirectory {
 public:
  explicit CertificateDirectory(std::filesystem::path root) : root_(std::move(root)) {}

  // Makes the authority if there is none. Refuses names that have a certificate.
  void add(const std::vector<tls::Subject>& subjects, int days) const;
  // New keys and certificates that say the same; no names: all.
  void renew(const std::vector<std::string>& names, int days) const;

  // The steps to a new authority. Folders of two neighbouring steps take each other.
  void trust_next_ca() const;
  void switch_ca(int days) const;
  void retire_old_cas() const;

  // Authorities first. The top may be one of the folders, too.
  std::vector<tls::CertificateInfo> list() const;

 private:
  std::vector<std::string> subject_names() const;
  tls::CertificateInfo load_certificate(const std::string& name) const;
  tls::KeyPair load_ca(const char* key_file) const;
  void issue(const std::string& name,
             const tls::Subject& subject,
             const tls::KeyPair& ca,
             int days) const;
  void distribute_ca_bundle(const std::string& ca_bundle) const;

  std::filesystem::path root_;
};

}  // namespace graftd::cert
