#pragma once

#include "net/tls/certificates.hpp"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>

namespace graftd::test {

// Returns the subject of a certificate for the member `id`, valid for 127.0.0.1.
inline tls::Subject member_subject(const std::string& id) {
  return {id, tls::Subject::Kind::member, {"127.0.0.1"}};
}

// A temporary certificate directory, as passed to -certs, which the destructor removes. Depending
// on the constructor, it is empty, has only ca.crt, or has ca.crt, tls.crt and tls.key.
struct TempCertDirectory {
  TempCertDirectory() {
    if (mkdtemp(path.data()) == nullptr) {
      std::abort();
    }
  }

  explicit TempCertDirectory(const tls::KeyPair& ca) : TempCertDirectory() {
    write_file("ca.crt", ca.certificate);
  }

  TempCertDirectory(const tls::KeyPair& ca, const tls::KeyPair& key_pair) : TempCertDirectory(ca) {
    write_file("tls.crt", key_pair.certificate);
    write_file("tls.key", key_pair.key);
  }

  ~TempCertDirectory() { std::filesystem::remove_all(path); }

  TempCertDirectory(const TempCertDirectory&) = delete;
  TempCertDirectory& operator=(const TempCertDirectory&) = delete;

  void write_file(const std::string& name, const std::string& text) const {
    std::ofstream(path + "/" + name) << text;
  }

  // Loads the directory with `options`, whose `directory` is overwritten. Throws if the
  // certificates are missing or invalid.
  std::shared_ptr<tls::Certificates> open(tls::CertificatesOptions options = {}) const {
    options.directory = path;
    return std::make_shared<tls::Certificates>(options);
  }

  std::string path = std::filesystem::temp_directory_path() / ("graftd-" + std::string(6, 'X'));
};

}  // namespace graftd::test
