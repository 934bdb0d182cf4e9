#pragma once

#include "net/tls/certificates.hpp"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>

namespace graftd::test {

inline Holder member(const std::string& id) { return {id, Holder::Kind::member, {"127.0.0.1"}}; }

// One for -certs, which goes with this object.
struct Folder {
  Folder() {
    if (mkdtemp(path.data()) == nullptr) {
      std::abort();
    }
  }

  explicit Folder(const Issued& trusted) : Folder() { put("ca.crt", trusted.certificate); }

  Folder(const Issued& trusted, const Issued& own) : Folder(trusted) {
    put("tls.crt", own.certificate);
    put("tls.key", own.key);
  }

  ~Folder() { std::filesystem::remove_all(path); }

  Folder(const Folder&) = delete;
  Folder& operator=(const Folder&) = delete;

  void put(const std::string& name, const std::string& text) const {
    std::ofstream(path + "/" + name) << text;
  }

  std::shared_ptr<Certificates> open(CertificatesOptions options = {}) const {
    options.folder = path;
    return std::make_shared<Certificates>(options);
  }

  std::string path = std::filesystem::temp_directory_path() / ("graftd-" + std::string(6, 'X'));
};

}  // namespace graftd::test
