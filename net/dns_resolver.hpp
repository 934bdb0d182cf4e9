#pragma once

#include "core/types.hpp"

#include <boost/system/result.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <netdb.h>
#include <string>
#include <utility>

namespace boost::asio {
class io_context;
}

namespace graftd::net {

struct AddressListDeleter {
  void operator()(addrinfo* first) const { ::freeaddrinfo(first); }
};

using AddressList = std::unique_ptr<addrinfo, AddressListDeleter>;

// getaddrinfo(), or what a test has in its place.
using ResolveFunction = std::function<int(const char*, const char*, const addrinfo*, addrinfo**)>;

// Why there is no address, in words that go on from "cannot connect to it: ".
struct ResolveError {
  std::string message;
};

// Where a stream may be opened to. getaddrinfo() cannot be interrupted, and a name server that does
// not answer holds it for ten seconds and more (a container's, asked for a container that is gone):
// it runs beside, and is left alone when the time is up; then it ends by itself.
boost::system::result<AddressList, ResolveError> resolve_host(
    const std::string& host,
    std::uint16_t port,
    Duration timeout,
    ResolveFunction resolver = ::getaddrinfo);

// The same for who cannot wait, because he runs a loop.
class AsyncResolver {
 public:
  using Result = boost::system::result<AddressList, ResolveError>;
  using Callback = std::function<void(Result)>;

  explicit AsyncResolver(boost::asio::io_context& loop, ResolveFunction resolver = ::getaddrinfo);
  // Nobody is told any more.
  ~AsyncResolver();
  AsyncResolver(const AsyncResolver&) = delete;
  AsyncResolver& operator=(const AsyncResolver&) = delete;

  // `told` is called on the loop, unless another name is asked for before. A name that still hangs
  // from an earlier time is not looked up again: its answer counts.
  void resolve(const std::string& host, std::uint16_t port, Callback callback);
  void cancel();

 private:
  struct Lookup;

  boost::asio::io_context& loop_;
  ResolveFunction resolver_;
  std::map<std::pair<std::string, std::uint16_t>, std::shared_ptr<Lookup>> lookups_;
};

[[noreturn]] void throw_exception_from_error(const ResolveError& error,
                                             const boost::source_location& where);

}  // namespace graftd::net
