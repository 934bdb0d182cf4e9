#include "cmd/restore/etcd_members.hpp"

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
  node::validate_etcd_name("name", member.name);
  member.peer_urls = boost::json::value_to<std::vector<std::string>>(record.at("peerURLs"));
  member.is_learner = record.contains("isLearner") && record.at("isLearner").as_bool();
  return member;
}

}  // namespace

std::optional<std::vector<UnstartedMember>> parse_etcd_members(
    const std::vector<std::string>& records) {
  std::vector<UnstartedMember> members;
  std::set<std::string> addresses;
  std::set<std::string> names;
  const auto is_new = [&](const std::string& url) {
    return addresses.insert(address_of_url(url)).second;
  };
  try {
    for (const std::string& record : records) {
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

}  // namespace graftd::restore
