#pragma once

#include "net/tls/ca.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace graftd {

struct TlsContext;

struct CertificatesOptions {
  // With ca.crt, the authorities that are trusted, and tls.crt and tls.key, which are shown. Who
  // only asks can do without the last two.
  std::string folder;
  bool serves = false;
  std::string member{};  // not empty: tls.crt has to be of the member with this id
  // On the way from an open cluster to a closed one: who speaks no TLS is served, and spoken to.
  bool tolerates_plain = false;
  // From any thread.
  std::function<void(const std::string& sentence)> tell = [](const std::string&) {};
  std::function<void(const std::string& sentence)> warn = [](const std::string&) {};
};

// The folder of -certs, as it was when it was last whole: a change counts within a second, and one
// that cannot be used is told once and changes nothing. Any thread may call it.
class Certificates {
 public:
  // Throws std::runtime_error that says what is wrong with the folder, and what to do.
  explicit Certificates(CertificatesOptions options);
  ~Certificates();
  Certificates(const Certificates&) = delete;
  Certificates& operator=(const Certificates&) = delete;

  bool tolerates_plain() const;

  // These may read the disk, so they are not for a loop.
  std::shared_ptr<const TlsContext> context();
  std::optional<CertificateFacts> own();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

// Has all folders read before the next handshake. A signal handler may call this.
void read_certificates_anew() noexcept;

// Nothing when there is no such file. Throws std::runtime_error when it cannot be read.
std::optional<std::string> read_small_file(const std::string& path);

}  // namespace graftd
