#include "test/sim/timeline/links.hpp"

#include <utility>

namespace graftd::sim {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// As net/peers/frame.hpp has them.
constexpr Duration redial_interval = milliseconds(10);
constexpr Duration silence_max = seconds(5);
constexpr Duration connect_timeout = seconds(3);

}  // namespace

void Links::look() {
  const std::size_t servers = cluster_.nodes.size();
  for (std::size_t own = 0; own < servers; ++own) {
    for (std::size_t peer = 0; peer < servers; ++peer) {
      if (own != peer) {
        const bool is_cut =
            cluster_.network.is_cut(own, peer) || cluster_.network.is_cut(peer, own);
        look_at(*cluster_.nodes[own], *cluster_.nodes[peer], is_cut, links_[own * servers + peer]);
      }
    }
  }
  cluster_.schedule.after(redial_interval, [this] { look(); });
}

void Links::look_at(Node& own, Node& peer, bool is_cut, Link& link) {
  if (!own.running() || link.own_life != own.life()) {
    link = {.own_life = own.life(), .cut_since = {}};
  }
  if (!own.running()) {
    return;
  }
  const Duration now = cluster_.schedule.now();
  link.cut_since = is_cut ? std::optional(link.cut_since.value_or(now)) : std::nullopt;
  const Duration cut_for = is_cut ? now - *link.cut_since : Duration(0);
  const bool has_ended = !is_cut && link.peer_life != peer.life();
  if (link.up && (has_ended || cut_for > silence_max)) {
    link.up = false;
    own.take(PeerLink{.peer = peer.id(), .up = false});
  } else if (!link.up && !is_cut) {
    dial(own, peer, link);
  } else if (!link.up && cut_for > connect_timeout) {
    tell_trouble(own, peer, "connection timeout", link);
  }
}

void Links::dial(Node& own, Node& peer, Link& link) {
  if (!peer.running()) {
    tell_trouble(own, peer, "Connection refused", link);
  } else if (!peer.paused() && !own.paused()) {
    link.up = true;
    link.trouble_told = false;
    link.peer_life = peer.life();
    own.take(PeerLink{.peer = peer.id(), .up = true});
  }
}

void Links::tell_trouble(Node& own, const Node& peer, const char* why, Link& link) {
  if (!std::exchange(link.trouble_told, true)) {
    own.take(
        Report{event::PeerConnection{.peer = peer.id(), .state = "unreachable", .error = why}});
  }
}

}  // namespace graftd::sim
