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
  // The arguments are those of http::ConnectionHandoff.
  Client(std::string remote,
         std::shared_ptr<const net::PeerIdentity> peer_identity,
         std::shared_ptr<net::ClientAccount> account)
      : remote_(std::move(remote)),
        peer_identity_(std::move(peer_identity)),
        account_(std::move(account)),
        memory_(account_->charge(net::Resource::memory, 0)),
        shared_(account_->charge_shared(0)) {
    account_->set_idle(is_idle_);
  }

  const std::string& remote() const { return remote_; }

  const std::shared_ptr<const net::PeerIdentity>& peer_identity() const { return peer_identity_; }

  const std::shared_ptr<net::ClientAccount>& account() const { return account_; }

  bool is_anonymous() const { return account_->trust() == net::Trust::anonymous; }

  // Returns whether the account was throttled at the latest update_state().
  bool is_throttled() const { return is_throttled_; }

  std::size_t charged_bytes() const { return memory_.amount(); }

  // Sets the connection's own memory and the net::SharedOutput that it references, in bytes.
  void charge(std::size_t memory, std::size_t shared) {
    memory_.resize(memory);
    shared_.resize(shared);
  }

  // Tells the account whether the connection has no streams, and asks whether it is throttled.
  void update_state(bool is_idle) {
    if (is_idle_ != is_idle) {
      is_idle_ = is_idle;
      account_->set_idle(is_idle);
    }
    is_throttled_ = account_->is_throttled();
  }

 private:
  const std::string remote_;
  const std::shared_ptr<const net::PeerIdentity> peer_identity_;
  const std::shared_ptr<net::ClientAccount> account_;
  net::Charge memory_;
  net::Charge shared_;
  bool is_idle_ = false;
  bool is_throttled_ = false;
};

}  // namespace graftd::http2
