#pragma once

#include "core/configuration.hpp"
#include "core/raft/effects.hpp"
#include "core/raft/message.hpp"
#include "core/types.hpp"
#include "net/discovery/address_book.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace graftd {

// The first frame on a peer stream, from the server that dialled. Nothing else is looked at before
// it has been accepted.
struct Greeting {
  ClusterId cluster;
  NodeId node;
  DirectoryId directory;
  Incarnation incarnation;
  NodeId to;  // whom the dialler believes to talk to
  std::vector<Incarnation> starts{};
  std::optional<Incarnation> remembers{};  // the last start of `to`
  AddressBook addresses{};
  std::uint8_t speaks = wire_version;  // the newest version that the sender knows
  bool operator==(const Greeting&) const = default;
};

enum class Verdict : std::uint8_t {
  accepted,
  refused,
  elsewhere,   // another server of the cluster is here; whoever was looked for has moved
  superseded,  // a later start of the same directory speaks here: the dialler is over
};

// The answer to it, the only frame before messages flow. Later ones on the same stream only bring
// news of addresses.
struct GreetingAnswer {
  Verdict verdict = Verdict::accepted;
  std::string refusal;  // a sentence, unless accepted
  // Of the server that answers.
  ClusterId cluster{};
  NodeId node{};
  DirectoryId directory{};
  std::vector<Incarnation> starts{};
  std::optional<Incarnation> remembers{};  // the last start of the dialler
  AddressBook addresses{};
  std::uint8_t speaks = wire_version;

  bool accepted() const { return verdict == Verdict::accepted; }
};

struct Refusal {
  std::string why;
  Verdict verdict = Verdict::refused;
};

// Longest greeting or answer: whoever sends more is not a peer.
constexpr std::size_t greeting_bytes_max = 16384;

Greeting greeting_from(const Identity& own, const NodeId& to);

// What either of them tells the replica.
Introduction introduction_of(const Greeting& greeting);
Introduction introduction_of(const GreetingAnswer& answer);

// What a server says of itself, when it knows how it is reached.
AddressBook own_addresses(const Identity& own);

// An answer, by its first bytes; no message begins so.
bool is_answer(std::string_view payload);

// Both begin with the newest version that their sender supports. Later versions only append fields,
// which an older reader ignores.
void encode_greeting(const Greeting& greeting, std::string& out);
std::variant<Greeting, Refusal> decode_greeting(std::string_view bytes);

void encode_answer(const GreetingAnswer& answer, std::string& out);
std::optional<GreetingAnswer> decode_answer(std::string_view bytes);

// A server that lost its directory has forgotten what it promised, so its votes and
// acknowledgements must not count until it has joined again (catalogue M16). Who counts them
// judges, by its own configuration; everything else passes, because a server that lags may know
// only a configuration in which the leader it has to listen to was another one.
bool counts_for_nothing(const MessageBody& body,
                        const NodeId& from,
                        DirectoryId directory,
                        const Configuration& configuration);

std::string replaced_sentence(const NodeId& node);

// Why this greeting is not accepted, as a sentence for both sides; nothing when it is. A server
// outside the configuration is accepted: one that just joins knows no configuration yet, and one
// that lags knows an old one.
std::optional<Refusal> refusal_of(const Greeting& greeting, const Identity& own);

// The same when a process with the same directory is `linked` already. The later start stays, if it
// knows the earlier. If not, one of them is an old copy: the newcomer, unless it alone knows the
// start that is `remembered` here. It is not told to end: the link may be that of a dead machine.
std::optional<Refusal> refusal_beside(const Greeting& linked,
                                      const Greeting& newcomer,
                                      std::optional<Incarnation> remembered);

}  // namespace graftd
