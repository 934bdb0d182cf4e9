#include "cmd/suggest_flag.hpp"

#include "cmd/spelling.hpp"

#include <algorithm>
#include <array>

namespace graftd {
namespace {

struct FlagHabit {
  std::string_view typed;  // without dashes
  std::string_view where;  // only where there is this flag
  // "id"; "o json" when the flag that was typed has no value; "addr :" when the value is a port;
  // empty when the value stands without a flag.
  std::string_view meant;
};

constexpr std::array<FlagHabit, 55> flag_habits = {{
    {"name", "raddr", "id"},
    {"node", "raddr", "id"},
    {"node-id", "raddr", "id"},
    {"data", "raddr", "data-dir"},
    {"dir", "raddr", "data-dir"},
    {"listen-client-urls", "raddr", "haddr"},
    {"advertise-client-urls", "raddr", "haddr"},
    {"http-addr", "raddr", "haddr"},
    {"http", "raddr", "haddr"},
    {"client", "raddr", "haddr"},
    {"listen-peer-urls", "raddr", "raddr"},
    {"initial-advertise-peer-urls", "raddr", "raddr"},
    {"raft-addr", "raddr", "raddr"},
    {"bind", "raddr", "raddr"},
    {"advertise", "raddr", "raddr"},
    {"initial-cluster", "raddr", "peers"},
    {"retry-join", "raddr", "join"},
    {"port", "raddr", "haddr :"},
    {"http-port", "raddr", "haddr :"},
    {"heartbeat-interval", "raddr", "heartbeat"},
    {"snapshot-count", "raddr", "snapshot-threshold"},
    {"http-addr", "endpoints", "endpoints"},
    {"server", "endpoints", "endpoints"},
    {"host", "endpoints", "endpoints"},
    {"address", "endpoints", "endpoints"},
    {"C", "endpoints", "endpoints"},
    {"write-out", "endpoints", "o"},
    {"output", "endpoints", "o"},
    {"format", "endpoints", "o"},
    {"json", "endpoints", "o json"},
    {"raw", "endpoints", "o raw"},
    {"stale", "endpoints", "local"},
    {"rev", "endpoints", "revision"},
    {"recurse", "endpoints", "prefix"},
    {"modify-index", "endpoints", "if-revision"},
    {"command-timeout", "endpoints", "timeout"},
    {"dial-timeout", "endpoints", "timeout"},
    {"t", "endpoints", "timeout"},
    {"port", "endpoints", "endpoints :"},
    {"peer-urls", "endpoints", ""},
    {"id", "endpoints", ""},
    {"print-value-only", "endpoints", "o raw"},
    {"watch", "endpoints", "w"},
    {"recursive", "endpoints", "prefix"},
    {"r", "endpoints", "prefix"},
    {"clients", "connections", "connections"},
    {"c", "connections", "connections"},
    {"n", "connections", "count"},
    {"total", "connections", "count"},
    {"listen", "beats", "addr"},
    {"port", "beats", "addr :"},
    {"data-dir", "beats", "store"},
    {"iface", "dev", "dev"},
    {"interface", "dev", "dev"},
    {"duration", "dev", "for"},
}};

using Words = std::vector<std::string>;

bool is_format(const std::string& word) {
  return word == "json" || word == "simple" || word == "table" || word == "fields";
}

bool is_port(const std::string& word) {
  return !word.empty() && word.find_first_not_of("0123456789") == std::string::npos;
}

// As redis-cli has it behind -h. No command and no key of ours begins a line there.
bool is_host(const std::string& word) {
  return word == "localhost" || word.find_first_of(".:") != std::string::npos;
}

}  // namespace

bool is_flag(std::string_view argument) {
  return argument.size() > 1 && argument[0] == '-' &&
         std::string_view(".0123456789").find(argument[1]) == std::string_view::npos;
}

std::string flag_name(std::string_view argument) {
  const std::size_t begin = argument.starts_with("--") ? 2 : 1;
  return std::string(argument.substr(begin, argument.find('=') - begin));
}

std::string similar_flag(const std::string& name, const Words& names) {
  constexpr std::array<std::string_view, 6> only_as_typed = {
      "all", "allow-chaos", "chaos", "remove-unreachable-after", "force", "force-new-cluster"};
  const std::string near = nearest(name, names);
  const bool exact = near == name;
  return exact || std::ranges::find(only_as_typed, near) == only_as_typed.end() ? near : "";
}

std::optional<MeantFlag> correct_flag(const Words& names, const std::string& argument) {
  const std::size_t dashes = std::min(argument.find_first_not_of('-'), argument.size());
  const std::size_t equals = std::min(argument.find('=', dashes), argument.size());
  const std::string name = argument.substr(dashes, equals - dashes);
  for (const FlagHabit& habit : flag_habits) {
    if (habit.typed != name || std::ranges::find(names, habit.where) == names.end()) {
      continue;
    }
    const std::size_t blank = std::min(habit.meant.find(' '), habit.meant.size());
    const std::string more(habit.meant.substr(std::min(blank + 1, habit.meant.size())));
    return MeantFlag{.name = std::string(habit.meant.substr(0, blank)),
                     .value = more == ":" ? "" : more,
                     .before_value = more == ":" ? ":" : ""};
  }
  const std::string near = similar_flag(name, names);
  return near.empty() ? std::nullopt
                      : std::optional(MeantFlag{.name = near, .value = {}, .before_value = {}});
}

std::optional<StrangeFlag> find_strange_flag(Words arguments) {
  const auto end = std::ranges::find(arguments, "--");
  const auto format = std::find(arguments.begin(), end, "-w");
  if (end - format > 1 && is_format(format[1])) {
    format[0] = "-o";
    format[1] = format[1] == "json" ? "json" : "text";
    return StrangeFlag{.meant = std::move(arguments),
                       .sentence = "-w repeats the command; use -o to select the output format"};
  }
  const auto host = std::find(arguments.begin(), end, "-h");
  const bool with_port = end - host > 3 && host[2] == "-p" && is_port(host[3]);
  if (with_port || (end - host > 2 && host == arguments.begin() && is_host(host[1]))) {
    host[0] = "-endpoints";
    host[1] += with_port ? ":" + host[3] : "";
    arguments.erase(host + 2, host + (with_port ? 4 : 2));
    return StrangeFlag{.meant = std::move(arguments),
                       .sentence = "-h requests help; use -endpoints to select the nodes"};
  }
  return std::nullopt;
}

}  // namespace graftd
