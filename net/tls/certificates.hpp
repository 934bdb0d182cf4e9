#pragma once

#include "net/tls/ca.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace graftd::tls {

struct Context;

struct CertificatesOptions {
  // With ca.crt, the authorities that are trusted, and tls.crt and tls.key, which are shown. Who
  // only asks can do without the last two.
  std::string directory;
  bool is_server = false;
  std::string member_id{};  // not empty: tls.crt has to be of the member with this id
  // On the way from an open cluster to a closed one: who speaks no TLS is served, and spoken to.
  bool allows_plaintext = false;
  // From any thread.
  std::function<void(const std::string& message)> log_info = [](const std::string&) {};
  std::function<void(const std::string& message)> log_warning = [](const std::string&) {};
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

  bool allows_plaintext() const;

  // These may read the disk, so they are not for a loop.
  std::shared_ptr<const Context> context();
  std::optional<CertificateInfo> own_certificate();

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

// Has all folders read before the next handshake. A signal handler may call this.
void request_reload() noexcept;

// Nothing when there is no such file. Throws std::runtime_error when it cannot be read.
std::optional<std::string> read_small_file(const std::string& path);

}  // namespace graftd::tls
