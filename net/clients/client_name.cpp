#include "net/clients/client_name.hpp"

#include "core/text/json_writer.hpp"

#include <fmt/format.h>

namespace graftd::net {

ClientName::ClientName(std::string_view user_name,
                       std::string_view ip_address,
                       std::string_view agent)
    : Author{std::string(truncate_utf8(user_name, field_bytes_max)),
             std::string(ip_address.substr(0, field_bytes_max))},
      user_agent(truncate_utf8(agent, field_bytes_max)),
      id(fmt::format("{} {} {}{}", address, user.size(), user, user_agent)) {}

std::string ClientName::describe_at(std::string_view place) const {
  const std::string user_prefix = user.empty() ? "" : user + " at ";
  const std::string agent_suffix = user_agent.empty() ? "" : " (" + user_agent + ")";
  return escape_controls(fmt::format("{}{}{}", user_prefix, place, agent_suffix));
}

}  // namespace graftd::net
