#include "viz/raft/lessons/goal.hpp"

#include "core/text/ascii.hpp"
#include "core/text/number.hpp"
#include "viz/json_value.hpp"
#include "viz/raft/check/property.hpp"
#include "viz/raft/lessons/line_error.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>

namespace graftd::lessons {

namespace {

namespace json = boost::json;

// What a predicate is about.
struct Subject {
  const json::object& server;
  const json::array& servers;
  const json::array& calls;
  std::string_view argument;
};

std::uint64_t last_index_of(const json::object& server) {
  return viz::get_uint(server, "base").value_or(0) + server.at("entries").as_array().size();
}

// Returns the index of the first entry whose label is the argument, or 0.
std::uint64_t find_entry(const Subject& subject) {
  std::uint64_t index = viz::get_uint(subject.server, "base").value_or(0);
  for (const json::value& entry : subject.server.at("entries").as_array()) {
    ++index;
    if (viz::get_string(entry.as_object(), "content") == subject.argument) {
      return index;
    }
  }
  return 0;
}

bool leads(const Subject& subject) { return viz::get_string(subject.server, "role") == "leader"; }

bool is_down(const Subject& subject) { return viz::get_string(subject.server, "role") == "down"; }

bool leads_term(const Subject& subject) {
  return leads(subject) &&
         std::to_string(viz::get_uint(subject.server, "term").value_or(0)) == subject.argument;
}

bool has_entry(const Subject& subject) { return find_entry(subject) > 0; }

bool lacks_entry(const Subject& subject) { return !has_entry(subject); }

// Returns true if the server's snapshot, which does not show its entries, may have the argument.
bool may_hide_entry(const Subject& subject) {
  return lacks_entry(subject) && viz::get_uint(subject.server, "base") != 0;
}

bool has_committed(const Subject& subject) {
  return has_entry(subject) &&
         find_entry(subject) <= viz::get_uint(subject.server, "commit").value_or(0);
}

bool has_shortest_log(const Subject& subject) {
  const auto is_no_longer = [&](const json::value& other) {
    return last_index_of(other.as_object()) <= last_index_of(subject.server);
  };
  return std::ranges::count_if(subject.servers, is_no_longer) == 1;
}

bool has_answered_stale_read(const Subject& subject) {
  return std::ranges::any_of(subject.calls, [&](const json::value& call) {
    return call.at("is_stale").as_bool() && call.at("node") == subject.server.at("name");
  });
}

struct Predicate {
  std::string_view singular;
  std::string_view plural;
  std::string_view argument;  // The placeholder of the word that follows, if there is one.
  bool (*holds)(const Subject&);
};

constexpr auto predicates = std::to_array<Predicate>({
    {"leads", "lead", "", leads},
    {"leads term", "lead term", "N", leads_term},
    {"is down", "are down", "", is_down},
    {"has", "have", "KEY=VALUE", has_entry},
    {"lacks", "lack", "KEY=VALUE", lacks_entry},
    {"has committed", "have committed", "KEY=VALUE", has_committed},
    {"has the shortest log", "have the shortest log", "", has_shortest_log},
    {"has answered a stale read", "have answered a stale read", "", has_answered_stale_read},
});

bool is_number(std::string_view word) {
  return !word.empty() && word.find_first_not_of("0123456789") == std::string_view::npos;
}

bool fits(std::string_view placeholder, std::string_view word) {
  if (placeholder == "N") {
    return is_number(word);
  }
  return !placeholder.empty() && word.contains('=');
}

// Removes the text up to the first `separator`, or else all of it, and returns it.
std::string_view take_until(std::string_view& text, std::string_view separator) {
  const std::size_t end = text.find(separator);
  const std::string_view taken = text.substr(0, end);
  text.remove_prefix(end == std::string_view::npos ? text.size() : end + separator.size());
  return taken;
}

// Returns the title of the invariant that `name` spells in any case.
std::string find_invariant(std::string_view name, std::size_t line) {
  std::vector<std::string> titles;
  for (const viz::check::Property& property : viz::check::all_properties()) {
    if (to_lower(property.title) == to_lower(std::string(name))) {
      return property.title;
    }
    titles.push_back(property.title);
  }
  throw LineError(
      line,
      fmt::format("there is no invariant \"{}\"; write one of: {}", name, fmt::join(titles, ", ")));
}

}  // namespace

Condition::Condition(const scenarios::Line& line) : line_(line) {
  std::string_view text = line_.text;
  if (constexpr std::string_view verb = " is broken"; text.ends_with(verb)) {
    text.remove_suffix(verb.size());
    invariant_ = find_invariant(text, line.number);
    return;
  }
  const std::string_view first = take_until(text, " ");
  if (text.starts_with("server ") || text.starts_with("servers ")) {
    take_until(text, " ");
    if (first == "no" || first == "No") {
      count_ = 0;
    } else if (is_number(first) && first.size() == 1) {
      count_ = *graftd::parse_number<std::uint64_t>(first);
    } else if (first != "a" && first != "A") {
      throw LineError(line.number,
                      "a goal begins with the name of a server, or with words such as \"a "
                      "server\", \"no server\" or \"2 servers\"");
    }
  } else {
    name_ = first;
  }
  do {
    tests_.push_back(parse_test(take_until(text, " and ")));
  } while (!text.empty());
}

Condition::Test Condition::parse_test(std::string_view text) const {
  const std::size_t space = text.rfind(' ');
  const std::string_view last_word = text.substr(space + 1);
  std::vector<std::string> usages;
  for (std::size_t i = 0; i < predicates.size(); ++i) {
    const auto& [singular, plural, placeholder, holds] = predicates[i];
    const std::string_view verb = placeholder.empty() ? text : text.substr(0, space);
    if ((verb == singular || verb == plural) &&
        (placeholder.empty() || fits(placeholder, last_word))) {
      return {i, std::string(last_word)};
    }
    usages.emplace_back(scenarios::trim(fmt::format("{} {}", singular, placeholder)));
  }
  throw LineError(
      line_.number,
      fmt::format("a goal cannot test \"{}\"; write one of: {}", text, fmt::join(usages, ", ")));
}

bool Condition::holds(const json::array& servers, const json::array& calls) const {
  std::uint64_t candidates = 0;
  std::uint64_t passed = 0;
  for (const json::value& server : servers) {
    if (!name_.empty() && viz::get_string(server.as_object(), "name") != name_) {
      continue;
    }
    ++candidates;
    const auto passes = [&](const Test& test) {
      const Predicate& predicate = predicates[test.predicate];
      const Subject subject{server.as_object(), servers, calls, test.argument};
      if (predicate.argument == "KEY=VALUE" && may_hide_entry(subject)) {
        return count_ == 0;  // What is unknown must not help to reach the goal.
      }
      return predicate.holds(subject);
    };
    if (std::ranges::all_of(tests_, passes)) {
      ++passed;
    }
  }
  if (candidates == 0) {
    throw LineError(line_.number,
                    fmt::format("the first step creates no server{}; correct the goal or the setup",
                                name_.empty() ? "" : " " + name_));
  }
  return count_ == 0 ? passed == 0 : passed >= count_;
}

}  // namespace graftd::lessons
