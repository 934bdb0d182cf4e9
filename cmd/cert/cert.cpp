#include "cmd/cert/cert_directory.hpp"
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
    throw BadUsage("expected a command: new, show or renew");
  }
  if (words.size() < 2 || words[1].empty() || (command->name == "show" && words.size() > 2) ||
      (command->name == "new" && words[1].find('=') != std::string::npos)) {
    throw BadUsage(command->name + " expects " + command->operands);
  }
  Wish wish{.command = command->name,
            .directory = words[1],
            .operands = {words.begin() + 2, words.end()}};
  for (std::size_t i = 0; i < line.flags.size(); ++i) {
    const std::string name = line.flags[i].substr(2);
    if (name != "json" && std::ranges::count(command->flags, name, &FlagText::name) == 0) {
      throw BadUsage("-" + name + " does not apply to " + command->name);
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
      throw BadUsage("-days: \"" + text + "\" is not a whole number from 1 to 3650");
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
    throw BadUsage(
        "\"" + name +
        "\" is not a valid name; use up to 64 letters, digits, dots, dashes and underscores");
  }
  if (name == folder_of_anybody || name.ends_with(".crt") || name.ends_with(".key")) {
    throw BadUsage("the name " + name + " is reserved; choose another");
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
                     "\" is not a valid host name or IP address; omit ports and brackets: "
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
      throw BadUsage(holder.name + " is listed twice");
    }
  }
  if (holders.empty()) {
    throw BadUsage("list at least one node, server or client: cert new " + wish.directory +
                   " node0=10.0.0.1 -client admin");
  }
  return holders;
}

// These return what is to be done next.
std::string change_authority(const Wish& wish, const CertificateFolders& folders) {
  const std::string step = wish.all("authority").front();
  const std::string copy =
      "Copy all directories to their machines. Once every node has logged that it reloaded them";
  const std::string again = ":\n  graftd cert renew " + wish.directory + " -authority ";
  if (!wish.operands.empty()) {
    throw BadUsage("-authority applies to all certificates; remove " + wish.operands.front());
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
    throw BadUsage("-authority: \"" + step + "\" is not one of trust, switch, retire");
  }
  folders.retire_other_authorities();
  return copy + ", certificates from the old CA are rejected.\n";
}

std::string carry_out(const Wish& wish, const CertificateFolders& folders) {
  if (wish.command == "show") {
    return "";
  }
  if (wish.command == "new") {
    const std::vector<Holder> holders = holders_of(wish);
    const std::filesystem::path top = wish.directory;
    folders.add(holders, days_of(wish));
    return "Give each node or client only its own directory: -certs " +
           (top / holders.front().name).string() +
           ". Clients that use a token need only the CA certificate, in " +
           (top / folder_of_anybody).string() + ".\nKeep " + (top / "ca.key").string() +
           " off the nodes: it can be used to impersonate any member or user.\n";
  }
  if (wish.flags.contains("authority")) {
    return change_authority(wish, folders);
  }
  std::ranges::for_each(wish.operands, check_name);
  folders.renew(wish.operands, days_of(wish));
  return "Copy the directories to their machines; running processes reload them within a second.\n";
}

void print(const std::vector<CertificateFacts>& all, bool as_json) {
  constexpr std::array kinds = {"authority", "member", "server", "client"};
  std::vector<Row> rows = {{"NAME", "KIND", "EXPIRES", "ISSUER", "HOSTS"}};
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
                       {"expires_at", day_of(end)},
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
      std::cerr << "graftd cert: the certificate of " << one.holder.name << " " << end << "\n";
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
  const FlagText days{
      .name = "days", .value = "N", .what = "validity period in days (default 365)"};
  const std::string example =
      "graftd cert new certs node0=10.0.0.1,node0.example node1=10.0.0.2 -client admin";
  return {
      .name = "cert",
      .operands = "COMMAND DIR ...",
      .summary = "create and renew TLS certificates for -certs",
      .flags = {{.name = "json", .what = "print the certificates as JSON, one object per line"}},
      .examples = example + "\ngraftd node -id node0 -certs certs/node0 ~/node0",
      .commands = {
          {.name = "new",
           .operands = "DIR [ID=HOST,...]...",
           .summary = "create a certificate directory for each node and client",
           .text = "Also creates a certificate authority (CA), unless DIR has one. List as HOST "
                   "every name and IP address that clients use to reach the node; its ID and the "
                   "loopback addresses are always included. DIR/anybody is for clients that "
                   "authenticate with a token.",
           .flags = {{.name = "client",
                      .value = "NAME",
                      .what = "create a client certificate for this user (repeatable)"},
                     {.name = "server",
                      .value = "NAME=HOST,...",
                      .what = "create a certificate for a server that is not a member, such as "
                              "vizor (repeatable)"},
                     days},
           .changes = true,
           .examples = example},
          {.name = "show",
           .operands = "DIR",
           .summary = "list the certificates and their expiry dates",
           .text = "DIR can also be the directory of one node or client. The exit code is 1 if a "
                   "certificate expires within 30 days.",
           .examples = "graftd cert show certs"},
          {.name = "renew",
           .operands = "DIR [NAME]...",
           .summary = "issue new keys and certificates for the given names, or for all",
           .text = "The old certificates stay valid until they expire or their CA is retired. "
                   "Rotating the CA of a running cluster takes three steps (-authority); each must "
                   "reach all nodes and clients before the next.",
           .flags = {{.name = "authority",
                      .value = "trust|switch|retire",
                      .what = "CA rotation step: trust (add a new CA), switch (issue certificates "
                              "from it) or retire (remove the old CA)"},
                     days},
           .changes = true,
           .examples = "graftd cert renew certs\ngraftd cert renew certs -authority trust"}}};
}

}  // namespace graftd
