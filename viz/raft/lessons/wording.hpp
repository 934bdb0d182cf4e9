#pragma once

#include "core/event/event.hpp"
#include "core/kv/request.hpp"
#include "core/raft/message.hpp"
#include "viz/raft/lessons/sentence.hpp"
#include "viz/raft/scenarios/omissions.hpp"

#include <optional>
#include <string>
#include <utility>
#include <vector>

// The English of the lessons, in the terms of the Raft paper. These functions only restate what a
// message or an event contains; they never work out what a server would do.

namespace graftd::lessons {

// A message as a student reads it.
struct MessageWording {
  std::string title;    // "AppendEntries reply".
  std::string label;    // For an arrow: "Append 3", "yes".
  std::string summary;  // A sentence.
  // The fields, named as in figures 2 and 13 of the paper.
  std::vector<std::pair<std::string, std::string>> fields;
  std::optional<bool> is_positive{};  // Set for a reply that grants or refuses something.
};

MessageWording word_message(const raft::Message& message);

// Returns what an entry holds, such as "x=1" or "no-op".
std::string word_entry(const event::EntrySummary& entry);

// Returns "entry 3" or "entries 3–5".
std::string word_entries(Index first, Index last);

// Returns what a new configuration does, such as "add S4", or an empty string if it changes no
// member's role.
std::string word_change(const Configuration& before, const Configuration& after);

// What the sentence about an event depends on, beside the event.
struct EventContext {
  std::string label;  // Unless it is empty, this names the entry that the event has appended.
  std::optional<scenarios::Rule> missing_rule;
};

// Returns a sentence about an event, with the reason if the event has one. Returns nullopt for an
// event that a student need not know of.
std::optional<Sentence> word_event(const event::Event& event, const EventContext& context);

// Returns a short label for the event's mark in the message diagram, or an empty string if it has
// no mark.
std::string label_event(const event::Event& event);

// Returns a client's request, such as "write x=1".
std::string word_request(const kv::Request& request);

// The response to a client's request.
struct ResponseWording {
  std::string result;    // "OK", a quoted value, "refused" or "unknown".
  std::string reason{};  // The server's explanation, if any.
};

ResponseWording word_response(const kv::Request& request, const kv::Response& response);

}  // namespace graftd::lessons
