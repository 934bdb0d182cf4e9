#pragma once

#include "net/tls/certificates.hpp"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>

namespace graftd::test {

inline tls::Subject member_subject(const std::string& id) {
  return {id, tls::Subject::Kind::member, {"127.0.0.1"}};
}

// One for -certs, which goes with this object.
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

  std::shared_ptr<tls::Certificates> open(tls::CertificatesOptions options = {}) const {
    options.directory = path;
    return std::make_shared<tls::Certificates>(options);
  }

  std::string path = std::filesystem::temp_directory_path() / ("graftd-" + std::string(6, 'X'));
};

}  // namespace graftd::test
