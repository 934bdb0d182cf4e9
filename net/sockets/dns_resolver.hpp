#pragma once

#include "core/base/types.hpp"

#include <cstdint>
#include <expected>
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

// The deleter of AddressList: frees a list returned by getaddrinfo(3).
struct AddressListDeleter {
  void operator()(addrinfo* first) const { ::freeaddrinfo(first); }
};

// Owns a list of socket addresses returned by getaddrinfo(3), linked through `ai_next`.
using AddressList = std::unique_ptr<addrinfo, AddressListDeleter>;

// A function with the signature and behavior of getaddrinfo(3). Tests substitute their own.
using ResolveFunction = std::function<int(const char*, const char*, const addrinfo*, addrinfo**)>;

// The reason why a host name could not be resolved. `message` is a phrase to be embedded in a
// longer error message, for example "DNS lookup timeout".
struct ResolveError {
  std::string message;
};

// Runs `lookup` on a detached thread, which may outlive the caller and even main(). The number of
// such threads is limited. `lookup` returns the function that reports its result, which runs on the
// same thread once that no longer counts. Returns an error if no thread can be started.
std::expected<void, ResolveError> spawn_lookup(std::function<std::function<void()>()> lookup);

// Resolves `host` and `port` to TCP addresses, blocking for at most `timeout`. Returns an error if
// the lookup fails or times out, or if too many lookups are in progress. An IP address is converted
// without a lookup. Thread-safe.
//
// getaddrinfo() cannot be interrupted, and blocks for ten seconds or more if the name server does
// not respond, as happens for the name of a removed container. It therefore runs on a detached
// thread, which finishes on its own after a timeout.
std::expected<AddressList, ResolveError> resolve_host(const std::string& host,
                                                      std::uint16_t port,
                                                      Duration timeout,
                                                      ResolveFunction resolver = ::getaddrinfo);

// Resolves host names to TCP addresses without blocking an event loop, by running each lookup on a
// detached thread. It serves one request at a time and has no timeout of its own. Use the object
// only on the loop's thread.
class AsyncResolver {
 public:
  // The resolved addresses, or the reason why the lookup failed.
  using Result = std::expected<AddressList, ResolveError>;
  // Receives the result of resolve() on the event loop's thread.
  using Callback = std::function<void(Result)>;

  // `loop` runs the callbacks and must outlive this object. `resolver` performs the lookups.
  explicit AsyncResolver(boost::asio::io_context& loop, ResolveFunction resolver = ::getaddrinfo);
  // Cancels the pending request, so that its callback never runs. Does not wait for running
  // lookups.
  ~AsyncResolver();
  AsyncResolver(const AsyncResolver&) = delete;
  AsyncResolver& operator=(const AsyncResolver&) = delete;

  // Resolves `host` and `port` and passes the result to `callback` on the loop. Cancels any earlier
  // request. If a lookup of the same host and port is still running, waits for its result instead
  // of starting another. `callback` runs before this call returns if `host` is an IP address or the
  // lookup cannot be started.
  void resolve(const std::string& host, std::uint16_t port, Callback callback);
  // Drops the callback of the pending request, if any. The lookup itself keeps running, and a later
  // resolve() of the same host and port can use it.
  void cancel();

 private:
  struct Lookup;

  boost::asio::io_context& loop_;
  ResolveFunction resolver_;
  std::map<std::pair<std::string, std::uint16_t>, std::shared_ptr<Lookup>> lookups_;
};

}  // namespace graftd::net
