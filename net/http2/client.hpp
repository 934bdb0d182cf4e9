#pragma once

#include "net/clients/client_budget.hpp"
#include "net/clients/peer_identity.hpp"

#include <cstddef>
#include <memory>
#include <string>
#include <utility>

namespace graftd::http2 {

// The client of one connection, and what the connection has charged to its account.
class Client {
 public:
  // What a connection holds, in bytes.
  struct Memory {
    std::size_t lasting = 0;
    std::size_t output = 0;
    std::size_t other = 0;
    std::size_t shared = 0;        // The net::SharedOutput that it references.
    std::size_t short_output = 0;  // The part of `output` and `shared` in short responses.
  };

  // The arguments are those of http::ConnectionHandoff.
  Client(std::string remote,
         std::shared_ptr<const net::PeerIdentity> peer_identity,
         std::shared_ptr<net::ClientAccount> account)
      : remote_(std::move(remote)),
        peer_identity_(std::move(peer_identity)),
        account_(std::move(account)),
        lasting_(account_->charge(net::MemoryUse::lasting, 0)),
        output_(account_->charge(net::MemoryUse::response, 0)),
        other_(account_->charge(net::Resource::memory, 0)),
        shared_(account_->charge_shared(0)),
        short_output_(account_->count_short_responses(0)) {
    account_->set_idle(is_idle_);
  }

  const std::string& remote() const { return remote_; }

  const std::shared_ptr<const net::PeerIdentity>& peer_identity() const { return peer_identity_; }

  const std::shared_ptr<net::ClientAccount>& account() const { return account_; }

  bool is_anonymous() const { return account_->trust() == net::Trust::anonymous; }

  // Returns the charged memory that is not lasting or shared, in bytes.
  std::size_t transient_bytes() const { return output_.amount() + other_.amount(); }

  void charge(const Memory& memory) {
    other_.resize(memory.other);
    output_.resize(memory.output);
    lasting_.resize(memory.lasting);
    shared_.resize(memory.shared);
    short_output_.resize(memory.short_output);
  }

  // Records in the account whether the connection has no streams.
  void set_idle(bool is_idle) {
    if (is_idle_ != is_idle) {
      is_idle_ = is_idle;
      account_->set_idle(is_idle);
    }
  }

 private:
  const std::string remote_;
  const std::shared_ptr<const net::PeerIdentity> peer_identity_;
  const std::shared_ptr<net::ClientAccount> account_;
  net::Charge lasting_;
  net::Charge output_;
  net::Charge other_;
  net::Charge shared_;
  net::Charge short_output_;
  bool is_idle_ = false;
};

}  // namespace graftd::http2
