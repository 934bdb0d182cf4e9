// What a running node does for net/access: it shows it the roster, and tells its audit.
#include "cmd/node/log.hpp"
#include "cmd/node/process_state.hpp"

#include <boost/asio/post.hpp>

#include <algorithm>
#include <utility>

namespace graftd {
namespace {

// One line, whatever a stranger has put into it.
std::string audit_sentence(const Audit& it) {
  std::string sentence = std::string("audit: ") + (it.allowed ? "allowed " : "refused ") +
                         (it.who.empty() ? "a stranger" : it.who) +
                         (it.from.empty() ? "" : " from " + it.from) + ": " + it.what +
                         (it.why.empty() ? "" : ": " + it.why);
  std::ranges::replace_if(
      sentence, [](unsigned char c) { return c < ' '; }, '?');
  return sentence;
}

}  // namespace

void NodeProcess::State::follow_roster() {
  if (const Versioned* roster = replica->find(roster_key)) {
    front.warden().adopt(roster->revision, roster->value);
  }
}

void NodeProcess::State::warn_if_open(const StatusReport& status) {
  const bool wants_tls = front.warden().encryption() == Encryption::required;
  const bool is_closed = front.warden().in_force()->roster.closed;
  if (is_closed && !wants_tls) {
    log_lasting_warning(
        "this cluster has users, but whoever reaches the peer port of this node gets round them; "
        "start it with -certs and without -insecure");
  } else if (!is_closed && wants_tls && status.caught_up) {
    log_lasting_warning(
        "this cluster has no administrator, so every client with a certificate of its CA has full "
        "access; `graftd client -certs DIR/admin token new admin -role admin` enables users and "
        "roles");
  }
}

void NodeProcess::State::audit_peer(const std::string& from, const std::string& why) {
  front.warden().audit({.from = from, .what = "to be a peer", .why = why}, moment_now().mono);
}

void NodeProcess::State::audit(const Audit& it) {
  event::LogLine line{.level = it.allowed ? "info" : "warn",
                      .module = "audit",
                      .message = audit_sentence(it),
                      .details = {{"who", it.who},
                                  {"from", it.from},
                                  {"what", it.what},
                                  {"allowed", it.allowed ? "true" : "false"},
                                  {"why", it.why}}};
  log_at(it.allowed ? LogLevel::info : LogLevel::warn, line.message);
  boost::asio::post(loop, [this, line = std::move(line)] {
    if (!opening) {
      replica_loop->take(Report{line});
    }
  });
}

}  // namespace graftd
