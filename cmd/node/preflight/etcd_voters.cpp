#include "cmd/node/preflight/etcd_voters.hpp"

#include "cmd/node/cluster/peer_query.hpp"
#include "cmd/node/options/certificates.hpp"
#include "core/text/json_writer.hpp"
#include "net/encoding/json_text.hpp"
#include "net/http/client.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <expected>
#include <thread>

namespace graftd::node {
namespace {

constexpr Duration voter_timeout = std::chrono::seconds(3);
constexpr Duration hash_timeout = std::chrono::seconds(30);  // etcd reads its whole database.
constexpr int comparison_rounds = 5;

// The voters that run etcd. The other vectors below have the same order.
struct EtcdVoters {
  std::vector<std::string> names;
  std::vector<http::Client> clients;
};

using Numbers = std::vector<std::int64_t>;

struct KvHashes {
  Numbers revisions;  // The current revision, or 0 if the request failed.
  Numbers compacted;  // Hashes are comparable only if these revisions are equal.
  Numbers hashes;
};

bool are_equal(const Numbers& numbers) {
  return std::ranges::min(numbers) == std::ranges::max(numbers);
}

// Requests the hashes up to `revision`, where 0 is the latest (etcd: etcdserver/corrupt.go).
KvHashes request_hashes(EtcdVoters& voters, std::int64_t revision) {
  const std::string request = net::to_json_text(boost::json::object{{"revision", revision}});
  KvHashes result;
  for (http::Client& client : voters.clients) {
    const auto response =
        client.call({.method = "GET", .target = "/members/hashkv", .body = request}, hash_timeout);
    boost::system::error_code ignored;
    const boost::json::value body = boost::json::parse(response ? response->body : "", ignored);
    const auto number = [&](const char* pointer) {
      const boost::json::value* field = body.find_pointer(pointer, ignored);
      return field != nullptr && field->is_int64() ? field->get_int64() : 0;
    };
    result.revisions.push_back(number("/header/revision"));
    result.compacted.push_back(number("/compact_revision"));
    result.hashes.push_back(number("/hash"));
  }
  return result;
}

std::string advise_abandoning(const std::vector<std::string>& names) {
  return fmt::format(
      "replace {0} under etcd, or set GRAFTD_ABANDON_MEMBERS={0} to convert with the other voters, "
      "which must be a majority",
      fmt::join(names, ","));
}

Finding report_difference(const EtcdVoters& voters, std::string_view what, const Numbers& values) {
  std::vector<std::string> odd;
  for (std::size_t i = 0; i < values.size(); ++i) {
    if (2 * std::ranges::count(values, values[i]) <= std::ssize(values)) {
      odd.push_back(voters.names[i]);
    }
  }
  return {Severity::error,
          fmt::format("a member has diverged or is cut off: {} {} {}; {}",
                      fmt::join(voters.names, ", "),
                      what,
                      fmt::join(values, ", "),
                      odd.size() < values.size()
                          ? advise_abandoning(odd)
                          : "choose the member to keep, and replace the others under etcd")};
}

// The peer port does not report the applied index, so members whose revisions stand still for all
// rounds count as having applied the same entries.
Finding compare_voters(EtcdVoters& voters) {
  Numbers first;
  Numbers latest;
  int mismatches = 0;
  for (int round = 0; round < comparison_rounds; ++round) {
    std::this_thread::sleep_for(std::chrono::seconds(round > 0 ? 1 : 0));
    KvHashes found = request_hashes(voters, 0);
    latest = found.revisions;
    if (round == 0) {
      first = latest;
    }
    const std::int64_t common = std::ranges::min(latest);
    // etcd refuses to hash a compacted revision that is given by its number, even the latest.
    if (!are_equal(latest)) {
      found = request_hashes(voters, common);
    }
    if (common == 0 || std::ranges::min(found.revisions) == 0 || !are_equal(found.compacted)) {
      continue;
    }
    if (are_equal(found.hashes) && common >= std::ranges::max(first)) {
      return {Severity::ok, fmt::format("{} have the same data", fmt::join(voters.names, ", "))};
    }
    // An unfinished compaction can change a hash, so one mismatch proves nothing.
    if (!are_equal(found.hashes)) {
      ++mismatches;
      if (mismatches > 1) {
        return report_difference(voters, "have, at one revision, the hashes", found.hashes);
      }
    }
  }
  if (latest == first && std::ranges::min(latest) > 0 && !are_equal(latest)) {
    return report_difference(voters, "stay at revisions", latest);
  }
  if (latest.size() >
      2) {  // One member that is far behind must not hide a difference of the others.
    const auto last = std::ranges::min_element(latest) - latest.begin();
    const std::string name = *(voters.names.begin() + last);
    voters.names.erase(voters.names.begin() + last);
    voters.clients.erase(voters.clients.begin() + last);
    const Finding others = compare_voters(voters);
    return {std::max(others.severity, Severity::warning),
            fmt::format("{} could not be compared; {}", name, others.message)};
  }
  return {Severity::warning,
          fmt::format("{} could not be compared at their revisions {}, because a member is behind, "
                      "is compacting or sent no hash; check again later",
                      fmt::join(voters.names, ", "),
                      fmt::join(latest, ", "))};
}

// Adds `member` to `voters` if it runs etcd. Fails if neither etcd nor graftd answers.
std::expected<void, std::string> contact_voter(const Options& options,
                                               const UnstartedMember& member,
                                               EtcdVoters& voters) {
  std::string error = "it has no valid peer URL";
  for (const std::string& url : member.peer_urls) {
    if (const auto address = parse_endpoint(address_of_url(url))) {
      http::Client client(*address, voter_timeout, {}, {options.peer_certificates});
      const auto response = client.call({.method = "GET", .target = "/members"}, voter_timeout);
      if (response && response->status == 200) {
        voters.names.push_back(escape_controls(member.name));
        voters.clients.push_back(std::move(client));
        return {};
      }
      const SurveyResult survey = run_survey(options, {{{address_of_url(url)}}, {}, voter_timeout});
      if (!survey.reports.empty()) {
        return {};
      }
      error = survey.errors;
    }
  }
  return std::unexpected(error);
}

}  // namespace

Findings check_etcd_voters(Options options, const formation::EtcdLog& log) {
  if (log.members.size() < 2) {
    return {};
  }
  load_certificates(options);
  Findings findings;
  EtcdVoters voters;
  std::vector<std::string> dead;
  std::size_t total = 0;
  std::size_t remaining = 0;
  for (const auto& [id, member] : log.members) {
    total += member.is_learner ? 0 : 1;
    if (member.is_learner || member.name.empty() ||
        std::ranges::contains(options.abandoned_members, member.name)) {
      continue;
    }
    ++remaining;
    const std::string name = escape_controls(member.name);
    const auto contacted = contact_voter(options, member, voters);
    if (!std::ranges::contains(voters.names, name)) {
      findings.push_back({Severity::warning,
                          fmt::format("the data of {} was not compared: {}",
                                      name,
                                      contacted.error_or("it already runs graftd"))});
    }
    if (!contacted && id != log.member_id) {
      dead.push_back(name);
    }
  }
  if (!options.abandoned_members.empty() && 2 * remaining <= total) {
    return {
        {Severity::error, "GRAFTD_ABANDON_MEMBERS leaves no majority of the voters; name fewer"}};
  }
  if (voters.names.empty()) {
    return {{Severity::warning,
             "no voter answers as etcd, so nothing could be compared and dead voters are unknown; "
             "to find out, check while etcd runs, with its network and its peer certificates"}};
  }
  if (!dead.empty()) {
    findings.push_back(
        {Severity::error,
         fmt::format("the conversion would wait for voters that do not answer; start {}, {}",
                     fmt::join(dead, ","),
                     advise_abandoning(dead))});
  }
  // Without a quorum, a member that is behind cannot catch up.
  findings.push_back(
      2 * voters.names.size() > total
          ? compare_voters(voters)
          : Finding{Severity::warning, "nothing could be compared, because no majority runs etcd"});
  return findings;
}

}  // namespace graftd::node
