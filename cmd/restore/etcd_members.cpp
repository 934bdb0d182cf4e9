#include "cmd/restore/etcd_members.hpp"

#include "cmd/cli/flag_values.hpp"
#include "cmd/cli/usage_error.hpp"
#include "cmd/node/options/options.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <exception>
#include <set>

namespace graftd::restore {

namespace {

constexpr std::size_t members_max = 64;

// Throws if the record is malformed.
UnstartedMember parse_member_record(const boost::json::object& record) {
  UnstartedMember member;
  if (const auto* name = record.if_contains("name")) {
    member.name = boost::json::value_to<std::string>(*name);
  }
  if (!member.name.empty()) {
    node::validate_etcd_name("name", member.name);
  }
  member.peer_urls = boost::json::value_to<std::vector<std::string>>(record.at("peerURLs"));
  member.is_learner = record.contains("isLearner") && record.at("isLearner").as_bool();
  return member;
}

}  // namespace

std::optional<std::vector<UnstartedMember>> parse_etcd_members(
    const std::map<std::string, std::string>& records) {
  std::vector<UnstartedMember> members;
  std::set<std::string> addresses;
  std::set<std::string> names;
  const auto is_new = [&](const std::string& url) {
    return addresses.insert(address_of_url(url)).second;
  };
  try {
    for (const auto& [id, record] : records) {
      const UnstartedMember member = parse_member_record(boost::json::parse(record).as_object());
      if (member.name.empty()) {
        continue;
      }
      if (!are_valid_peer_urls(member.peer_urls) ||
          !std::ranges::all_of(member.peer_urls, is_new) || !names.insert(member.name).second ||
          names.size() > members_max) {
        return std::nullopt;
      }
      members.push_back(member);
    }
  } catch (const std::exception&) {
    return std::nullopt;
  }
  std::ranges::sort(members, {}, &UnstartedMember::name);
  return members;
}

std::vector<UnstartedMember> parse_initial_cluster(const std::string& text) {
  std::map<std::string, boost::json::array> urls;
  for (const std::string& item : cli::split_list(text)) {
    const std::size_t equals = item.find('=');
    urls[item.substr(0, equals)].emplace_back(equals != std::string::npos ? item.substr(equals + 1)
                                                                          : "");
  }
  std::map<std::string, std::string> records;
  for (const auto& [name, list] : urls) {
    records[name] = boost::json::serialize(boost::json::object{{"name", name}, {"peerURLs", list}});
  }
  const std::optional<std::vector<UnstartedMember>> members = parse_etcd_members(records);
  if (!members || members->size() != urls.size()) {
    throw cli::UsageError(
        "-initial-cluster must have the form NAME=http://HOST:PORT,... with a different address "
        "for each member");
  }
  return *members;
}

}  // namespace graftd::restore
