#include "viz/timeline/timeline_builder.hpp"

#include "viz/timeline/activity.hpp"
#include "viz/timeline/detector.hpp"
#include "viz/timeline/elections.hpp"
#include "viz/timeline/format.hpp"
#include "viz/timeline/render.hpp"
#include "viz/timeline/writes.hpp"

#include <algorithm>
#include <deque>
#include <map>
#include <set>
#include <utility>

namespace graftd::viz::story {

namespace {

// A sign that comes later than others by so much is still taken where it belongs.
constexpr std::int64_t late_us_max = 10'000'000;
constexpr std::size_t late_max = 2000;
// Nothing changes an incident that has been over for so long.
constexpr std::int64_t settled_us = 12'000'000;
constexpr std::int64_t quiet_us_min = 2'000'000;
// Nodes of graftd speak once a second. Their clocks may be off by some.
constexpr std::int64_t nobody_us = 10'000'000;

// Without holes: between two leaders nobody led.
std::vector<Reign> line_of(const std::deque<Reign>& reigns, std::int64_t now_us) {
  std::vector<Reign> line;
  const auto add_nobody = [&](std::int64_t until_us) {
    if (!line.empty() && line.back().to_us < until_us) {
      line.push_back({.from_us = line.back().to_us, .to_us = until_us, .leader = {}});
    }
  };
  for (const Reign& reign : reigns) {
    add_nobody(reign.from_us);
    line.push_back(reign);
    if (reign.to_us == 0) {
      line.back().to_us = std::max(now_us, reign.from_us);
    }
  }
  add_nobody(now_us);
  return line;
}

void put_in_order(std::deque<Sign>& signs, Sign sign) {
  const auto place = std::upper_bound(
      signs.begin(), signs.end(), sign.when.from_us, [](std::int64_t at_us, const Sign& it) {
        return at_us < it.when.from_us;
      });
  signs.insert(place, std::move(sign));
}

Sign silence_of(const std::string& member, std::int64_t at_us, bool speaks) {
  Sign sign;
  sign.when = {at_us, at_us};
  sign.body = Connection{.peer = member, .up = speaks, .loss = Connection::Loss::silence};
  return sign;
}

}  // namespace

struct Teller::State {
  explicit State(Limits wanted)
      : limits(wanted),
        voices(wanted.members),
        chronicle(wanted.members),
        unelected(wanted.members) {}

  void take(const Sign& sign);
  void insert(Sign sign);
  void settle(bool all);
  void listen(const Sign& sign, std::int64_t before_us);
  std::int64_t silent_since(const std::string& member,
                            std::int64_t said_us,
                            std::int64_t until_us) const;
  bool is_news(const Sign& sign);
  void make_room();
  std::deque<Sign> with_silences(std::int64_t now_us) const;
  Story tell(bool live, std::int64_t now_us) const;
  Text quiet_text(std::int64_t from_us, std::int64_t to_us) const;
  void tell_quiet(Story& story, std::int64_t now_us) const;
  std::optional<Incident> finish(const Episode& episode) const;

  Limits limits;
  Voices voices;
  Writes writes;
  Chronicle chronicle;  // of what cannot come late any more
  Unelected unelected;
  std::deque<Sign> latest;                     // what may still be put in order
  std::deque<Incident> over;                   // the oldest first
  std::set<std::string> servers;               // that have told what they do
  std::map<std::string, std::int64_t> silent;  // since when that is notable
  std::map<std::string, std::pair<std::string, std::uint64_t>> followed;
  std::map<std::string, std::int64_t> doubted;  // others have said that it is gone
  std::int64_t newest_us = 0;
  std::uint64_t version = 0;
  std::uint64_t left_out = 0;
};

// ---- taking ----

void Teller::State::take(const Sign& sign) {
  const std::int64_t before_us = std::exchange(newest_us, std::max(newest_us, sign.when.from_us));
  if (!sign.member.empty()) {
    voices.hear(sign);
  }
  listen(sign, before_us);
  unelected.take(sign);
  if (const auto* write = std::get_if<WriteSeen>(&sign.body)) {
    writes.take(sign, *write);
  } else if (is_news(sign)) {
    insert(sign);
  }
  settle(false);
}

// Who says only that it is alive says nothing new, unless others doubt it; and nodes of graftd say
// again and again whom they follow.
bool Teller::State::is_news(const Sign& sign) {
  if (const auto* link = std::get_if<Connection>(&sign.body); link != nullptr && !link->up) {
    if (doubted.size() < 4 * limits.members) {
      doubted[link->peer] = sign.when.to_us;
    }
    return true;
  }
  constexpr std::int64_t under_way_us = 50'000;
  const auto doubt = doubted.find(sign.member);
  const bool is_doubted =
      doubt != doubted.end() && sign.when.from_us > doubt->second + under_way_us;
  if (is_doubted) {
    doubted.erase(doubt);
  }
  const bool hears = std::holds_alternative<HeardLeader>(sign.body);
  if (std::holds_alternative<Spoke>(sign.body) || (hears && followed.contains(sign.member))) {
    return is_doubted;
  }
  const auto* follows = std::get_if<Follows>(&sign.body);
  if (!hears && (follows == nullptr || follows->leader.empty())) {
    followed.erase(sign.member);
    return true;
  }
  const std::pair now(hears ? std::string() : follows->leader, sign.term);
  const auto known = followed.find(sign.member);
  if (known != followed.end() && known->second == now) {
    return is_doubted;
  }
  if (followed.size() < 4 * limits.members) {
    followed.insert_or_assign(sign.member, now);
  }
  return true;
}

void Teller::State::insert(Sign sign) {
  ++version;
  put_in_order(latest, std::move(sign));
}

// Who is silent while others speak is away once they have waited for it. When all fell silent, they
// are away since the last word that anybody said.
std::int64_t Teller::State::silent_since(const std::string& member,
                                         std::int64_t said_us,
                                         std::int64_t until_us) const {
  const std::int64_t last_us = voices.last_us(member).value_or(said_us);
  const std::int64_t notable_us = last_us + Voices::usual_us;
  return until_us - said_us > Voices::usual_us ? std::clamp(said_us, last_us, notable_us)
                                               : notable_us;
}

// Who is silent for longer than others wait is away; by the words of the others, not by a clock.
void Teller::State::listen(const Sign& sign, std::int64_t before_us) {
  if (const auto was = silent.extract(sign.member); !was.empty()) {
    insert(silence_of(sign.member, std::max(sign.when.from_us, was.mapped()), true));
  }
  const bool is_server = std::holds_alternative<Started>(sign.body) ||
                         std::holds_alternative<RoleTaken>(sign.body) ||
                         std::holds_alternative<Follows>(sign.body);
  if (is_server && servers.size() < 4 * limits.members) {
    servers.insert(sign.member);
  }
  for (const std::string& name : servers) {
    if (!silent.contains(name) && voices.is_silent(name)) {
      const std::int64_t since_us = silent_since(name, before_us, newest_us);
      silent.emplace(name, since_us);
      insert(silence_of(name, since_us, false));
    }
  }
}

void Teller::State::settle(bool all) {
  while (!latest.empty() && (all || latest.size() > late_max ||
                             latest.front().when.from_us < newest_us - late_us_max)) {
    make_room();
    chronicle.take(std::move(latest.front()));
    latest.pop_front();
  }
  for (const Episode& episode : chronicle.take_over(newest_us - late_us_max - settled_us)) {
    if (std::optional<Incident> incident = finish(episode)) {
      over.push_back(std::move(*incident));
    }
  }
  while (over.size() > limits.incidents) {
    over.pop_front();
    ++left_out;
  }
}

std::optional<Incident> Teller::State::finish(const Episode& episode) const {
  return story::tell(episode,
                     {.cluster = chronicle.cluster(),
                      .voices = voices,
                      .writes = writes,
                      .live = false,
                      .now_us = newest_us,
                      .rows_max = limits.rows});
}

// Who was removed long ago makes room for others.
void Teller::State::make_room() {
  const std::vector<Member>& members = chronicle.cluster().members();
  if (members.size() < limits.members) {
    return;
  }
  const auto gone = std::find_if(
      members.begin(), members.end(), [](const Member& member) { return !member.belongs; });
  if (gone == members.end()) {
    return;
  }
  const auto place = static_cast<std::size_t>(gone - members.begin());
  const auto forget = [place](States& states) {
    if (place < states.size()) {
      states.erase(states.begin() + static_cast<std::ptrdiff_t>(place));
    }
  };
  for (Incident& incident : over) {
    forget(incident.before);
    for (Row& row : incident.rows) {
      forget(row.states);
    }
  }
  chronicle.forget_member(place);
}

// ---- telling ----

// Where nobody else speaks either, the clock has to tell who should have spoken, and since when.
std::deque<Sign> Teller::State::with_silences(std::int64_t now_us) const {
  std::deque<Sign> signs = latest;
  for (const std::string& name : servers) {
    const std::int64_t notable_us = voices.last_us(name).value_or(now_us) + Voices::usual_us;
    if (!silent.contains(name) && voices.ticks(name) && notable_us < now_us) {
      put_in_order(signs, silence_of(name, silent_since(name, newest_us, now_us), false));
    }
  }
  return signs;
}

Story Teller::State::tell(bool live, std::int64_t now_us) const {
  Chronicle known = chronicle;
  for (const Sign& sign : live ? with_silences(now_us) : latest) {
    const auto* link = std::get_if<Connection>(&sign.body);
    const bool at_the_end =
        !live && sign.member.empty() && link != nullptr && !link->up && silent.contains(link->peer);
    if (!at_the_end) {
      known.take(sign);
    }
  }
  if (live) {
    known.pass(now_us);
  } else {
    known.pass_due(now_us);
  }
  Story story;
  const Telling how{.cluster = known.cluster(),
                    .voices = voices,
                    .writes = writes,
                    .live = live,
                    .now_us = now_us,
                    .rows_max = limits.rows};
  story.incidents.assign(over.begin(), over.end());
  for (const Episode& episode : known.episodes()) {
    if (std::optional<Incident> incident = story::tell(episode, how)) {
      story.incidents.push_back(std::move(*incident));
    }
  }
  if (std::optional<Incident> lost = live ? std::nullopt : unelected.tell(known.cluster())) {
    story.incidents.push_back(std::move(*lost));
  }
  std::stable_sort(story.incidents.begin(), story.incidents.end(), [](auto& a, auto& b) {
    return a.from.from_us > b.from.from_us;
  });
  story.left_out = left_out;
  if (story.incidents.size() > limits.incidents) {
    story.left_out += story.incidents.size() - limits.incidents;
    story.incidents.resize(limits.incidents);
  }
  for (const Member& member : known.cluster().members()) {
    story.members.push_back(member.name);
  }
  for (Incident& incident : story.incidents) {
    const MemberState absent{.is = MemberState::Is::absent};
    incident.before.resize(story.members.size(), absent);
    for (Row& row : incident.rows) {
      row.states.resize(story.members.size(), absent);
    }
  }
  story.reign = line_of(known.reigns(), now_us);
  story.now = headline(known.cluster(), story.incidents, live, now_us);
  if (live && now_us - newest_us > nobody_us && voices.is_any_steady()) {
    story.now.level = Level::warn;
    story.now.head = {phrase("No events received for {}.",
                             {{.text = duration_text(now_us - newest_us), .proof = {}}})};
    story.now.facts = {};
  }
  tell_quiet(story, now_us);
  return story;
}

Text Teller::State::quiet_text(std::int64_t from_us, std::int64_t to_us) const {
  Text text =
      phrase("No incidents for {}.", {{.text = duration_text(to_us - from_us), .proof = {}}});
  if (const std::optional<Writes::Figures> figures = writes.between(from_us, to_us)) {
    const std::string count = figures->count == 1
                                  ? "One write, latency"
                                  : std::to_string(figures->count) + " writes, p50 latency";
    add_sentence(text,
                 phrase("{} {}.",
                        {{.text = count, .proof = {}},
                         {.text = duration_text(figures->half_within_us), .proof = {}}}));
  }
  return text;
}

// What lies between the incidents, and after the last one.
void Teller::State::tell_quiet(Story& story, std::int64_t now_us) const {
  if (story.incidents.empty()) {
    return;
  }
  std::int64_t busy_until_us = story.incidents.back().from.from_us;
  const auto note = [&](std::int64_t until_us) {
    if (until_us - busy_until_us >= quiet_us_min) {
      story.quiet.push_back({.from_us = busy_until_us,
                             .to_us = until_us,
                             .text = quiet_text(busy_until_us, until_us)});
    }
  };
  for (auto incident = story.incidents.rbegin(); incident != story.incidents.rend(); ++incident) {
    note(incident->from.from_us);
    busy_until_us = std::max(busy_until_us, incident->to ? incident->to->to_us : now_us);
  }
  note(now_us);
  std::reverse(story.quiet.begin(), story.quiet.end());
}

// ---- what others see ----

Teller::Teller(Limits limits) : state_(std::make_unique<State>(limits)) {}

Teller::~Teller() = default;
Teller::Teller(Teller&&) noexcept = default;
Teller& Teller::operator=(Teller&&) noexcept = default;

void Teller::take(const Sign& sign) { state_->take(sign); }

Story Teller::live(std::int64_t now_us) const {
  return state_->tell(true, std::max(now_us, state_->newest_us));
}

Story Teller::ended() const { return state_->tell(false, state_->newest_us); }

std::uint64_t Teller::version() const { return state_->version; }

}  // namespace graftd::viz::story
