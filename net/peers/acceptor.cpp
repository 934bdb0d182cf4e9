#include "net/peers/acceptor.hpp"

#include "net/tls/certificates.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

namespace graftd::peers {

namespace {

using boost::asio::ip::tcp;
using boost::system::error_code;

constexpr auto accept_backoff = std::chrono::milliseconds(100);

bool is_same_process(const Hello& a, const Hello& b) {
  return a.storage_id == b.storage_id && a.incarnation == b.incarnation;
}

}  // namespace

Acceptor::Acceptor(boost::asio::io_context& loop,
                   const raft::Identity& self_identity,
                   const Limits& limits,
                   std::shared_ptr<tls::Certificates> certificates,
                   AcceptorHandlers handlers)
    : identity_(self_identity),
      limits_(limits),
      certificates_(std::move(certificates)),
      handlers_(std::move(handlers)),
      loop_(loop) {}

void Acceptor::listen(const net::ListenAddress& address) {
  listeners_.push_back({.acceptor = tcp::acceptor(loop_, tcp::v4(), net::open_listener(address)),
                        .timer = boost::asio::steady_timer(loop_)});
  accept(listeners_.back());
}

std::uint16_t Acceptor::port() const { return listeners_.front().acceptor.local_endpoint().port(); }

void Acceptor::accept(Listener& listener) {
  listener.acceptor.async_accept(
      [self = shared_from_this(), &listener](const error_code& error, tcp::socket socket) {
        if (self->closed_) {
          return;
        }
        if (!error) {
          self->on_accept(std::move(socket));
          return self->accept(listener);
        }
        // The process is probably out of file descriptors or memory. Retry after some may have been
        // freed.
        listener.timer.expires_after(accept_backoff);
        listener.timer.async_wait([self, &listener](const error_code&) {
          if (!self->closed_) {
            self->accept(listener);
          }
        });
      });
}

// At the limit, evicts the oldest connection without a handshake, so that idle connections cannot
// lock out real peers.
void Acceptor::on_accept(tcp::socket socket) {
  if (pending_.size() >= limits_.non_member_links_max) {
    ++rejected_connections_;
    pending_.front()->close();
    pending_.pop_front();
  }
  error_code ignored;
  const tcp::endpoint remote = socket.remote_endpoint(ignored);
  const auto link = std::make_shared<InboundLink>(std::move(socket), identity_, limits_);
  pending_.push_back(link);
  InboundHandlers handlers{
      .messages = handlers_.messages,
      .on_hello = [this](const Hello& hello) { return handle_hello(hello); },
      .on_accepted = [this](InboundLink& from) { register_link(from); },
      .on_broken = [this](InboundLink& from,
                          const std::string& reason) { on_broken(from, reason); },
      .on_auth_failure =
          [this, remote](const std::string& reason) {
            if (handlers_.on_auth_failure) {
              handlers_.on_auth_failure(tls::format_endpoint(remote), reason);
            }
          },
      .on_query = handlers_.on_query,
  };
  link->start(std::move(handlers), certificates_);
}

HelloResponse Acceptor::handle_hello(const Hello& hello) {
  const std::expected<void, HandshakeError> admitted = admit(hello);
  if (admitted) {
    return handlers_.on_hello(hello);
  }
  const HandshakeError& rejection = admitted.error();
  if (hello.cluster != identity_.cluster && hello.to == identity_.node) {
    handlers_.on_cluster_mismatch(hello);
  }
  if (rejection.status != HelloStatus::unavailable) {
    handlers_.on_rejected(hello.node, rejection.reason);
  }
  return {.status = rejection.status,
          .reason = rejection.reason,
          .cluster = identity_.cluster,
          .node = identity_.node,
          .storage_id = identity_.storage_id};
}

std::expected<void, HandshakeError> Acceptor::admit(const Hello& hello) const {
  if (auto verified = verify_hello(hello, identity_); !verified) {
    return verified;
  }
  if (hello.max_version < configuration_.version) {
    return std::unexpected(HandshakeError{
        fmt::format("{} runs an older graftd than the rest of the cluster, whose log it cannot "
                    "apply; upgrade it",
                    hello.node.text)});
  }
  InboundLink* old = find(hello.node);
  if (old != nullptr && hello.storage_id == old->hello().storage_id) {
    return admit_process(*old, hello);
  }
  const Member* member = configuration_.find(hello.node);
  if (old != nullptr && member != nullptr && is_replaced(hello.storage_id, *member) &&
      !is_replaced(old->hello().storage_id, *member)) {
    return std::unexpected(HandshakeError{
        fmt::format("the name {} belongs to a running member; give each server its own name",
                    hello.node.text)});
  }
  if (old == nullptr && is_full_for(hello.node)) {
    return std::unexpected(
        HandshakeError{fmt::format("{} already has {} connections from non-members",
                                   identity_.node.text,
                                   limits_.non_member_links_max)});
  }
  return {};
}

// If two processes have one storage ID, the process at the registered address is the member. While
// no dial has identified that process, the connected process stays as long as it runs.
std::expected<void, HandshakeError> Acceptor::admit_process(InboundLink& connected,
                                                            const Hello& newcomer) const {
  const Incarnation dialed = handlers_.dialed_incarnation(newcomer.node);
  if (is_same_process(connected.hello(), newcomer) || newcomer.incarnation == dialed ||
      connected.is_silent()) {
    return {};
  }
  connected.on_hello_from_other_process();
  if (!connected.runs_beside_other_process()) {
    return std::unexpected(
        HandshakeError{fmt::format("another process of {} is still connected", newcomer.node.text),
                       HelloStatus::unavailable});
  }
  handlers_.on_duplicate(newcomer.node);
  return std::unexpected(HandshakeError{
      fmt::format("two processes run as {} on copies of one data directory; stop the one that the "
                  "other members do not reach at its registered peer address",
                  newcomer.node.text),
      connected.hello().incarnation == dialed ? HelloStatus::superseded : HelloStatus::rejected});
}

bool Acceptor::is_full_for(const NodeId& peer) const {
  const auto non_members = std::count_if(accepted_.begin(), accepted_.end(), [&](const auto& link) {
    return !configuration_.contains(link.first);
  });
  return !configuration_.contains(peer) &&
         static_cast<std::size_t>(non_members) >= limits_.non_member_links_max;
}

void Acceptor::register_link(InboundLink& link) {
  const auto shared = link.shared_from_this();
  const NodeId peer = link.peer();
  pending_.remove(shared);
  link.set_traffic_counter(handlers_.traffic_counter(peer));
  const auto old = std::exchange(accepted_[peer], shared);
  if (old) {
    old->close();
    if (is_same_process(old->hello(), link.hello())) {
      return;  // The same process has reconnected, so the peer was never down.
    }
    handlers_.on_down(peer, "the peer restarted");
  }
  handlers_.on_up(peer);
}

void Acceptor::on_broken(InboundLink& link, const std::string& reason) {
  const auto shared = link.shared_from_this();
  pending_.remove(shared);
  if (link.peer().text.empty() && !link.is_query()) {
    ++rejected_connections_;
  }
  const auto found = accepted_.find(link.peer());
  if (found != accepted_.end() && found->second == shared) {
    const NodeId peer = found->first;
    accepted_.erase(found);
    handlers_.on_down(peer, reason);
  }
}

void Acceptor::set_configuration(const Configuration& next) {
  const Configuration old = std::exchange(configuration_, next);
  std::vector<NodeId> obsolete;
  for (const auto& [peer, link] : accepted_) {
    const Member* member = configuration_.find(peer);
    if (member == nullptr ? old.contains(peer) : is_replaced(link->hello().storage_id, *member)) {
      obsolete.push_back(peer);
    }
  }
  for (const NodeId& peer : obsolete) {
    const auto link = accepted_.extract(peer);
    if (!link.empty()) {
      link.mapped()->close();
      handlers_.on_down(peer,
                        configuration_.contains(peer)
                            ? "replaced by another server with the same node ID"
                            : "no longer a member");
    }
  }
}

InboundLink* Acceptor::find(const NodeId& peer) const {
  const auto found = accepted_.find(peer);
  return found == accepted_.end() ? nullptr : found->second.get();
}

void Acceptor::close() {
  closed_ = true;
  for (Listener& listener : listeners_) {
    error_code ignored;
    listener.acceptor.close(ignored);
    listener.timer.cancel();
  }
  for (const auto& [peer, link] : accepted_) {
    link->close();
  }
  for (const auto& link : pending_) {
    link->close();
  }
  accepted_.clear();
  pending_.clear();
}

}  // namespace graftd::peers
