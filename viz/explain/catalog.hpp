#pragma once

#include "viz/diagnosis/finding.hpp"

#include <cstdint>
#include <span>
#include <string_view>

// The catalog of known log messages, as data. Each row maps a message to a Signal, which states
// what the message shows independently of the product. problem_of() gives a signal its cause code
// and wording, and guidance_for() gives it its advice.
//
// To add a message, add a row to catalog.cpp and a line to test/fixtures/catalog.txt. All functions
// are thread-safe.

namespace graftd::viz::explain {

// The meaning of a log line. Of several signals with the same cause and member, the first in this
// order supplies the finding's explanation. Problems are in the order of their cause codes, on
// which the rules rely.
enum class Signal : std::uint8_t {
  // Problems. The table in catalog.cpp describes each.
  damaged_file,
  hash_mismatch,
  log_regressed,
  empty_start,
  foreign_cluster,
  foreign_peer,
  no_disk_space,
  low_disk_space,
  remote_disk_full,
  over_quota,
  over_graftd_quota,
  quota_recovered,
  oom_kill,
  allocation_failed,
  peer_certificate_expired,
  peer_certificate_invalid,
  own_certificate_rejected,
  peer_tls_mismatch,
  inbound_peer_tls,
  inbound_client_tls,
  inbound_tls,  // The line does not say whether a peer or a client connected.
  self_removed,
  removed_peer,
  added_back,
  cannot_listen,
  address_mismatch,
  no_advertise_address,
  loopback_peer,
  misdirected,
  not_listening,
  unresolved_name,
  unseal_failed,
  sealed_start,
  sealed,
  slow_fsync,
  paused,
  partitioned,
  lossy_link,
  expensive_request,
  slow_request,
  late_heartbeat,
  overloaded,
  client_limit,
  clock_drift,
  slow_restore,  // The progress or the end of a snapshot restore, which may turn out to be short.
  crashed,
  error_exit,  // The line has only the exit code.
  killed,
  peer_unresponsive,
  peer_refused,
  peer_no_route,
  peer_silent,
  peer_closed,
  peer_failed,
  never_joined,
  awaits_cluster,
  io_error,
  gossip_key_mismatch,
  duplicate_name,
  fatal_error,  // The line states why the process exits.
  out_of_descriptors,
  quorum_lost,
  no_leader,
  request_timeout,
  uncataloged,
  left_down,

  // Context: normal events that decide how the problems near them are interpreted.
  started,
  ready,
  shutdown,
  unsealed,
  uninitialized,
  campaigning,
  campaigning_on_network,  // The line shows that the own address is not a loopback address.
  alarm_cleared,
  restore_started,
  stream_replaced,  // A peer reopened a stream that the writer still considered open.
  peer_connected,
  peer_added,
  peer_removed,
  running,  // Any line that the member's own process wrote.
  routine,  // A warning that healthy clusters log too.
};

// The lines to which a row of the catalog applies.
enum class Scope : std::uint8_t {
  warning,       // Warnings, errors and lines without a level.
  any_level,     // Info lines too.
  peer_error,    // Lines that also match a row with Signal::peer_failed.
  tls_error,     // Lines at any level that contain a certificate error.
  service_line,  // Lines of the kernel or systemd that name the process or unit of a member.
};

// One known message. `pattern` consists of terms separated by " & ", all of which must occur in the
// line, in any order. A term can list alternatives separated by '|'. Lines are matched in
// lowercase, without double quotes and backslashes, and with ':' for '=', so that "error:eof"
// matches both text and JSON. Each alternative of the first term must have at least four bytes.
struct CatalogRow {
  std::string_view pattern;
  Signal signal = Signal::routine;
  Scope scope = Scope::warning;
};

// Returns the rows of the catalog. The first row that matches a line applies.
std::span<const CatalogRow> catalog_rows();

// The member that has the problem that a line reports.
enum class Culprit : std::uint8_t {
  writer,   // The member that wrote the line.
  peer,     // The other member that the line names.
  outlier,  // Of the writer and the peer, the one that disagrees with more members.
  cluster,  // All members that report the problem share one finding.
};

// How a signal is reported.
struct Problem {
  Signal signal = Signal::uncataloged;
  diagnosis::CauseCode cause = diagnosis::CauseCode::unknown;
  diagnosis::Severity severity = diagnosis::Severity::warning;
  Culprit culprit = Culprit::writer;
  // A format string in which {0} is the culprit and {1} the members that wrote the lines.
  std::string_view explanation;
};

// Returns how `signal` is reported, or null if it is only context.
const Problem* problem_of(Signal signal);

// The likely effect of a cause, and the operator's next step.
struct Guidance {
  std::string_view consequence;
  std::string_view advice;
};

// Returns the guidance for the signal of `problem`, or else that for its cause.
Guidance guidance_for(const Problem& problem);

}  // namespace graftd::viz::explain
