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

namespace graftd {

struct FreeAddresses {
  void operator()(addrinfo* first) const { ::freeaddrinfo(first); }
};

using Addresses = std::unique_ptr<addrinfo, FreeAddresses>;

// getaddrinfo(), or what a test has in its place.
using Resolver = std::function<int(const char*, const char*, const addrinfo*, addrinfo**)>;

// Why there is no address, in words that go on from "cannot connect to it: ".
struct LookupFailure {
  std::string message;
};

// Where a stream may be opened to. getaddrinfo() cannot be interrupted, and a name server that does
// not answer holds it for ten seconds and more (a container's, asked for a container that is gone):
// it runs beside, and is left alone when the time is up; then it ends by itself.
boost::system::result<Addresses, LookupFailure> look_up(const std::string& host,
                                                        std::uint16_t port,
                                                        Duration timeout,
                                                        Resolver resolver = ::getaddrinfo);

// The same for who cannot wait, because he runs a loop.
class NameLookup {
 public:
  using Found = boost::system::result<Addresses, LookupFailure>;
  using Told = std::function<void(Found)>;

  explicit NameLookup(boost::asio::io_context& loop, Resolver resolver = ::getaddrinfo);
  // Nobody is told any more.
  ~NameLookup();
  NameLookup(const NameLookup&) = delete;
  NameLookup& operator=(const NameLookup&) = delete;

  // `told` is called on the loop, unless another name is asked for before. A name that still hangs
  // from an earlier time is not looked up again: its answer counts.
  void begin(const std::string& host, std::uint16_t port, Told told);
  void forget();

 private:
  struct Asked;

  boost::asio::io_context& loop_;
  Resolver resolver_;
  std::map<std::pair<std::string, std::uint16_t>, std::shared_ptr<Asked>> asked_;
};

[[noreturn]] void throw_exception_from_error(const LookupFailure& failure,
                                             const boost::source_location& where);

}  // namespace graftd
