// Who is who, and where: what servers tell each other when they meet.
#include "net/peers/network_state.hpp"

#include <utility>

namespace graftd {

std::optional<Incarnation> PeerNetwork::State::last_start_of(const NodeId& peer,
                                                             DirectoryId directory) const {
  return callbacks.last_start_of ? callbacks.last_start_of(peer, directory) : std::nullopt;
}

Greeting PeerNetwork::State::greeting_for(const NodeId& peer) const {
  Greeting greeting = greeting_from(own, peer);
  if (const Member* member = configuration.find(peer)) {
    greeting.remembers = last_start_of(peer, member->directory);
  }
  greeting.addresses = addresses;
  return greeting;
}

GreetingAnswer PeerNetwork::State::answer_to(const Greeting& greeting) {
  learn(greeting.addresses, greeting.node);
  GreetingAnswer answer{.cluster = own.cluster,
                        .node = own.node,
                        .directory = own.directory,
                        .starts = own.starts,
                        .remembers = last_start_of(greeting.node, greeting.directory),
                        .addresses = addresses};
  if (callbacks.on_meet) {
    callbacks.on_meet(introduction_of(greeting));
  }
  return answer;
}

// Also a server that was not looked for tells where it is: two may have exchanged their addresses.
void PeerNetwork::State::took_answer(const NodeId& peer, const GreetingAnswer& answer) {
  if (answer.cluster == own.cluster) {
    learn(answer.addresses, answer.node);
  }
  if (answer.accepted() && answer.node == peer && callbacks.on_meet) {
    callbacks.on_meet(introduction_of(answer));
  }
  if (answer.verdict == Verdict::superseded) {
    hear_superseded(peer, answer.refusal);
  } else {
    superseded_since.erase(peer);
  }
}

// Anybody can greet once in our name. Whoever has our place goes on speaking there.
void PeerNetwork::State::hear_superseded(const NodeId& by, const std::string& why) {
  const auto now = std::chrono::steady_clock::now();
  const auto [since, is_first] = superseded_since.try_emplace(by, now);
  if (!is_first && now - since->second >= limits.superseded_after && callbacks.on_superseded) {
    callbacks.on_superseded(why);
  }
}

void PeerNetwork::State::foreign_call(const Greeting& greeting) const {
  if (!callbacks.on_foreign_call) {
    return;
  }
  ForeignCall call{.cluster = greeting.cluster, .caller = greeting.node, .http_addresses = {}};
  for (const auto& [id, seen] : greeting.addresses.entries()) {
    if (id != own.node && !seen.http_address.empty()) {
      const auto at = id == greeting.node ? call.http_addresses.begin() : call.http_addresses.end();
      call.http_addresses.insert(at, seen.http_address);
    }
  }
  callbacks.on_foreign_call(call);
}

// What is news here is news to those that are linked with us.
void PeerNetwork::State::learn(const AddressBook& news, const NodeId& teller) {
  const bool learned =
      take_news(addresses, news, teller, {own.node, configuration, [this](const NodeId& peer) {
                                            const auto link = outbound.find(peer);
                                            return link != outbound.end() && link->second->is_up();
                                          }});
  if (!learned || closed) {
    return;
  }
  std::string frame;
  const std::size_t start = begin_frame(frame);
  encode_answer({.cluster = own.cluster, .node = own.node, .addresses = addresses}, frame);
  finish_frame(frame, start);
  for (const auto& [peer, link] : outbound) {
    link->tell(frame);
  }
  acceptor->tell(frame);
  dial_members();
}

}  // namespace graftd
