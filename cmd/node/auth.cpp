// What a running node does for net/auth: it shows it the roster, and tells its audit.
#include "cmd/logging/log.hpp"
#include "cmd/node/process_state.hpp"

#include <boost/asio/post.hpp>

#include <utility>

namespace graftd {

void NodeProcess::State::follow_roster() {
  if (const Versioned* roster = replica->find(roster_key)) {
    front.warden().adopt(roster->revision, roster->value);
  }
}

void NodeProcess::State::warn_if_open(const StatusReport& status) {
  const bool wants_tls = front.warden().encryption() == Encryption::required;
  const bool is_closed = front.warden().in_force()->roster.closed;
  if (is_closed && !wants_tls) {
    log_lasting_warning("authentication can be bypassed through the peer port",
                        {{"hint", "start this node with -certs and without -insecure"}});
  } else if (!is_closed && wants_tls && status.caught_up) {
    log_lasting_warning(
        "authentication is disabled; every client with a certificate from the CA has full access",
        {{"hint", "enable it with `graftd client -certs DIR/admin token new admin -role admin`"}});
  }
}

void NodeProcess::State::audit_peer(const std::string& from, const std::string& why) {
  front.warden().audit({.from = from, .what = "a peer connection", .why = why}, moment_now().mono);
}

void NodeProcess::State::audit(const Audit& it) {
  event::LogLine line{.level = it.allowed ? "info" : "warn",
                      .module = "audit",
                      .message = it.allowed ? "audit: request allowed" : "audit: request denied",
                      .details = {{"who", it.who},
                                  {"from", it.from},
                                  {"what", it.what},
                                  {"allowed", it.allowed ? "true" : "false"},
                                  {"why", it.why}}};
  log_at(it.allowed ? LogLevel::info : LogLevel::warn,
         LogMessage{line.message,
                    {{"who", it.who}, {"from", it.from}, {"what", it.what}, {"why", it.why}}});
  boost::asio::post(loop, [this, line = std::move(line)] {
    if (!opening) {
      replica_loop->take(Report{line});
    }
  });
}

}  // namespace graftd
