#include "net/peers/source_check.hpp"

#include "core/text/ascii.hpp"
#include "net/sockets/dns_resolver.hpp"

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>

#include <algorithm>
#include <array>
#include <cstring>
#include <mutex>
#include <netdb.h>
#include <utility>

namespace graftd::peers {
namespace {

using IpAddress = boost::asio::ip::address;

bool lists_address(const net::AddressList& list, const IpAddress& address) {
  for (const addrinfo* info = list.get(); info != nullptr; info = info->ai_next) {
    boost::asio::ip::tcp::endpoint endpoint;
    endpoint.resize(info->ai_addrlen);
    std::memcpy(endpoint.data(), info->ai_addr, info->ai_addrlen);
    if (canonical_address(endpoint.address()) == address) {
      return true;
    }
  }
  return false;
}

// Returns the lowercase host name of `address`, or an empty string if it has none. Blocks.
std::string reverse_lookup(const IpAddress& address) {
  const boost::asio::ip::tcp::endpoint endpoint(address, 0);
  std::array<char, NI_MAXHOST> name{};
  const int status = ::getnameinfo(endpoint.data(),
                                   static_cast<socklen_t>(endpoint.size()),
                                   name.data(),
                                   NI_MAXHOST,
                                   nullptr,
                                   0,
                                   NI_NAMEREQD);
  return status == 0 ? to_lower(std::string(name.data())) : "";
}

// Returns true if one of the lowercase `names` belongs to `source`. Blocks.
bool matches_in_dns(const IpAddress& source, const std::vector<std::string>& names) {
  const std::string host = reverse_lookup(source);
  const auto matches_host = [&](const std::string& name) {
    return name.starts_with("*.") ? host.ends_with(name.substr(1)) : host == name;
  };
  const auto resolves_to_source = [&](const std::string& name) {
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* first = nullptr;
    return !name.starts_with("*.") && ::getaddrinfo(name.c_str(), nullptr, &hints, &first) == 0 &&
           lists_address(net::AddressList(first), source);
  };
  return std::ranges::any_of(names, matches_host) || std::ranges::any_of(names, resolves_to_source);
}

}  // namespace

IpAddress canonical_address(const IpAddress& address) {
  if (address.is_v4()) {
    return address;
  }
  if (address.to_v6().is_v4_mapped()) {
    return boost::asio::ip::make_address_v4(boost::asio::ip::v4_mapped, address.to_v6());
  }
  return boost::asio::ip::address_v6(address.to_v6().to_bytes());
}

// Shared with the lookup thread, which holds `mutex` while it posts to the loop.
struct SourceCheck::Lookup : std::enable_shared_from_this<Lookup> {
  void post_outcome(bool matches) {
    const std::lock_guard lock(mutex);
    if (loop == nullptr) {
      return;
    }
    boost::asio::post(*loop, [self = shared_from_this(), matches] {
      const auto notify = std::exchange(self->done, nullptr);
      if (notify) {
        notify(matches);
      }
    });
  }

  std::mutex mutex;
  boost::asio::io_context* loop = nullptr;  // Null once the check is destroyed.
  std::function<void(bool matches)> done;   // Accessed only on the loop.
};

SourceCheck::~SourceCheck() {
  if (lookup_ != nullptr) {
    lookup_->done = nullptr;
    const std::lock_guard lock(lookup_->mutex);
    lookup_->loop = nullptr;
  }
}

void SourceCheck::start(boost::asio::io_context& loop,
                        const boost::asio::ip::address& remote,
                        const std::vector<std::string>& names,
                        std::function<void(bool matches)> done) {
  const IpAddress source = canonical_address(remote);
  std::vector<std::string> dns_names;
  for (const std::string& name : names) {
    boost::system::error_code not_an_address;
    const IpAddress address = boost::asio::ip::make_address(name, not_an_address);
    if (!not_an_address && canonical_address(address) == source) {
      return done(true);
    }
    if (not_an_address && !name.empty()) {
      dns_names.push_back(to_lower(name));
    }
  }
  if (dns_names.empty()) {
    return done(false);
  }
  lookup_ = std::make_shared<Lookup>();
  lookup_->loop = &loop;
  lookup_->done = std::move(done);
  // Lookup threads are limited, so all names share one.
  const auto started = net::spawn_lookup([lookup = lookup_, source, dns_names] {
    const bool matches = matches_in_dns(source, dns_names);
    return [lookup, matches] { lookup->post_outcome(matches); };
  });
  if (!started) {
    const auto notify = std::exchange(lookup_->done, nullptr);
    notify(false);
  }
}

}  // namespace graftd::peers
