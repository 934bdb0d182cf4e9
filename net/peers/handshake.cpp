#include "net/peers/handshake.hpp"

#include "core/bytes.hpp"
#include "core/raft/message.hpp"
#include "net/discovery/address_selection.hpp"

#include <algorithm>

namespace graftd {

namespace {

constexpr std::string_view magic = "graftd peer ";
constexpr std::size_t id_bytes_max = 256;

// Foreign text ends up in sentences and events.
bool is_presentable(std::string_view id) {
  return !id.empty() && id.size() <= id_bytes_max && std::none_of(id.begin(), id.end(), [](char c) {
    const auto byte = static_cast<unsigned char>(c);
    return byte < 0x20 || byte == 0x7f;
  });
}

void write_starts(ByteWriter& out,
                  const std::vector<Incarnation>& starts,
                  const std::optional<Incarnation>& remembers) {
  out.number(starts.size());
  for (const Incarnation start : starts) {
    out.number(start.value);
  }
  out.number(remembers.value_or(Incarnation{}).value);
}

void read_starts(ByteReader& in,
                 std::vector<Incarnation>& starts,
                 std::optional<Incarnation>& remembers) {
  starts.resize(std::min<std::uint64_t>(in.count(1), starts_told_max));
  for (Incarnation& start : starts) {
    start = {in.number()};
  }
  if (const std::uint64_t known = in.number(); known > 0) {
    remembers = Incarnation{known};
  }
}

// A later version may have more to say.
bool is_read(const ByteReader& reader, std::uint8_t speaks) {
  return speaks > wire_version ? reader.ok() : reader.finished();
}

// A sentence of somebody else, for our own log.
bool is_clean(std::string_view sentence) {
  return std::none_of(sentence.begin(), sentence.end(), [](char c) {
    return static_cast<unsigned char>(c) < 0x20;
  });
}

std::optional<GreetingAnswer> read_answer(std::string_view bytes) {
  ByteReader reader(bytes);
  GreetingAnswer answer;
  answer.speaks = reader.byte();
  const std::uint8_t verdict = reader.byte();
  answer.verdict = Verdict{verdict};
  answer.refusal = reader.text();
  answer.cluster.text = reader.text();
  answer.node.text = reader.text();
  answer.directory = {reader.fixed64()};
  read_starts(reader, answer.starts, answer.remembers);
  answer.addresses = read_address_book(reader);
  const bool is_sound = answer.speaks >= wire_version_oldest && is_read(reader, answer.speaks) &&
                        verdict <= static_cast<std::uint8_t>(Verdict::superseded) &&
                        is_clean(answer.refusal) && answer.accepted() == answer.refusal.empty() &&
                        is_presentable(answer.node.text);
  return is_sound ? std::optional(std::move(answer)) : std::nullopt;
}

}  // namespace

std::string replaced_sentence(const NodeId& node) {
  return "the data directory of " + node.text +
         " was replaced after it became a member; its votes do not count until it has joined again";
}

Greeting greeting_from(const Identity& own, const NodeId& to) {
  return {.cluster = own.cluster,
          .node = own.node,
          .directory = own.directory,
          .incarnation = own.incarnation,
          .to = to,
          .starts = own.starts};
}

Introduction introduction_of(const Greeting& greeting) {
  return {greeting.node, greeting.directory, greeting.starts, greeting.remembers, greeting.speaks};
}

Introduction introduction_of(const GreetingAnswer& answer) {
  return {answer.node, answer.directory, answer.starts, answer.remembers, answer.speaks};
}

AddressBook own_addresses(const Identity& own) {
  AddressBook book;
  book.learn(own.node, {own.directory, own.incarnation, own.raft_address, own.http_address});
  return book;
}

bool is_answer(std::string_view payload) { return payload.starts_with(magic); }

void encode_greeting(const Greeting& greeting, std::string& out) {
  out.append(magic);
  ByteWriter writer(out);
  writer.byte(greeting.speaks);
  writer.text(greeting.cluster.text);
  writer.text(greeting.node.text);
  writer.fixed64(greeting.directory.value);
  writer.number(greeting.incarnation.value);
  writer.text(greeting.to.text);
  write_starts(writer, greeting.starts, greeting.remembers);
  write_address_book(writer, greeting.addresses);
}

std::variant<Greeting, Refusal> decode_greeting(std::string_view bytes) {
  if (!bytes.starts_with(magic)) {
    return Refusal{"this is graftd's peer port, but the data received is not a peer handshake"};
  }
  ByteReader reader(bytes.substr(magic.size()));
  Greeting greeting;
  greeting.speaks = reader.byte();
  if (reader.ok() && greeting.speaks < wire_version_oldest) {
    return Refusal{"incompatible peer protocol versions: " + std::to_string(greeting.speaks) +
                   " and " + std::to_string(wire_version_oldest) + " to " +
                   std::to_string(wire_version) +
                   "; upgrade the older one through an intermediate version"};
  }
  greeting.cluster.text = reader.text();
  greeting.node.text = reader.text();
  greeting.directory.value = reader.fixed64();
  greeting.incarnation.value = reader.number();
  greeting.to.text = reader.text();
  read_starts(reader, greeting.starts, greeting.remembers);
  greeting.addresses = read_address_book(reader);
  if (!is_read(reader, greeting.speaks) || greeting.incarnation > start_max ||
      !is_presentable(greeting.cluster.text) || !is_presentable(greeting.node.text) ||
      !is_presentable(greeting.to.text)) {
    return Refusal{"the peer handshake is malformed"};
  }
  return greeting;
}

void encode_answer(const GreetingAnswer& answer, std::string& out) {
  out.append(magic);
  ByteWriter writer(out);
  writer.byte(answer.speaks);
  writer.byte(static_cast<std::uint8_t>(answer.verdict));
  writer.text(answer.refusal);
  writer.text(answer.cluster.text);
  writer.text(answer.node.text);
  writer.fixed64(answer.directory.value);
  write_starts(writer, answer.starts, answer.remembers);
  write_address_book(writer, answer.addresses);
}

std::optional<GreetingAnswer> decode_answer(std::string_view bytes) {
  if (!bytes.starts_with(magic)) {
    return std::nullopt;
  }
  return read_answer(bytes.substr(magic.size()));
}

bool counts_for_nothing(const MessageBody& body,
                        const NodeId& from,
                        DirectoryId directory,
                        const Configuration& configuration) {
  const bool counted =
      std::holds_alternative<AppendReply>(body) || std::holds_alternative<VoteReply>(body) ||
      std::holds_alternative<InstallReply>(body) || std::holds_alternative<WriteInProgress>(body);
  const Member* member = configuration.find(from);
  return counted && member != nullptr && is_replaced(directory, *member);
}

std::optional<Refusal> refusal_of(const Greeting& greeting, const Identity& own) {
  if (greeting.cluster != own.cluster && greeting.to == own.node && !own.cluster.text.empty()) {
    return Refusal{
        greeting.node.text + " belongs to cluster " + greeting.cluster.text + ", but " +
        own.node.text + " to cluster " + own.cluster.text + ", and both keep running; if " +
        own.node.text +
        " merely reuses the address of a member of the other cluster, give it another -raddr; if "
        "it is that member, start it with -join and a new, empty data directory"};
  }
  if (greeting.cluster != own.cluster) {
    return Refusal{greeting.node.text + " belongs to cluster " + greeting.cluster.text + ", but " +
                   own.node.text + " to " +
                   (own.cluster.text.empty() ? "no cluster yet" : "cluster " + own.cluster.text) +
                   "; check the addresses"};
  }
  if (greeting.to != own.node) {
    return Refusal{greeting.node.text + " expected " + greeting.to.text + ", but found " +
                       own.node.text + " at its address",
                   Verdict::elsewhere};
  }
  if (greeting.node == own.node) {
    return Refusal{"two servers have the ID " + own.node.text + "; give each its own -id"};
  }
  return std::nullopt;
}

std::optional<Refusal> refusal_beside(const Greeting& linked,
                                      const Greeting& newcomer,
                                      std::optional<Incarnation> remembered) {
  const bool is_earlier = newcomer.incarnation < linked.incarnation;
  const Greeting& earlier = is_earlier ? newcomer : linked;
  const Greeting& later = is_earlier ? linked : newcomer;
  const bool have_parted =
      !earlier.starts.empty() && !later.starts.empty() && !knows(later.starts, earlier.incarnation);
  if (have_parted) {
    if (remembered && knows(newcomer.starts, *remembered) && !knows(linked.starts, *remembered)) {
      return std::nullopt;
    }
    return Refusal{newcomer.node.text +
                   " is already running with another copy of this data directory and remains the "
                   "member; stop the process with the older copy"};
  }
  if (is_earlier) {
    return Refusal{newcomer.node.text +
                       " has since been restarted with this data directory or a copy of it; this "
                       "process is superseded",
                   Verdict::superseded};
  }
  return std::nullopt;
}

}  // namespace graftd
