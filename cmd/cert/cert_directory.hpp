#pragma once

#include "net/tls/ca.hpp"

#include <filesystem>
#include <string>
#include <vector>

// A small certificate authority (CA) in a directory, managed by `graftd cert`.
//
// The operator creates one subdirectory for each node, server or client, copies it to that machine
// and passes it to -certs. The CA's key stays in the top-level directory, away from the nodes.
// cert.cpp implements the command line, and net/tls creates and parses the certificates.
//
// The CA of a running cluster is rotated in three steps. After each step, the operator copies all
// subdirectories to their machines:
//
//   1. trust    creates a new CA and adds it to every ca.crt
//   2. switch   reissues every certificate from the new CA
//   3. retire   removes the old CA from every ca.crt
//
// Subdirectories from two consecutive steps accept each other's certificates, so the machines can
// be updated one at a time. There is no revocation: a certificate is valid until it expires or its
// CA is retired.

namespace graftd::cert {

// The name of the subdirectory for clients that authenticate with a token. It contains only ca.crt.
constexpr const char* token_client_directory = "anybody";

// A directory that holds a certificate authority (CA) and the certificates that it has issued:
//
//   ca.crt     the certificates of all trusted CAs
//   ca.key     the key of the CA that signs
//   next.key   the key of the next CA, between the first two steps of a CA rotation
//   NAME/      ca.crt, tls.crt and tls.key for one node, server or client
//   .issued/   for each NAME, a copy of the certificate that add() issued
//
// The top-level directory is trusted. The contents of NAME/ are not, because they may belong to
// that node or client.
//
// Each file is replaced atomically, and an interrupted operation can be repeated. All methods throw
// std::runtime_error with a message for the operator.
class CertificateDirectory {
 public:
  // Manages the certificate directory at `root`, which need not exist until add() creates it. The
  // constructor does not access the disk.
  explicit CertificateDirectory(std::filesystem::path root) : root_(std::move(root)) {}

  // Creates a subdirectory with a key and a certificate, valid for `days` days, for each subject.
  // First creates the CA if there is none. Throws without writing anything if a subject already has
  // a certificate.
  void add(const std::vector<tls::Subject>& subjects, int days) const;
  // Issues a new key and certificate, valid for `days` days, with the same subject and hosts, for
  // each subdirectory in `names`, or for all if `names` is empty. Throws without writing
  // anything unless the CA issued each of their certificates for that subdirectory.
  void renew(const std::vector<std::string>& names, int days) const;

  // Step 1 of a CA rotation: creates a new CA, stores its key in next.key and adds its certificate
  // to every ca.crt. If the new CA already exists, only rewrites the ca.crt files.
  void trust_next_ca() const;
  // Step 2 of a CA rotation: reissues every certificate from the new CA, valid for `days` days, and
  // makes that CA the signer. Throws unless trust_next_ca() has run. Verifies the existing
  // certificates as renew() does.
  void switch_ca(int days) const;
  // Step 3 of a CA rotation: removes every CA except the one that signs (ca.key) from every ca.crt.
  // Throws if trust_next_ca() has run but switch_ca() has not.
  void retire_old_cas() const;

  // Returns the trusted CA certificates, followed by the issued certificates in order of name. Also
  // works if this object was created for the subdirectory of a single node or client.
  std::vector<tls::CertificateInfo> list() const;

 private:
  std::vector<std::string> subject_names() const;
  tls::CertificateInfo load_certificate(const std::string& name) const;
  tls::KeyPair load_ca(const char* key_file) const;
  std::string renewable_cas() const;
  std::vector<tls::Subject> verified_subjects(const std::vector<std::string>& names) const;
  std::string issue(const tls::Subject& subject, const tls::KeyPair& ca, int days) const;
  void distribute_ca_bundle(const std::string& ca_bundle) const;

  std::filesystem::path root_;
};

}  // namespace graftd::cert
