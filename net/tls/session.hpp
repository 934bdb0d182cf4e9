#pragma once

#include "net/peer_identity.hpp"

#include <boost/system/error_code.hpp>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace graftd::tls {

class Certificates;

// Which end of what this is, and so what the other end has to show.
enum class Role : std::uint8_t {
  server,         // nothing, or a good certificate
  mutual_server,  // a good certificate
  client,         // one for the host that was called
  peer_server,    // that of a member, in TLS 1.3
  peer_client,
};

constexpr bool is_client(Role role) { return role == Role::client || role == Role::peer_client; }

constexpr bool is_peer_role(Role role) {
  return role == Role::peer_server || role == Role::peer_client;
}

struct HandshakeResult {
  enum class Status : std::uint8_t {
    established,
    plaintext,     // the other end speaks no TLS
    rejected,      // by either end
    disconnected,  // the connection ended
  };

  Status status = Status::disconnected;
  std::string reason{};  // a part of a sentence, in which "it" is the other end
  std::shared_ptr<const net::PeerIdentity> peer_identity{};
};

struct IoResult {
  boost::system::error_code error;  // would_block: nothing for now
  std::size_t size = 0;
};

// TLS on one connection. It never waits: its owner receives for it, and waits until the socket
// takes more. One thread at a time.
class Session {
 public:
  // Costs next to nothing. `host` is whom a client has called.
  Session(std::shared_ptr<Certificates> certificates, Role role, std::string host = {});
  ~Session();
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  // Where the next bytes of the connection go, when those before did not suffice.
  std::span<char> input_buffer();
  void commit_input(std::size_t bytes);

  // As far as what has come allows; nothing: more is needed. Either way flush() is next.
  std::optional<HandshakeResult> handshake();
  // What it means that the connection has ended before that.
  HandshakeResult disconnect_result() const;
  boost::system::error_code flush(int socket);

  // False: read() has nothing.
  bool has_input() const;
  IoResult read(std::span<char> buffer);
  // What was not taken may be encrypted already, so the next write has to begin with it.
  IoResult write(int socket, std::span<const std::string_view> buffers);
  // If the socket takes it at once.
  void send_close_notify(int socket);

  // In TLS 1.3 who calls learns only by a read that fails that its certificate was refused, and
  // that nothing of what it wrote was read. Empty when that is not so.
  const std::string& late_rejection() const;
  // The folder has changed since the handshake, or the certificate of the other end has ended.
  bool is_outdated() const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace graftd::tls
