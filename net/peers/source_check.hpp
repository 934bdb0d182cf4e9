#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/address.hpp>

#include <functional>
#include <memory>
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
  SourceCheck() = default;
  ~SourceCheck();
  SourceCheck(const SourceCheck&) = delete;
  SourceCheck& operator=(const SourceCheck&) = delete;

  // Passes the outcome to `done`, which runs before this call returns unless DNS is needed. A
  // failed lookup counts as a mismatch. There is no timeout. Call it once.
  void start(boost::asio::io_context& loop,
             const boost::asio::ip::address& remote,
             const std::vector<std::string>& names,
             std::function<void(bool matches)> done);

 private:
  struct Lookup;

  std::shared_ptr<Lookup> lookup_;
};

}  // namespace graftd::peers
