#pragma once

#include "core/cluster/author.hpp"

#include <memory>
#include <string>
#include <string_view>

namespace graftd::net {

// vizor's polls are not listed as load, and its errors are listed but are never a finding. A client
// that borrows this name gains no more than one that keeps changing its name.
constexpr std::string_view console_user_agent = "graftd vizor";

// A client as an operator sees it. Connections with equal fields count as one client.
struct ClientName : Author {
  // Cuts each field to Author::field_bytes_max.
  ClientName(std::string_view user_name, std::string_view ip_address, std::string_view agent);

  // Returns a text such as "alice at 10.0.0.7 (grpc-go/1.60.1)", with control characters escaped.
  std::string describe() const { return describe_at(address); }

  // Like describe(), with `place` instead of the address.
  std::string describe_at(std::string_view place) const;

  std::string user_agent;
  std::string id;  // Unique for the three fields.
};

using SharedClientName = std::shared_ptr<const ClientName>;

}  // namespace graftd::net
