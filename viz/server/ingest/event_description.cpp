#include "viz/server/ingest/event_description.hpp"

#include "core/text/json_writer.hpp"
#include "core/text/list_text.hpp"
#include "core/time/duration.hpp"
#include "viz/event.hpp"
#include "viz/json_value.hpp"
#include "viz/server/ingest/fault_description.hpp"

#include <boost/json/array.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>

namespace graftd::viz::ingest {
namespace {

namespace json = boost::json;

constexpr std::size_t field_bytes_max = 64;
constexpr std::size_t description_bytes_max = 400;

using Details = json::object;

// Returns a field's value as text, truncated if it is long, or "?" if the field is missing or
// empty.
std::string format_field(const Details& details, std::string_view field) {
  const std::string text = scalar_to_string(find_field(details, field));
  if (text.empty()) {
    return "?";
  }
  const std::string_view shown = truncate_utf8(text, field_bytes_max);
  return std::string(shown) + (shown.size() < text.size() ? "..." : "");
}

bool has_field(const Details& details, std::string_view field) {
  return !scalar_to_string(find_field(details, field)).empty();
}

// Returns `prefix` followed by the field's value, or "" if the field is missing or empty.
std::string format_optional(std::string_view prefix,
                            const Details& details,
                            std::string_view field) {
  return has_field(details, field) ? std::string(prefix) + format_field(details, field)
                                   : std::string();
}

std::string format_names(const Details& details, std::string_view field) {
  std::vector<std::string> names = get_names(details, field);
  for (std::string& name : names) {
    name.resize(truncate_utf8(name, field_bytes_max).size());
  }
  const std::string text = fmt::to_string(fmt::join(names, ", "));
  return text.empty() ? "nobody" : text;
}

std::string format_term(const StoredEvent& event) { return fmt::format("term {}", event.term); }

std::size_t array_size(const Details& details, std::string_view field) {
  const json::value* value = find_field(details, field);
  return value != nullptr && value->is_array() ? value->get_array().size() : 0;
}

std::string format_count(std::uint64_t count,
                         std::string_view singular,
                         std::string_view plural_form) {
  return fmt::format("{} {}", count, count == 1 ? singular : plural_form);
}

// Returns `prefix` followed by a duration field (microseconds) with about three digits, as in "
// after 246 ms". Returns "" if the field is missing.
std::string format_elapsed(std::string_view prefix,
                           const Details& details,
                           std::string_view field) {
  const std::optional<std::uint64_t> us = get_uint(details, field);
  if (!us) {
    return {};
  }
  return std::string(prefix) + describe_duration(Duration(std::min<std::uint64_t>(*us, INT64_MAX)));
}

std::string describe_start(const Details& details, const StoredEvent& event) {
  const Details* restored = find_object(details, "restored");
  std::string text = "starts";
  text += format_optional(", version ", details, "version");
  if (restored != nullptr && get_uint(*restored, "last").value_or(0) > 0) {
    text += fmt::format(
        ", with a log up to {} and {}", format_field(*restored, "last"), format_term(event));
  }
  return text;
}

std::string describe_stop(const Details& details, const StoredEvent&) {
  return fmt::format("stops{}{}",
                     format_optional(": ", details, "reason"),
                     format_optional(", ", details, "error"));
}

std::string describe_stat(const Details& details, const StoredEvent&) {
  return fmt::format("reports: log {}, committed {}, applied {}",
                     format_field(details, "last"),
                     format_field(details, "commit"),
                     format_field(details, "applied"));
}

std::string describe_gap(const Details& details, const StoredEvent&) {
  const std::uint64_t from = get_uint(details, "from").value_or(0);
  const std::uint64_t to = get_uint(details, "to").value_or(from);
  const std::uint64_t count = to >= from ? to - from + 1 : 0;
  return fmt::format("{} lost ({} to {}){}",
                     format_count(count, "event", "events"),
                     from,
                     to,
                     format_optional(": ", details, "why"));
}

std::string describe_role_change(const Details& details, const StoredEvent& event) {
  const std::string to = format_field(details, "to");
  std::string text;
  if (to == "leader") {
    text = "leads " + format_term(event);
    if (array_size(details, "votes") > 0) {
      text += ", elected by " + format_names(details, "votes");
    }
    return text;
  }
  if (to == "candidate") {
    text = "requests votes in " + format_term(event);
  } else if (to == "pre-candidate") {
    text = "starts a pre-vote after " + format_term(event);
  } else {
    text = fmt::format("becomes {} in {}", to, format_term(event));
  }
  return text + format_optional(": ", details, "why");
}

std::string describe_vote(const Details& details, const StoredEvent&) {
  const bool pre_vote = get_bool(details, "pre");
  if (get_bool(details, "granted")) {
    return fmt::format("{}{} in term {}",
                       pre_vote ? "grants a pre-vote to " : "votes for ",
                       format_field(details, "for"),
                       format_field(details, "term"));
  }
  return fmt::format("{}{} in term {}{}",
                     pre_vote ? "denies a pre-vote to " : "denies its vote to ",
                     format_field(details, "for"),
                     format_field(details, "term"),
                     format_optional(": ", details, "why"));
}

std::string describe_message(const Details& details) {
  std::string kind = format_field(details, "kind");
  if (kind == "AppendEntries") {
    if (get_bool(details, "hb")) {
      return "heartbeat, committed " + format_field(details, "commit");
    }
    return fmt::format("{} after {}",
                       format_count(get_uint(details, "n").value_or(0), "entry", "entries"),
                       format_field(details, "prev_index"));
  }
  if (kind == "AppendEntriesReply") {
    return get_bool(details, "ok")
               ? "matches up to " + format_field(details, "match")
               : "rejects entries" + format_optional(", retry from ", details, "hint");
  }
  if (kind == "ReadIndexReply") {
    return "read index " + format_field(details, "commit");
  }
  if (kind == "RequestVote" || kind == "PreVote") {
    return fmt::format("{}, its log ends at {}", kind, format_field(details, "last"));
  }
  if (kind == "RequestVoteReply" || kind == "PreVoteReply") {
    return kind + (get_bool(details, "granted") ? ", granted" : ", denied");
  }
  return kind;
}

std::string describe_receive(const Details& details, const StoredEvent&) {
  std::string text =
      fmt::format("receives from {}: {}", format_field(details, "from"), describe_message(details));
  if (has_field(details, "verdict") && get_string(details, "verdict") != "ok") {
    text += fmt::format(" ({})", format_field(details, "verdict"));
  }
  return text;
}

std::string describe_drop(const Details& details, const StoredEvent& event) {
  const std::string peer = get_string(details, "to") == event.node || !has_field(details, "to")
                               ? "from " + format_field(details, "from")
                               : "to " + format_field(details, "to");
  return fmt::format("drops a message {}{}", peer, format_optional(": ", details, "why"));
}

std::string format_range(const Details& details, std::string_view from, std::string_view to) {
  return format_field(details, from) == format_field(details, to)
             ? format_field(details, to)
             : fmt::format("{} to {}", format_field(details, from), format_field(details, to));
}

std::string describe_append(const Details& details, const StoredEvent&) {
  const std::uint64_t count =
      get_uint(details, "entries_n").value_or(array_size(details, "entries"));
  return fmt::format("appends {} from {}",
                     format_count(count, "entry", "entries"),
                     format_field(details, "first"));
}

// The field "from" is the previous commit index, so the new range starts one later.
std::string describe_commit(const Details& details, const StoredEvent&) {
  const std::uint64_t from = get_uint(details, "from").value_or(0) + 1;
  const std::uint64_t to = get_uint(details, "to").value_or(from);
  std::string text =
      from < to ? fmt::format("commits {} to {}", from, to) : fmt::format("commits {}", to);
  if (get_string(details, "by") == "quorum") {
    text += ": stored on a quorum";
  }
  return text;
}

std::string describe_config_change(const Details& details, const StoredEvent&) {
  return fmt::format(
      "has configuration {} {}: voters {}{}",
      format_field(details, "index"),
      format_field(details, "phase"),
      format_names(details, "voters"),
      array_size(details, "learners") > 0 ? ", learners " + format_names(details, "learners") : "");
}

// Lease IDs are hexadecimal wherever users read or type them.
std::string format_lease(const json::value* id) {
  return fmt::format("lease {:016x}", net::get_uint(id).value_or(0));
}

// Returns the first keys that a transaction has changed, such as "a, b and 3 more keys".
std::string format_changed_keys(const Details& details) {
  constexpr std::size_t named_max = 3;
  std::vector<std::string> names;
  if (const json::array* keys = find_array(details, "keys")) {
    for (const json::value& key : *keys) {
      if (key.is_object() && names.size() < named_max) {
        names.push_back(format_field(key.get_object(), "key"));
      }
    }
  }
  const std::uint64_t changed = get_uint(details, "changed").value_or(0);
  if (names.empty()) {
    return changed == 0 ? "no key" : format_count(changed, "key", "keys");
  }
  if (changed > names.size()) {
    names.push_back(format_count(changed - names.size(), "more key", "more keys"));
  }
  return list_text(names);
}

std::string describe_txn_apply(const Details& details, const StoredEvent&) {
  if (array_size(details, "revoked_leases") > 0) {
    std::string_view ending = "ended";  // The events of 0.3.0 do not say how.
    if (has_field(details, "expired")) {
      ending = get_bool(details, "expired") ? "expired" : "was revoked";
    }
    return fmt::format("sees that {} {}, and deleted {} at revision {}",
                       format_lease(&find_array(details, "revoked_leases")->front()),
                       ending,
                       format_changed_keys(details),
                       format_field(details, "rev"));
  }
  if (const json::array* granted = find_array(details, "granted");
      granted != nullptr && !granted->empty() && granted->front().is_object() &&
      get_uint(details, "changed") == 0U) {
    const Details& lease = granted->front().get_object();
    return fmt::format("grants {}{}",
                       format_lease(find_field(lease, "lease")),
                       format_elapsed(" with a TTL of ", lease, "ttl_us"));
  }
  return fmt::format("applies transaction {}: comparisons {}, {} changed at revision {}",
                     format_field(details, "index"),
                     get_bool(details, "succeeded") ? "succeeded" : "failed",
                     format_changed_keys(details),
                     format_field(details, "rev"));
}

// Returns the key, range or lease of a request, with a space before it.
std::string format_subject(const Details& details) {
  const std::string_view end = get_string(details, "range_end");
  if (end == std::string_view("\0", 1)) {
    return get_string(details, "key") <= end ? " all keys"
                                             : " the keys from " + format_field(details, "key");
  }
  if (!end.empty()) {
    return fmt::format(" the keys from {} to {}",
                       format_field(details, "key"),
                       format_field(details, "range_end"));
  }
  if (has_field(details, "lease")) {
    return " " + format_lease(find_field(details, "lease"));
  }
  return format_optional(" ", details, "key") + format_optional(" = ", details, "val");
}

std::string describe_client_request(const Details& details, const StoredEvent&) {
  const bool reads_one_key = get_string(details, "kind") == "list" && has_field(details, "key") &&
                             !has_field(details, "range_end");
  return fmt::format("receives request: {}{}{}{}{}",
                     reads_one_key ? "get" : format_field(details, "kind"),
                     format_subject(details),
                     format_optional(" at revision ", details, "rev"),
                     get_string(details, "consistency") == "local" ? " (serializable)" : "",
                     format_optional(", from ", details, "client"));
}

std::string describe_client_response(const Details& details, const StoredEvent&) {
  const std::string_view error = get_string(details, "error");
  return fmt::format("responds {}{}{}{}{}",
                     format_field(details, "status"),
                     format_elapsed(" in ", details, "us"),
                     format_optional(", at revision ", details, "rev"),
                     error.empty() ? "" : ": ",
                     error);
}

std::string describe_generic(const Details&, const StoredEvent& event) {
  return "emits " + event.type;
}

struct Describer {
  std::string_view type;
  std::string (*describe)(const Details&, const StoredEvent&);
};

constexpr std::array describers = {
    Describer{"node.start", describe_start},
    Describer{"node.stop", describe_stop},
    Describer{"node.stat", describe_stat},
    Describer{"trace.gap", describe_gap},
    Describer{"role.change", describe_role_change},
    Describer{"vote", describe_vote},
    Describer{"msg.recv", describe_receive},
    Describer{"msg.drop", describe_drop},
    Describer{"log.append", describe_append},
    Describer{"config.change", describe_config_change},
    Describer{"client.req", describe_client_request},
    Describer{"client.resp", describe_client_response},
    Describer{"op.invoke",
              [](const Details& details, const StoredEvent&) {
                return fmt::format("calls {}{}{}",
                                   format_field(details, "kind"),
                                   format_optional(" ", details, "key"),
                                   format_optional(" = ", details, "val"));
              }},
    Describer{"op.return",
              [](const Details& details, const StoredEvent&) {
                return fmt::format("receives {}{}",
                                   format_field(details, "status"),
                                   format_optional(" = ", details, "val"));
              }},
    Describer{"timer.fire",
              [](const Details& details, const StoredEvent&) {
                return fmt::format("{} timer fires{}",
                                   format_field(details, "timer"),
                                   format_elapsed(" after ", details, "waited_us"));
              }},
    Describer{"term.change",
              [](const Details& details, const StoredEvent&) {
                return fmt::format("goes from term {} to {}{}",
                                   format_field(details, "from"),
                                   format_field(details, "to"),
                                   format_optional(": ", details, "why"));
              }},
    Describer{"leader.seen",
              [](const Details& details, const StoredEvent& event) {
                return has_field(details, "leader") ? fmt::format("follows {} in {}",
                                                                  format_field(details, "leader"),
                                                                  format_term(event))
                                                    : "knows no leader in " + format_term(event);
              }},
    Describer{"hs.persist",
              [](const Details& details, const StoredEvent&) {
                return fmt::format("persists term {}{}",
                                   format_field(details, "term"),
                                   format_optional(" and its vote for ", details, "voted_for"));
              }},
    Describer{"quorum.check",
              [](const Details& details, const StoredEvent&) {
                return (get_bool(details, "ok") ? "still has a quorum: "
                                                : "has lost its quorum: ") +
                       format_names(details, "acks");
              }},
    Describer{"transfer",
              [](const Details& details, const StoredEvent&) {
                return fmt::format("transfers leadership to {}: {}",
                                   format_field(details, "to"),
                                   format_field(details, "phase"));
              }},
    Describer{"msg.send",
              [](const Details& details, const StoredEvent&) {
                return fmt::format(
                    "sends to {}: {}", format_field(details, "to"), describe_message(details));
              }},
    Describer{"peer.conn",
              [](const Details& details, const StoredEvent&) {
                return fmt::format("connection to {} is {}{}",
                                   format_field(details, "peer"),
                                   format_field(details, "state"),
                                   format_optional(": ", details, "error"));
              }},
    Describer{"log.truncate",
              [](const Details& details, const StoredEvent&) {
                return "truncates entries " + format_range(details, "from", "old_last");
              }},
    Describer{"log.persist",
              [](const Details& details, const StoredEvent&) {
                return "persists its log up to " + format_field(details, "last");
              }},
    Describer{"progress",
              [](const Details& details, const StoredEvent&) {
                return fmt::format("has replicated to {} up to {}",
                                   format_field(details, "peer"),
                                   format_field(details, "match"));
              }},
    Describer{"commit", describe_commit},
    Describer{"apply",
              [](const Details& details, const StoredEvent&) {
                return "applies " + format_range(details, "first", "last");
              }},
    Describer{"txn.apply", describe_txn_apply},
    Describer{"snap.begin",
              [](const Details& details, const StoredEvent&) {
                return "begins a snapshot up to " + format_field(details, "index");
              }},
    Describer{"snap.end",
              [](const Details& details, const StoredEvent&) {
                return fmt::format("completes a snapshot up to {}{}",
                                   format_field(details, "index"),
                                   format_elapsed(", after ", details, "us"));
              }},
    Describer{"snap.install",
              [](const Details& details, const StoredEvent&) {
                return fmt::format("installs a snapshot up to {}{}",
                                   format_field(details, "index"),
                                   format_optional(" from ", details, "from"));
              }},
    Describer{"log.compact",
              [](const Details& details, const StoredEvent&) {
                return fmt::format("compacts its log up to {}, covered by a snapshot",
                                   format_field(details, "to"));
              }},
    Describer{"read.index",
              [](const Details& details, const StoredEvent&) {
                return array_size(details, "acks") > 0
                           ? fmt::format("may read at {}: {} confirmed it",
                                         format_field(details, "index"),
                                         format_names(details, "acks"))
                           : "confirms its leadership for a read at " +
                                 format_field(details, "index");
              }},
    Describer{"fault.begin",
              [](const Details& details, const StoredEvent& event) {
                return "fault begins: " + describe_fault(details, event.node);
              }},
    Describer{"fault.end",
              [](const Details& details, const StoredEvent& event) {
                return "fault ends: " + describe_fault(details, event.node);
              }},
    Describer{"fault.hit",
              [](const Details& details, const StoredEvent&) {
                return fmt::format("injects a fault: {}", get_string(details, "text"));
              }},
    Describer{"log",
              [](const Details& details, const StoredEvent&) {
                return std::string(
                    truncate_utf8(get_string(details, "msg"), description_bytes_max));
              }},
};

}  // namespace

std::string describe_event(const json::object& details, const StoredEvent& event) {
  const auto describer =
      std::find_if(describers.begin(), describers.end(), [&](const Describer& candidate) {
        return candidate.type == event.type;
      });
  const std::string description =
      (describer == describers.end() ? describe_generic : describer->describe)(details, event);
  const std::string_view separator = event.type == "log" || event.type == "trace.gap" ? ": " : " ";
  return std::string(truncate_utf8(event.node, field_bytes_max)) + std::string(separator) +
         std::string(truncate_utf8(description, description_bytes_max));
}

}  // namespace graftd::viz::ingest
