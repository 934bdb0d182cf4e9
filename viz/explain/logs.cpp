#include "viz/explain/logs.hpp"

#include "viz/explain/correlator.hpp"
#include "viz/explain/etcd.hpp"
#include "viz/explain/events.hpp"
#include "viz/explain/graftd.hpp"
#include "viz/explain/hashicorp.hpp"
#include "viz/explain/hashicorp_inference.hpp"
#include "viz/json_value.hpp"
#include "viz/logformat/format_detection.hpp"
#include "viz/logformat/log_time.hpp"
#include "viz/timeline/timeline_builder.hpp"

#include <boost/json/monotonic_resource.hpp>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <iterator>
#include <numeric>
#include <utility>

namespace graftd::viz::foreign {

namespace {

// "logs/node0.log.1.gz" is of "node0".
std::string title_of(std::string_view name) {
  constexpr std::array<std::string_view, 7> endings = {
      ".gz", ".log", ".txt", ".json", ".jsonl", ".ndjson", ".out"};
  name.remove_prefix(name.rfind('/') + 1);
  bool cut = true;
  while (cut) {
    cut = false;
    for (const std::string_view ending : endings) {
      if (name.size() > ending.size() && name.ends_with(ending)) {
        name.remove_suffix(ending.size());
        cut = true;
      }
    }
    const std::size_t dot = name.rfind('.');  // "node0.log.1"
    if (dot != std::string_view::npos && dot > 0 &&
        name.find_first_not_of("0123456789", dot + 1) == std::string_view::npos) {
      name = name.substr(0, dot);
      cut = true;
    }
  }
  return std::string(name == "-" ? "log" : name);
}

bool is_of_etcd(Form form) {
  return form == Form::etcd_json || form == Form::etcd_text || form == Form::raft_text ||
         form == Form::bare;
}

}  // namespace

Logs::Logs(LogsOptions options)
    : options_(options),
      library_{
          .names = {}, .owners = {}, .clocks = {}, .store = FactStore(options.memory_bytes_max)},
      reader_(options.now_us) {}

void Logs::open(const std::string& name) {
  close();
  ++figures_.files;
  names_.push_back(name);
  file_ = File{.name = name,
               .number = static_cast<std::uint32_t>(names_.size() - 1),
               .lines = 0,
               .streams = {}};
  splitter_.emplace([this](std::string_view line) { take_line(line); });
}

void Logs::put(std::string_view bytes) { splitter_->put(bytes); }

void Logs::close() {
  if (!splitter_) {
    return;
  }
  splitter_->finish();
  if (splitter_->is_broken()) {
    figures_.broken.push_back(file_.name);
  }
  splitter_.reset();
  for (auto& [speaker, stream] : file_.streams) {
    stream.flush();
  }
  file_.streams.clear();
}

void Logs::finish() {
  close();
  library_.owners.settle(library_.names);
  library_.names.settle();
  library_.clocks.settle(library_.names);
  library_.openings.settle(library_.names);
  library_.clusters.settle(library_.names);
}

// Two lines may have run together, when a program was stopped between a line and its end.
void Logs::take_line(std::string_view text) {
  constexpr int joined_max = 8;
  ++file_.lines;
  ++figures_.lines;
  std::string rest;
  bool understood = take_text(text, rest);
  for (int joined = 1; joined < joined_max && rest.find('{') != std::string::npos; ++joined) {
    const std::string next = std::exchange(rest, {});
    understood = take_text(next, rest) && understood;
  }
  if (!understood && figures_.not_understood++ == 0) {
    figures_.first_not_understood = file_.name + ':' + std::to_string(file_.lines);
  }
}

bool Logs::take_text(std::string_view text, std::string& rest) {
  std::string_view behind;
  const LineReader::Outcome outcome = reader_.read(text, line_, behind);
  rest = behind;
  if (outcome == LineReader::Outcome::line) {
    take_read();
  }
  return outcome != LineReader::Outcome::unknown;
}

void Logs::take_read() {
  told_.clear();
  if (line_.form == Form::native) {
    if (!read_native()) {
      return;
    }
  } else if (line_.form == Form::graftd) {
    read_graftd(line_, library_.names, told_);
  } else if (is_of_etcd(line_.form)) {
    read_etcd(line_, library_.names, told_);
    if (line_.form == Form::bare && told_.is_empty()) {
      read_bare_hashicorp();
    }
  } else {
    read_hashicorp(line_, library_.names, told_);
  }
  figures_.zoneless = figures_.zoneless || !line_.time->zoned;
  figures_.first_us =
      figures_.first_us == 0 ? line_.time->us : std::min(figures_.first_us, line_.time->us);
  figures_.last_us = std::max(figures_.last_us, line_.time->us);
  if (!told_.facts.empty()) {
    ++telling_;
    const bool is_own = line_.form == Form::native || line_.form == Form::graftd;
    count_program(is_own                   ? "graftd"
                  : is_of_etcd(line_.form) ? "etcd"
                  : told_.program.empty()  ? "hashicorp/raft"
                                           : told_.program);
  }
  if (options_.keeps_lines && line_.form != Form::native) {
    Fact fact;
    fact.what = What::line;
    fact.choice = static_cast<std::uint8_t>(line_.form);
    fact.a = told_.facts.empty() ? 0 : 1;
    fact.text = text_of_line(line_);
    told_.facts.insert(told_.facts.begin(), std::move(fact));
  }
  if (!told_.is_empty()) {
    stream_of(line_.speaker).take(*line_.time, told_, file_.lines);
  }
}

// In syslog the servers of HashiCorp leave out time and level. What is left looks like a line of
// etcd, which says nothing.
void Logs::read_bare_hashicorp() {
  read_hclog_form(line_.text, line_);
  read_hashicorp(line_, library_.names, told_);
  if (told_.is_empty()) {
    told_.clear();
  }
}

// False when it came before.
bool Logs::read_native() {
  boost::json::monotonic_resource storage;
  const auto value = parse_json(line_.text, &storage);
  if (!value || !value->is_object()) {
    return false;
  }
  const boost::json::object& event = value->get_object();
  if (!seen_.insert(std::string(line_.speaker),
                    number_of(event, "inc").value_or(0),
                    number_of(event, "seq").value_or(0))) {
    return false;
  }
  if (options_.keeps_lines || story::read_sign(event)) {
    told_.add(What::native).text = line_.text;
  }
  return true;
}

Stream& Logs::stream_of(std::string_view speaker) {
  const auto known = file_.streams.find(speaker);
  if (known != file_.streams.end()) {
    return known->second;
  }
  if (file_.streams.size() >= speakers_max) {
    return file_.streams.begin()->second;
  }
  const bool named = !speaker.empty();
  return file_.streams
      .try_emplace(std::string(speaker),
                   library_,
                   file_.number,
                   named ? std::string(speaker) : title_of(file_.name),
                   named ? Names::Rank::speaker : Names::Rank::file)
      .first->second;
}

void Logs::count_program(std::string_view program) {
  auto& versions = figures_.programs[std::string(program)];
  if (!told_.version.empty()) {
    versions.insert(told_.version);
  }
}

std::int64_t Logs::shift_us(Key speaker) const {
  if (library_.clocks.is_alone()) {
    return 0;
  }
  const auto& shifts = library_.clocks.shifted();
  const auto shift = shifts.empty() ? shifts.end() : shifts.find(library_.names.member_of(speaker));
  return shift == shifts.end() ? 0 : shift->second;
}

std::string Logs::place_of(const Fact& fact) const {
  return names_[fact.file] + ':' + std::to_string(fact.line);
}

void Logs::each_fact(const std::function<void(const Fact&)>& take,
                     const std::function<void()>& skip) const {
  Repeats repeats(library_.names);
  const auto is_told = [&](const Fact& fact) {
    const Key speaker = library_.names.member_of(fact.speaker);
    return !library_.nobody.contains(fact.speaker) && !library_.clusters.is_left_out(speaker) &&
           (figures_.files < 2 || !repeats.has(fact));
  };
  library_.store.each([this](Key speaker) { return shift_us(speaker); },
                      [&](const Fact& fact) {
                        if (is_told(fact)) {
                          take(fact);
                        } else {
                          skip();
                        }
                      });
}

void Logs::each_sign(const std::function<void(const story::Sign&)>& take) {
  const Names& names = library_.names;
  speakers_.clear();
  spoken_of_.clear();
  broken_ = {};
  Meaning meaning(
      names,
      library_.openings,
      [this](const Fact& fact) { return place_of(fact); },
      [&](const story::Sign& sign) {
        speakers_.insert(sign.member);
        take(sign);
      });
  Rules checks(names, [&](Rule rule, const Fact& fact, std::string text) {
    ++broken_.at(static_cast<std::size_t>(rule));
    meaning.tell_broken(fact, name_of(rule), std::move(text));
  });
  Unsaid unsaid(names, [&](const Fact& fact) { meaning.take(fact); });
  const auto take_fact = [&](const Fact& fact) {
    if (fact.what == What::line) {
      return;  // kept for the page; it says no more than its facts
    }
    unsaid.take(fact);
    if (fact.what != What::native) {
      checks.look(fact);
    }
    for (const Key voter : fact.what == What::voters ? keys_in(fact.text) : std::vector<Key>()) {
      spoken_of_.insert(names.name_of(voter));
    }
  };
  each_fact(take_fact, [] {});
  unsaid.finish();
  meaning.finish();
  speakers_.erase("");
  looked_ = checks.looked();
}

std::uint64_t Logs::each_event(std::size_t events_max,
                               const std::function<void(StoredEvent)>& take) const {
  EventMaker events(library_.names, take);
  const bool all = figures_.lines <= events_max;
  std::uint64_t skip = !all && telling_ > events_max ? telling_ - events_max : 0;
  const std::uint64_t left_out =
      all ? 0 : figures_.lines - std::min<std::uint64_t>(telling_, events_max);
  const auto take_fact = [&](const Fact& fact) {
    const bool begins = fact.what == What::line || fact.what == What::native;
    if (!all && begins && (skip > 0 || (fact.what == What::line && fact.a == 0))) {
      skip -= skip > 0 && (fact.what == What::native || fact.a == 1) ? 1 : 0;
      events.skip();
      return;
    }
    events.put(fact, place_of(fact));
  };
  each_fact(take_fact, [&] { events.skip(); });
  events.finish();
  return left_out;
}

std::uint64_t Logs::broken_rules() const {
  return std::accumulate(broken_.begin(), broken_.end(), std::uint64_t{0});
}

std::map<std::string, std::int64_t> Logs::shifted() const {
  // What a member says of the clocks of others is right to a second.
  const std::int64_t least_us = library_.clocks.is_alone() ? us_per_s : 0;
  std::map<std::string, std::int64_t> shifts;
  for (const auto& [member, shift_us] : library_.clocks.shifted()) {
    if (std::abs(shift_us) > least_us) {
      shifts.emplace(library_.names.name_of(member), shift_us);
    }
  }
  return shifts;
}

std::vector<std::string> Logs::uncompared() const {
  std::set<std::string> names;
  for (const Key member : library_.clocks.unknown()) {
    if (speakers_.size() > 1 && speakers_.contains(library_.names.name_of(member))) {
      names.insert(library_.names.name_of(member));
    }
  }
  return {names.begin(), names.end()};
}

std::vector<std::string> Logs::left_out() const {
  std::set<std::string> names;
  for (const Key member : library_.clusters.left_out()) {
    names.insert(library_.names.name_of(member));
  }
  return {names.begin(), names.end()};
}

std::string Logs::cluster() const { return library_.clusters.told(); }

std::vector<std::string> Logs::speakers() const { return {speakers_.begin(), speakers_.end()}; }

std::vector<std::string> Logs::missing() const {
  std::vector<std::string> missing;
  std::set_difference(spoken_of_.begin(),
                      spoken_of_.end(),
                      speakers_.begin(),
                      speakers_.end(),
                      std::back_inserter(missing));
  return missing;
}

}  // namespace graftd::viz::foreign
