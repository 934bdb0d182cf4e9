#include "net/auth/audit_text.hpp"

#include "core/base/overloaded.hpp"

#include <fmt/format.h>

#include <variant>

namespace graftd::auth {

namespace {

std::string no_action() { return ""; }

}  // namespace

// There is no default, so a new type of request does not compile until it has a row here. Changes
// of the users are audited by auth_operations.hpp, which knows what has changed.
std::string describe_admin_action(const kv::Request& request) {
  return std::visit(
      Overloaded{
          [](const kv::JoinRequest& join) {
            return fmt::format("add member {} at {}", join.id.text, join.raft_address);
          },
          [](const kv::MemberChangeRequest& change) {
            const std::string member =
                change.name.text.empty() ? fmt::format("{:x}", change.member_id) : change.name.text;
            std::string action = fmt::format("{} {}", kv::name_of(change.action), member);
            for (const std::string& url : change.peer_urls) {
              action += " " + url;
            }
            return action;
          },
          [](const kv::TransferRequest& transfer) {
            return fmt::format("make {} the leader",
                               transfer.to ? transfer.to->text : "another member");
          },
          [](const kv::AlarmRequest& set) {
            return fmt::format(
                "{} the {} alarm", set.is_active ? "raise" : "disarm", kv::name_of(set.alarm.type));
          },
          [](const kv::CompactRequest& compact) {
            return "compact up to " + (compact.revision ? std::to_string(compact.revision->value)
                                                        : "the current revision");
          },
          [](const kv::GetRequest&) { return no_action(); },
          [](const kv::PutRequest&) { return no_action(); },
          [](const kv::DeleteRequest&) { return no_action(); },
          [](const kv::OpenSessionRequest&) { return no_action(); },
          [](const kv::MembersRequest&) { return no_action(); },
          [](const kv::StatusRequest&) { return no_action(); },
          [](const kv::RangeRequest&) { return no_action(); },
          [](const kv::TxnRequest&) { return no_action(); },
          [](const kv::WatchRequest&) { return no_action(); },
          [](const kv::KeepAliveRequest&) { return no_action(); },
          [](const kv::LeasesRequest&) { return no_action(); },
          [](const kv::GetAuthRequest&) { return no_action(); },
          [](const kv::SetAuthRequest&) { return no_action(); },
          [](const kv::ValuesRequest&) { return no_action(); },
          [](const kv::PagesRequest&) { return no_action(); }},
      request);
}

}  // namespace graftd::auth
