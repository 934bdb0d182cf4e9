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

namespace graftd {

class Certificates;

// Which end of what this is, and so what the other end has to show.
enum class TlsRole : std::uint8_t {
  server,         // nothing, or a good certificate
  closed_server,  // a good certificate
  client,         // one for the host that was called
  called_member,  // that of a member, in TLS 1.3
  calling_member,
};

constexpr bool calls(TlsRole role) {
  return role == TlsRole::client || role == TlsRole::calling_member;
}

constexpr bool is_between_members(TlsRole role) {
  return role == TlsRole::called_member || role == TlsRole::calling_member;
}

struct Handshake {
  enum class End : std::uint8_t {
    secured,
    plain,    // the other end speaks no TLS
    refused,  // by either end
    broken,   // the connection ended
  };

  End end = End::broken;
  std::string why{};  // a part of a sentence, in which "it" is the other end
  std::shared_ptr<const Certified> certified{};
};

struct Transfer {
  boost::system::error_code error;  // would_block: nothing for now
  std::size_t size = 0;
};

// TLS on one connection. It never waits: its owner receives for it, and waits until the socket
// takes more. One thread at a time.
class TlsSession {
 public:
  // Costs next to nothing. `host` is whom a client has called.
  TlsSession(std::shared_ptr<Certificates> certificates, TlsRole role, std::string host = {});
  ~TlsSession();
  TlsSession(const TlsSession&) = delete;
  TlsSession& operator=(const TlsSession&) = delete;

  // Where the next bytes of the connection go, when those before did not suffice.
  std::span<char> space();
  void filled(std::size_t bytes);

  // As far as what has come allows; nothing: more is needed. Either way flush() is next.
  std::optional<Handshake> shake_hands();
  // What it means that the connection has ended before that.
  Handshake cut_short() const;
  boost::system::error_code flush(int socket);

  // False: read() has nothing.
  bool has_input() const;
  Transfer read(std::span<char> into);
  // What was not taken may be encrypted already, so the next write has to begin with it.
  Transfer write(int socket, std::span<const std::string_view> parts);
  // If the socket takes it at once.
  void say_goodbye(int socket);

  // In TLS 1.3 who calls learns only by a read that fails that its certificate was refused, and
  // that nothing of what it wrote was read. Empty when that is not so.
  const std::string& late_refusal() const;
  // The folder has changed since the handshake, or the certificate of the other end has ended.
  bool is_outdated() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace graftd
