#pragma once

#include "net/tls/ca.hpp"

#include <filesystem>
#include <string>
#include <vector>

namespace graftd {

// Has ca.crt alone: for clients that show a token.
constexpr const char* folder_of_anybody = "anybody";

// An authority and the folders of all whom it has certified:
//
//   ca.crt     the authorities that are trusted
//   ca.key     of the one among them that signs
//   next.key   of the one that will, between the first two steps of a change
//   NAME/      ca.crt, tls.crt, tls.key
//
// Each file is replaced as a whole, and what was interrupted can be done again. All of it throws
// std::runtime_error with a sentence.
class CertificateFolders {
 public:
  explicit CertificateFolders(std::filesystem::path top) : top_(std::move(top)) {}

  // Makes the authority if there is none. Refuses names that have a certificate.
  void add(const std::vector<Holder>& holders, int days) const;
  // New keys and certificates that say the same; no names: all.
  void renew(const std::vector<std::string>& names, int days) const;

  // The steps to a new authority. Folders of two neighbouring steps take each other.
  void trust_next_authority() const;
  void switch_authority(int days) const;
  void retire_other_authorities() const;

  // Authorities first. The top may be one of the folders, too.
  std::vector<CertificateFacts> list() const;

 private:
  std::vector<std::string> names() const;
  CertificateFacts facts_of(const std::string& name) const;
  Issued authority_of(const char* key_file) const;
  void certify(const std::string& folder,
               const Holder& holder,
               const Issued& authority,
               int days) const;
  void spread(const std::string& authorities) const;

  std::filesystem::path top_;
};

}  // namespace graftd
