#include "viz/foreign/graftd.hpp"

#include "viz/lines/words.hpp"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>
#include <vector>

namespace graftd::viz::foreign {

namespace {

using WhyTaken = story::RoleTaken::Why;

constexpr std::size_t nowhere = std::string_view::npos;

Key node(std::string_view name, Names& names) { return names.key(Names::Kind::id, name); }

// "node0, node1 and node2"
std::vector<Key> nodes_in(std::string_view list, Names& names) {
  constexpr std::string_view last = " and ";
  std::vector<Key> nodes;
  while (!list.empty()) {
    const std::size_t comma = list.find(", ");
    const std::size_t end = std::min({comma, list.find(last), list.size()});
    nodes.push_back(node(list.substr(0, end), names));
    list.remove_prefix(std::min(end + (end == comma ? 2 : last.size()), list.size()));
  }
  return nodes;
}

// "3.1 s", "36 ms", "2 min"
std::int64_t spoken_duration_us(std::string_view text) {
  const std::size_t blank = std::min(text.find(' '), text.size());
  const std::string_view unit = text.substr(std::min(blank + 1, text.size()));
  const std::int64_t seconds_us = read_duration(text.substr(0, blank)).value_or(0);
  return unit.starts_with("ms")    ? seconds_us / 1000
         : unit.starts_with("min") ? seconds_us * 60
         : unit.starts_with('h')   ? seconds_us * 3600
                                   : seconds_us;
}

// Nobody leads any more; `before` led in the term before this one, if it is told.
void add_loss(Key before, std::uint64_t term, std::string_view for_how_long, Told& told) {
  Fact& fact = told.add(What::follows, 0, term > 0 ? term - 1 : 0);
  fact.a = before;
  fact.when.from_us = -spoken_duration_us(for_how_long);
  // Shorter times are not told (cmd/news/news.cpp).
  fact.choice = choice_of(for_how_long.empty() ? Following::late : Following::begins);
}

// "node1 leads in term 3: node0 led before"
void read_leader(std::string_view leader, Words words, Names& names, Told& told) {
  const std::uint64_t term = words.number().value_or(0);
  words.take(": ");
  const std::string_view how = words.rest();
  const std::string_view nobody_for = between(how, "no leader for ", " s");
  told.add(What::serves);
  for (const std::string_view end : {" was not heard any more", " led before", " handed over to"}) {
    if (const std::size_t at = how.find(end); at != nowhere) {
      add_loss(node(how.substr(0, at), names), term, nobody_for, told);
      if (end == " handed over to") {
        told.facts.back().choice = choice_of(Following::begins);
      }
    }
  }
  const Key key = node(leader, names);
  if (key == told.own) {
    if (how.find(" handed over to it") != nowhere) {
      told.add(What::told_to_stand, told.facts.empty() ? 0 : static_cast<Key>(told.facts.back().a));
    }
    told.add(What::role, 0, term).choice = choice_of(story::Role::candidate);
    for (const Key voter : nodes_in(between(how, ", and ", " voted for it"), names)) {
      told.add(What::got_vote, voter, term);
    }
    told.add(What::role, 0, term).choice = choice_of(story::Role::leader);
  }
  told.add(What::follows, key, term);
}

// "it heard no majority of the voters for an election timeout; ..."
void read_loss_of_leadership(std::string_view why, Names& names, Told& told) {
  constexpr std::string_view successor = "it handed over to ";
  constexpr std::array<std::pair<std::string_view, WhyTaken>, 4> reasons = {{
      {"it heard no majority", WhyTaken::no_majority},
      {"its disk took longer", WhyTaken::disk},
      {"it was removed", WhyTaken::removed},
      {"another server has begun", WhyTaken::higher_term},
  }};
  if (why.starts_with(successor)) {
    told.add(What::transfer, node(why.substr(successor.size()), names)).choice =
        choice_of(story::Transfer::Phase::done);
  }
  for (const auto& [words, reason] : reasons) {
    if (why.starts_with(words)) {
      told.add(What::no_majority).choice = choice_of(reason);
    }
  }
  told.add(What::role).choice = choice_of(story::Role::follower);
  const bool is_order = why.starts_with(successor) || why.starts_with("it was removed");
  told.add(What::follows).choice = choice_of(is_order ? Following::begins : Following::late);
}

// It is told when it has lasted for a second, which is looked at once a second.
void read_lost(std::string_view name, std::string_view why, Names& names, Told& told) {
  using Loss = story::Connection::Loss;
  const bool is_silent = why.find("timed out") != nowhere || why.find("unreachable") != nowhere ||
                         why.find("No route") != nowhere || why.find("silent") != nowhere;
  Fact& fact = told.add(What::connection, node(name, names));
  fact.choice = choice_of(why.find("Connection refused") != nowhere ? Loss::refused
                          : is_silent                               ? Loss::silence
                                                                    : Loss::other);
  fact.awake = true;
  fact.when = {-2 * us_per_s, -us_per_s};
}

// "node3 was removed; the voters are node0, node1 and node2"
void read_member(std::string_view name, What what, Words words, Names& names, Told& told) {
  const std::string_view rest = words.rest();
  told.add(what, node(name, names)).a = rest.find(" as a learner;") != nowhere ? 1 : 0;
  for (const std::string_view begin : {"; the voters are ", "; the only voter is "}) {
    if (const std::size_t at = rest.find(begin); at != nowhere) {
      const std::string_view list = rest.substr(at + begin.size());
      Fact& fact = told.add(What::voters);
      fact.text = text_of_keys(nodes_in(list.substr(0, list.find(" (")), names));
      fact.b = 1;
    }
  }
}

bool read_of_another(std::string_view sentence, Names& names, Told& told) {
  constexpr std::array<std::pair<std::string_view, What>, 3> changes = {{
      {" was added at ", What::added},
      {" was promoted", What::promoted},
      {" was removed", What::removed},
  }};
  Words words(sentence);
  const std::string_view name = words.until(" ");
  Words rest(sentence.substr(std::min(name.size(), sentence.size())));
  if (rest.take(" leads in term ")) {
    read_leader(name, rest, names, told);
  } else if (rest.take(" leads no more: ")) {
    read_loss_of_leadership(rest.rest(), names, told);
  } else if (rest.take(" is lost: ")) {
    read_lost(name, rest.rest(), names, told);
  } else if (rest.take(" is back after ") || rest.take(" is reached after ")) {
    told.add(What::connected, node(name, names));
  } else {
    for (const auto& [begin, what] : changes) {
      if (rest.take(begin)) {
        read_member(name, what, rest, names, told);
        return true;
      }
    }
    return false;
  }
  return true;
}

// A start has two lines when there is no data yet.
void read_first_start(bool founds, Told& told) {
  told.begins = true;
  Fact& fact = told.add(What::began);
  fact.a = 2;
  fact.choice = choice_of(Past::none);
  if (founds) {
    told.add(What::voters).text = text_of_keys({told.own});
  }
}

}  // namespace

void read_graftd(const Line& line, Names& names, Told& told) {
  told.own = node(line.speaker, names);
  Words words(line.message);
  if (words.take("started graftd ")) {
    told.begins = true;
    told.version = words.until(" ");
    Fact& fact = told.add(What::began);
    fact.a = 1;
    fact.choice = choice_of(Past::some);
  } else if (words.take("founds the cluster ") ||
             words.take("looking for a node of the cluster ")) {
    read_first_start(line.message.starts_with("founds"), told);
  } else if (words.take("no leader for ")) {
    add_loss(0, 0, words.until(", "), told);
  } else if (line.message == "asked to end") {
    told.add(What::ended).choice = choice_of(story::Ended::Why::asked);
  } else if (words.take("ended with ")) {
    Fact& fact = told.add(What::ended);
    fact.choice = choice_of(story::Ended::Why::failed);
    fact.text = line.message;
  } else {
    read_of_another(line.message, names, told);
  }
}

}  // namespace graftd::viz::foreign
