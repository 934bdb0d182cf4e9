#include "cmd/restore/member_list.hpp"

#include "cmd/cli/parsing/flag_values.hpp"
#include "cmd/cli/parsing/usage_error.hpp"
#include "cmd/node/options/options.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <expected>
#include <map>
#include <set>

namespace graftd::restore {

namespace {

// Far more than any cluster has. The list may come from a backup, which is outside input.
constexpr std::size_t members_max = 64;

// Fails, with the reason, if `members` cannot form a cluster.
std::expected<void, std::string> validate_members(const std::vector<UnstartedMember>& members) {
  if (members.size() > members_max) {
    return std::unexpected(fmt::format("there are more than {} members", members_max));
  }
  std::set<std::string> names;
  std::set<std::string> addresses;
  for (const UnstartedMember& member : members) {
    try {
      node::validate_etcd_name("a name", member.name);
    } catch (const cli::UsageError& error) {
      return std::unexpected(error.what());
    }
    if (const bool is_new = names.insert(member.name).second; !is_new) {
      return std::unexpected(member.name + " is listed twice");
    }
    if (!are_valid_peer_urls(member.peer_urls)) {
      return std::unexpected(member.name + " has an invalid URL");
    }
    for (const std::string& url : member.peer_urls) {
      if (const bool is_new = addresses.insert(address_of_url(url)).second; !is_new) {
        return std::unexpected(url + " is listed twice");
      }
    }
  }
  return {};
}

}  // namespace

std::optional<std::vector<UnstartedMember>> named_members(std::vector<UnstartedMember> members) {
  std::erase_if(members, [](const UnstartedMember& member) { return member.name.empty(); });
  if (!validate_members(members)) {
    return std::nullopt;
  }
  std::ranges::sort(members, {}, &UnstartedMember::name);
  return members;
}

std::vector<UnstartedMember> parse_initial_cluster(const std::string& text) {
  std::map<std::string, std::vector<std::string>> urls;
  for (const std::string& item : cli::split_list(text)) {
    const std::size_t equals = item.find('=');
    urls[item.substr(0, equals)].push_back(equals != std::string::npos ? item.substr(equals + 1)
                                                                       : "");
  }
  std::vector<UnstartedMember> listed;
  listed.reserve(urls.size());
  for (const auto& [name, peer_urls] : urls) {
    listed.push_back({.name = name, .peer_urls = peer_urls});
  }
  const auto valid =
      urls.contains("") ? std::unexpected("a name is empty") : validate_members(listed);
  if (!valid) {
    throw cli::UsageError(
        fmt::format("-initial-cluster must have the form NAME=http://HOST:PORT,... with a "
                    "different address for each member ({})",
                    valid.error()));
  }
  return listed;
}

}  // namespace graftd::restore
