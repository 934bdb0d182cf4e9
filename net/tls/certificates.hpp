#pragma once

#include "net/tls/ca.hpp"
#include "net/tls/files.hpp"
#include "net/tls/protocol.hpp"

#include <ctime>
#include <functional>
#include <memory>
#include <optional>
#include <string>

// The net/tls module provides TLS, based on OpenSSL, for client and peer connections.
//
// A process takes its certificates from one directory (-certs): ca.crt holds the trusted CAs, and
// tls.crt and tls.key are its own certificate and key. The directory is reloaded while the process
// runs, so certificates and CAs can be rotated without a restart. A member's certificate has the
// node ID as its common name and the organizational unit "graftd member".
//
// Alternatively, each port of a node has separate files from any CA (files.hpp). Such a CA was not
// made for graftd, so the subject of its certificates never marks a member. Peers are verified as
// in etcd instead: by the CA and by their addresses.
//
//   ca.hpp              creating and inspecting certificates
//   certificates.hpp    Certificates: loads, validates and reloads the directory
//   protocol.hpp        Protocol: the allowed TLS versions and cipher suites
//   session.hpp         Session: the non-blocking TLS state of one connection
//   socket.hpp          Socket: an Asio stream with optional TLS, built on Session
//   blocking_stream.hpp BlockingStream: a blocking stream for requests, built on Session
//   client_socket.hpp   ClientSocket: a blocking client connection with optional TLS
//   verifier.hpp        Verifier: allowed names and revocation lists, internal to this module
//   openssl.hpp         OpenSSL helpers, internal to this module
//
// Rules:
//
//   * Connections need TLS 1.2 or later. With a directory, peer connections need TLS 1.3 and a
//     certificate on both ends.
//   * Sessions are never resumed, so every connection is verified against the current CAs and time.
//   * A reload that fails leaves the previous certificates in use. An established connection keeps
//     the certificates with which it began.
//   * Socket runs the handshake computations on a worker thread, not on the event loop.
//
// The module establishes only who the remote end is (net::PeerIdentity); net/auth decides what it
// may do. Encrypted private keys are not supported.

namespace graftd::tls {

struct Context;

// The settings of a Certificates object: the directory to load, the requirements on tls.crt, and
// the log callbacks.
struct CertificatesOptions {
  // The directory with ca.crt (the trusted CAs), and tls.crt and tls.key (this process's
  // certificate and key). A client may omit the last two.
  std::string directory{};
  // Separate files to load instead of `directory`. Without a CA, a server asks for no certificate.
  // They are read again for every handshake, and an expired certificate only causes a warning.
  Files files{};
  // True if the process accepts connections. tls.crt must then be an unexpired certificate that is
  // valid for servers, and a background thread watches the directory.
  bool is_server = false;
  // If not empty, tls.crt must be a member certificate for this node ID that verifies against
  // ca.crt.
  std::string member_id{};
  // If true, connections to and from endpoints without TLS are allowed too. This is for enabling
  // TLS on a running cluster.
  bool allows_plaintext = false;
  // If true, tls.crt and tls.key are ignored, so the client verifies servers but stays anonymous.
  bool ca_only = false;
  Protocol protocol{};
  // True if `files` belong to the peer port. A dialed member must then have an allowed name too.
  // Without a CA file it is verified against the system's CAs, and with a generated certificate it
  // is not verified.
  bool is_peer_port = false;
  // With `files`: whether Role::peer_server fills in HandshakeResult::required_source.
  bool checks_peer_address = true;
  // Logs a successful reload. May be called on any thread.
  std::function<void(const std::string& message)> log_info = [](const std::string&) {};
  // Logs a failed reload or a certificate that expires soon. A server reports each failed attempt.
  // May be called on any thread.
  std::function<void(const std::string& message)> log_warning = [](const std::string&) {};
};

// The TLS certificates of a process, loaded from the -certs directory and reloaded automatically. A
// change to the files takes effect within a second. If the changed files are invalid, a warning is
// logged once and the previous certificates remain in use. Thread-safe.
class Certificates {
 public:
  // Loads and validates the files in `options.directory`. Throws std::runtime_error with a message
  // that says what is wrong and how to fix it.
  explicit Certificates(CertificatesOptions options);
  // Stops the thread that watches the certificate directory, if any, and waits for it to exit.
  ~Certificates();
  Certificates(const Certificates&) = delete;
  Certificates& operator=(const Certificates&) = delete;

  // Returns true if connections without TLS are also allowed
  // (CertificatesOptions::allows_plaintext).
  bool allows_plaintext() const;
  const CertificatesOptions& options() const;

  // Returns the current OpenSSL context for a new connection; never null. May reload the files
  // first, so do not call it on an event loop.
  std::shared_ptr<const Context> context();
  // Returns the details of this process's certificate (tls.crt), or nullopt if it has none. May
  // reload the files first, so do not call it on an event loop.
  std::optional<CertificateInfo> own_certificate();

  // Returns the validity of the loaded tls.crt, or nullopt if there is none or it was generated.
  // With separate files, returns the most urgent one in their chains. Never waits for I/O.
  std::optional<Validity> own_validity() const;
  // Returns the validity of the loaded CA that expires last, or nullopt if there is none. Never
  // waits for I/O.
  std::optional<Validity> ca_validity() const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

// Makes every Certificates object in the process reload its directory before the next handshake.
// Safe to call from a signal handler.
void request_reload() noexcept;

// Returns the contents of the file at `path`, or nullopt if it does not exist. Throws
// std::system_error if the file cannot be read or has more than 4 MiB.
std::optional<std::string> read_small_file(const std::string& path);

}  // namespace graftd::tls
