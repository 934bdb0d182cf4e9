#include "cmd/cert/folders.hpp"
#include "cmd/cli/arguments.hpp"
#include "cmd/cli/output.hpp"
#include "cmd/subcommands.hpp"

#include <boost/json/serialize.hpp>

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <iostream>
#include <map>
#include <set>
#include <sstream>

// `graftd cert`: the folders that -certs takes.

namespace graftd {
namespace {

using Words = std::vector<std::string>;

constexpr int days_default = 365;
constexpr int days_max = 3650;
constexpr std::size_t name_bytes_max = 64;

struct Wish {
  std::string command;
  std::string directory;
  Words operands{};
  std::map<std::string, Words> flags{};

  Words all(const std::string& flag) const {
    return flags.contains(flag) ? flags.at(flag) : Words();
  }
};

// Nothing is taken from the environment: it should not decide who gets a certificate.
Normalised read_line(const Manual& manual, const Words& arguments) {
  std::vector<Flag> flags = {{.name = "json", .takes_value = false}};
  for (const Manual& command : manual.commands) {
    for (const FlagText& flag : command.flags) {
      flags.push_back(
          {.name = flag.name, .repeatable = flag.name == "client" || flag.name == "server"});
    }
  }
  return normalise(flags, arguments, [](const std::string&) { return std::nullopt; });
}

Wish wish_of(const Manual& manual, const Normalised& line) {
  const Words& words = line.positionals;
  const Manual* command = words.empty() ? nullptr : find_command(manual, words[0]);
  if (command == nullptr) {
    throw BadUsage("say what to do: new, show or renew");
  }
  if (words.size() < 2 || words[1].empty() || (command->name == "show" && words.size() > 2) ||
      (command->name == "new" && words[1].find('=') != std::string::npos)) {
    throw BadUsage(command->name + " takes " + command->operands);
  }
  Wish wish{.command = command->name,
            .directory = words[1],
            .operands = {words.begin() + 2, words.end()}};
  for (std::size_t i = 0; i < line.flags.size(); ++i) {
    const std::string name = line.flags[i].substr(2);
    if (name != "json" && std::ranges::count(command->flags, name, &FlagText::name) == 0) {
      throw BadUsage("-" + name + " means nothing to " + command->name);
    }
    wish.flags[name].push_back(name == "json" ? "" : line.flags.at(++i));
  }
  return wish;
}

int days_of(const Wish& wish) {
  int days = days_default;
  for (const std::string& text : wish.all("days")) {
    const auto read = std::from_chars(text.data(), text.data() + text.size(), days);
    if (read.ec != std::errc() || *read.ptr != '\0' || days < 1 || days > days_max) {
      throw BadUsage("-days: \"" + text + "\" is no whole number from 1 to 3650");
    }
  }
  return days;
}

// It is that of a folder, too.
void check_name(const std::string& name) {
  const auto belongs = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '.' || c == '-' || c == '_' || c == '@';
  };
  if (name.empty() || name.size() > name_bytes_max || name.starts_with('.') ||
      !std::ranges::all_of(name, belongs)) {
    throw BadUsage("\"" + name +
                   "\" is no name; use up to 64 letters, digits, dots, dashes and underscores");
  }
  if (name == folder_of_anybody || name.ends_with(".crt") || name.ends_with(".key")) {
    throw BadUsage("the name " + name +
                   " is kept for something else in that directory; choose another");
  }
}

// "node0=10.0.0.1,node0.example"
Holder server_of(const std::string& word, Holder::Kind kind) {
  const std::size_t equals = std::min(word.find('='), word.size());
  Holder holder{.name = word.substr(0, equals), .kind = kind};
  check_name(holder.name);
  std::istringstream hosts((equals < word.size() ? word.substr(equals + 1) + "," : "") +
                           holder.name + ",localhost,127.0.0.1,::1");
  for (std::string host; std::getline(hosts, host, ',');) {
    if (!is_certifiable_host(host)) {
      throw BadUsage(word + ": \"" + host +
                     "\" is no name or address; write them without ports and brackets: "
                     "node0=10.0.0.1,node0.example");
    }
    if (std::ranges::count(holder.hosts, host) == 0) {
      holder.hosts.push_back(host);
    }
  }
  return holder;
}

std::vector<Holder> holders_of(const Wish& wish) {
  std::vector<Holder> holders;
  for (const std::string& word : wish.operands) {
    holders.push_back(server_of(word, Holder::Kind::member));
  }
  for (const std::string& word : wish.all("server")) {
    holders.push_back(server_of(word, Holder::Kind::server));
  }
  for (const std::string& name : wish.all("client")) {
    check_name(name);
    holders.push_back({.name = name});
  }
  std::set<std::string> names;
  for (const Holder& holder : holders) {
    if (!names.insert(holder.name).second) {
      throw BadUsage(holder.name + " is named twice");
    }
  }
  if (holders.empty()) {
    throw BadUsage("say for whom: cert new " + wish.directory + " node0=10.0.0.1 -client admin");
  }
  return holders;
}

// These return what is to be done next.
std::string change_authority(const Wish& wish, const CertificateFolders& folders) {
  const std::string step = wish.all("authority").front();
  const std::string copy =
      "Copy all folders to where they are used. When every node has said that it took them";
  const std::string again = ":\n  graftd cert renew " + wish.directory + " -authority ";
  if (!wish.operands.empty()) {
    throw BadUsage("-authority is for all of them at once; leave out " + wish.operands.front());
  }
  if (step == "trust") {
    folders.trust_next_authority();
    return copy + again + "switch\n";
  }
  if (step == "switch") {
    folders.switch_authority(days_of(wish));
    return copy + again + "retire\n";
  }
  if (step != "retire") {
    throw BadUsage("-authority: \"" + step + "\" is none of trust, switch, retire");
  }
  folders.retire_other_authorities();
  return copy + ", no older certificate gets in.\n";
}

std::string carry_out(const Wish& wish, const CertificateFolders& folders) {
  if (wish.command == "show") {
    return "";
  }
  if (wish.command == "new") {
    const std::vector<Holder> holders = holders_of(wish);
    const std::filesystem::path top = wish.directory;
    folders.add(holders, days_of(wish));
    return "Give each its own folder and no other: -certs " +
           (top / holders.front().name).string() + ". Clients with a token take " +
           (top / folder_of_anybody).string() + ".\nKeep " + (top / "ca.key").string() +
           " away from the nodes: who has it can be anybody.\n";
  }
  if (wish.flags.contains("authority")) {
    return change_authority(wish, folders);
  }
  std::ranges::for_each(wish.operands, check_name);
  folders.renew(wish.operands, days_of(wish));
  return "Copy the folders to where they are used; what runs takes them within a second.\n";
}

void print(const std::vector<CertificateFacts>& all, bool as_json) {
  constexpr std::array kinds = {"authority", "member", "server", "client"};
  std::vector<Row> rows = {{"NAME", "KIND", "ENDS", "AUTHORITY", "SERVES AT"}};
  for (const auto& [holder, issuer, end] : all) {
    const std::string kind = kinds.at(static_cast<std::size_t>(holder.kind));
    std::string hosts;
    for (const std::string& host : holder.hosts) {
      hosts += (hosts.empty() ? "" : ",") + host;
    }
    rows.push_back({holder.name, kind, day_of(end), issuer, hosts.empty() ? "-" : hosts});
    if (as_json) {
      std::cout << boost::json::serialize(boost::json::object{
                       {"name", holder.name},
                       {"kind", kind},
                       {"ends", day_of(end)},
                       {"authority", issuer},
                       {"hosts", boost::json::array(holder.hosts.begin(), holder.hosts.end())}})
                << "\n";
    }
  }
  std::cout << (as_json ? "" : table(rows));
}

bool warn_of_ends(const std::vector<CertificateFacts>& all) {
  bool has_warned = false;
  for (const CertificateFacts& one : all) {
    if (const std::string end = near_end(one.end, std::time(nullptr)); !end.empty()) {
      std::cerr << "graftd cert: that of " << one.holder.name << " " << end << "\n";
      has_warned = true;
    }
  }
  return has_warned;
}

}  // namespace

int cert_main(std::vector<std::string> arguments) {
  const Manual manual = cert_manual();
  const Normalised line = read_line(manual, arguments);
  if (line.help) {
    std::cout << help_text(manual, line.positionals);
    return 0;
  }
  const Wish wish = wish_of(manual, line);
  const CertificateFolders folders(wish.directory);
  const std::string next = carry_out(wish, folders);
  const std::vector<CertificateFacts> all = folders.list();
  const bool as_json = wish.flags.contains("json");
  print(all, as_json);
  std::cout << (as_json ? "" : next);
  return warn_of_ends(all) && wish.command == "show" ? 1 : 0;
}

Manual cert_manual() {
  const FlagText days{.name = "days", .value = "N", .what = "how long they last (default 365)"};
  const std::string example =
      "graftd cert new certs node0=10.0.0.1,node0.example node1=10.0.0.2 -client admin";
  return {
      .name = "cert",
      .operands = "COMMAND DIR ...",
      .summary = "make and renew the certificates that -certs takes",
      .flags = {{.name = "json", .what = "tell the certificates as JSON, one object a line"}},
      .examples = example + "\ngraftd node -id node0 -certs certs/node0 ~/node0",
      .commands = {
          {.name = "new",
           .operands = "DIR [ID=HOST,...]...",
           .summary = "make a folder for each node and client",
           .text = "Makes an authority too, unless DIR has one. HOST is each name and address by "
                   "which clients call that node; its ID and loopback always count. DIR/anybody is "
                   "for clients that have a token.",
           .flags =
               {{.name = "client", .value = "NAME", .what = "a person or program (repeatable)"},
                {.name = "server",
                 .value = "NAME=HOST,...",
                 .what = "a server that is no member, such as vizor (repeatable)"},
                days},
           .changes = true,
           .examples = example},
          {.name = "show",
           .operands = "DIR",
           .summary = "tell whose they are, and when they end",
           .text = "DIR may be one of the folders, too. The exit code is 1 when one ends within 30 "
                   "days.",
           .examples = "graftd cert show certs"},
          {.name = "renew",
           .operands = "DIR [NAME]...",
           .summary = "give new keys and certificates to these, or to all",
           .text = "The old ones count until they end, or until their authority is retired. A "
                   "running cluster comes to a new authority in three steps, each of which has to "
                   "reach all nodes and clients before the next.",
           .flags =
               {{.name = "authority",
                 .value = "trust|switch|retire",
                 .what =
                     "trust a new authority too; switch to certificates of it; retire the old one"},
                days},
           .changes = true,
           .examples = "graftd cert renew certs\ngraftd cert renew certs -authority trust"}}};
}

}  // namespace graftd
