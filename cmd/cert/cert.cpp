#include "cmd/cert/cert_directory.hpp"
#include "cmd/cli/command.hpp"
#include "cmd/cli/output.hpp"
#include "cmd/subcommands.hpp"

#include <boost/json/serialize.hpp>

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <iostream>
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
  Words clients{};
  Words servers{};
  std::optional<std::string> authority{};
  int days = days_default;
  bool json = false;
};

int parse_days(const std::string& flag, const std::string& text) {
  int days = 0;
  const auto read = std::from_chars(text.data(), text.data() + text.size(), days);
  if (read.ec != std::errc() || *read.ptr != '\0' || days < 1 || days > days_max) {
    throw BadUsage(flag + ": \"" + text + "\" is not a whole number from 1 to 3650");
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
  for (const std::string& word : wish.servers) {
    holders.push_back(server_of(word, Holder::Kind::server));
  }
  for (const std::string& name : wish.clients) {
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
  const std::string& step = *wish.authority;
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
    folders.switch_authority(wish.days);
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
    folders.add(holders, wish.days);
    return "Give each node or client only its own directory: -certs " +
           (top / holders.front().name).string() +
           ". Clients that use a token need only the CA certificate, in " +
           (top / folder_of_anybody).string() + ".\nKeep " + (top / "ca.key").string() +
           " off the nodes: it can be used to impersonate any member or user.\n";
  }
  if (wish.authority) {
    return change_authority(wish, folders);
  }
  std::ranges::for_each(wish.operands, check_name);
  folders.renew(wish.operands, wish.days);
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

int run_cert(Wish wish, const Invocation& call) {
  const Words& words = call.operands;
  wish.command = call.command.get_name();
  if (words.empty() || words[0].empty() || (wish.command == "show" && words.size() > 1) ||
      (wish.command == "new" && words[0].find('=') != std::string::npos)) {
    throw BadUsage(wish.command + " expects " + call.command.spec().operands);
  }
  wish.directory = words[0];
  wish.operands.assign(words.begin() + 1, words.end());
  const CertificateFolders folders(wish.directory);
  const std::string next = carry_out(wish, folders);
  const std::vector<CertificateFacts> all = folders.list();
  print(all, wish.json);
  std::cout << (wish.json ? "" : next);
  return warn_of_ends(all) && wish.command == "show" ? 1 : 0;
}

}  // namespace

void add_cert_command(CliCommand& graftd) {
  const std::string example =
      "graftd cert new certs node0=10.0.0.1,node0.example node1=10.0.0.2 -client admin";
  // The flags have no variables, because the environment must not decide who gets a certificate.
  CliCommand& cert = graftd.add_command(
      {.name = "cert",
       .operands = "COMMAND DIR ...",
       .summary = "create and renew TLS certificates for -certs",
       .examples = example + "\ngraftd node -id node0 -certs certs/node0 ~/node0",
       .variable_prefix = ""});
  Wish& wish = cert.make_state<Wish>();
  cert.require_subcommand(1);
  cert.set_action([&wish](const Invocation& call) { return run_cert(wish, call); });
  cert.flag("json", wish.json, "print the certificates as JSON, one object per line");

  CliCommand& create = cert.add_command(
      {.name = "new",
       .operands = "DIR [ID=HOST,...]...",
       .summary = "create a certificate directory for each node and client",
       .text = "Also creates a certificate authority (CA), unless DIR has one. List as HOST "
               "every name and IP address that clients use to reach the node; its ID and the "
               "loopback addresses are always included. DIR/anybody is for clients that "
               "authenticate with a token.",
       .examples = example});
  create.option("client", wish.clients, "create a client certificate for this user (repeatable)")
      ->type_name("NAME");
  create
      .option("server",
              wish.servers,
              "create a certificate for a server that is not a member, such as vizor (repeatable)")
      ->type_name("NAME=HOST,...");

  cert.add_command(
      {.name = "show",
       .operands = "DIR",
       .summary = "list the certificates and their expiry dates",
       .text = "DIR can also be the directory of one node or client. The exit code is 1 if a "
               "certificate expires within 30 days.",
       .examples = "graftd cert show certs"});

  CliCommand& renew = cert.add_command(
      {.name = "renew",
       .operands = "DIR [NAME]...",
       .summary = "issue new keys and certificates for the given names, or for all",
       .text = "The old certificates stay valid until they expire or their CA is retired. "
               "Rotating the CA of a running cluster takes three steps (-authority); each must "
               "reach all nodes and clients before the next.",
       .examples = "graftd cert renew certs\ngraftd cert renew certs -authority trust"});
  renew
      .option("authority",
              wish.authority,
              "CA rotation step: trust (add a new CA), switch (issue certificates "
              "from it) or retire (remove the old CA)",
              [](const std::string&, const std::string& step) { return step; })
      ->type_name("trust|switch|retire");
  for (CliCommand* command : {&create, &renew}) {
    command->option("days", wish.days, "validity period in days (default 365)", parse_days)
        ->type_name("N");
  }
}

}  // namespace graftd
