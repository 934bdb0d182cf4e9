#pragma once

#include "core/event/event.hpp"
#include "net/faults/schedule.hpp"

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// Faults toward the clients of etcd's API, with which users test their programs. graftd hides the
// failures of members so well that a program with a bug rarely meets the case that it mishandles.
// These faults produce such cases on purpose, but only cases that a real etcd can produce too:
//
//  * A read never fails, unless it asks for a revision that the fault `watch` has compacted.
//  * A lease never ends before its TTL has passed since its last confirmed keep-alive.
//  * A watch ends only like one whose connection is lost, or whose history is compacted.
//
// There is one deviation. The keep-alives of other leases overtake a held one on the same stream,
// where etcd answers in order. Client libraries match these responses by the lease's ID.
//
// This module decides, and has no I/O, clock or thread:
//
//   client_faults.hpp  the kinds of fault, and the faults that are injected into one node
//   schedule.hpp       the seeded decisions of one fault
//
// cmd/node/faults applies the decisions to requests, and net/rest/chaos.hpp is the HTTP API.

namespace graftd::faults {

// The values index client_fault_kinds.
enum class ClientFaultKind : std::uint8_t { lose, late, watch, lease };

// The words for one kind of fault.
struct ClientFaultWords {
  ClientFaultKind kind;
  std::string_view name;
  std::string_view description;
  std::string_view chances;  // What the fault's Schedule counts.
};

inline constexpr auto client_fault_kinds = std::to_array<ClientFaultWords>({
    {ClientFaultKind::lose, "lose", "some writes are applied, but time out", "writes"},
    {ClientFaultKind::late, "late", "some writes time out, and are applied later", "writes"},
    {ClientFaultKind::watch, "watch", "watches start late, break and are compacted", "events"},
    {ClientFaultKind::lease, "lease", "keep-alives are held until a lease expires", "keep-alives"},
});

inline const ClientFaultWords& words_of(ClientFaultKind kind) {
  return client_fault_kinds.at(static_cast<std::size_t>(kind));
}

// Returns the kind with this name, or nullopt.
std::optional<ClientFaultKind> find_client_fault(std::string_view name);

// Returns the names of all kinds for a message: "lose, late, watch, lease".
std::string client_fault_names();

// A fault as its user describes it.
struct ClientFault {
  ClientFaultKind kind = ClientFaultKind::lose;
  std::uint64_t seed = 0;
  std::optional<Duration> ttl{};  // The time until the fault expires; nullopt for never.
};

// A fault that a node applies.
struct ActiveClientFault {
  std::string id;
  ClientFault fault;
  std::optional<Instant> expires_at;
  Schedule schedule;
  std::optional<Revision> began_at{};  // Set by whoever applies the fault.
};

// The faults toward clients that are injected into one node, at most one of each kind.
class ClientFaults {
 public:
  // Nodes with different names decide differently for the same seed. Otherwise a client that
  // repeats a request on each node in turn could be hit every time.
  explicit ClientFaults(const NodeId& node);

  // Injects `fault`, and ends the faults that have the same ID or the same kind.
  const ActiveClientFault& put(const std::string& id, const ClientFault& fault, Instant now);

  // Ends the fault `id`. Returns false if there is none.
  bool remove(const std::string& id);

  // Ends all faults, and returns how many there were.
  std::size_t clear();

  // Ends the faults whose TTL has passed.
  void expire(Instant now);

  // Returns the earliest time at which a fault expires, or Instant::max().
  Instant next_expiry() const;

  // Returns the fault of this kind, or null.
  ActiveClientFault* find(ClientFaultKind kind);

  const std::map<ClientFaultKind, ActiveClientFault>& all() const { return faults_; }

  // Returns the event::FaultBegin and event::FaultEnd of the changes since the last call.
  std::vector<event::Body> take_events();

 private:
  template <class Predicate>
  std::size_t end_if(Predicate has_ended);

  std::uint64_t salt_;
  std::map<ClientFaultKind, ActiveClientFault> faults_;
  std::vector<event::Body> events_;
};

}  // namespace graftd::faults
