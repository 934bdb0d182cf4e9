#pragma once

#include "net/sockets/dns_resolver.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/address.hpp>

#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace graftd::peers {

// Removes the scope of an IPv6 address, and the prefix with which a dual-stack socket reports an
// IPv4 address.
boost::asio::ip::address canonical_address(const boost::asio::ip::address& address);

// Checks that a connection comes from one of the alternative names in its certificate, as etcd does
// for peers. An IP address matches directly. A DNS name matches if it resolves to the source
// address, or if the reverse lookup of that address yields it; a wildcard can match only in the
// second way. Use the object only on the loop's thread. Destroying it cancels the check.
class SourceCheck {
 public:
  // Passes the outcome to `done`, which runs before this call returns unless DNS is needed. A
  // failed lookup counts as a mismatch. There is no timeout.
  void start(boost::asio::io_context& loop,
             const boost::asio::ip::address& remote,
             const std::vector<std::string>& names,
             std::function<void(bool matches)> done);

 private:
  std::optional<net::AsyncResolver> resolver_;
};

}  // namespace graftd::peers
