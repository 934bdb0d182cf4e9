#include "net/sockets/dns_resolver.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <fmt/format.h>

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <system_error>
#include <thread>

namespace graftd::net {

namespace {

// The limit on lookup threads in the process, including those whose callers have given up.
constexpr int lookups_max = 32;

std::atomic<int>& lookups_in_progress() {
  static std::atomic<int> count = 0;
  return count;
}

addrinfo make_hints(int flags) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = flags;
  return hints;
}

using Result = AsyncResolver::Result;

// Converts `host` without a DNS lookup. Returns nullopt if it is not an IP address.
std::optional<AddressList> resolve_numeric(const std::string& host, const std::string& port) {
  const addrinfo numeric = make_hints(AI_NUMERICHOST | AI_NUMERICSERV);
  addrinfo* first = nullptr;
  return ::getaddrinfo(host.c_str(), port.c_str(), &numeric, &first) == 0
             ? std::optional(AddressList(first))
             : std::nullopt;
}

Result resolve_blocking(const ResolveFunction& resolver,
                        const std::string& host,
                        const std::string& port) {
  const addrinfo hints = make_hints(0);
  addrinfo* first = nullptr;
  const int status = resolver(host.c_str(), port.c_str(), &hints, &first);
  if (status != 0) {
    return std::unexpected(
        ResolveError{fmt::format("cannot resolve the host name ({})", ::gai_strerror(status))});
  }
  return AddressList(first);
}

// `on_done` runs on the lookup thread.
std::expected<void, ResolveError> spawn_resolver(const std::string& host,
                                                 const std::string& port,
                                                 ResolveFunction resolver,
                                                 std::function<void(Result)> on_done) {
  return spawn_lookup([host, port, resolver = std::move(resolver), on_done = std::move(on_done)] {
    const auto result = std::make_shared<Result>(resolve_blocking(resolver, host, port));
    return [on_done, result] { on_done(std::move(*result)); };
  });
}

// Shared between resolve_host() and its lookup thread.
struct SharedResult {
  std::mutex mutex;
  std::condition_variable ready;
  std::optional<Result> result;
};

}  // namespace

std::expected<void, ResolveError> spawn_lookup(std::function<std::function<void()>()> lookup) {
  if (lookups_in_progress().fetch_add(1) >= lookups_max) {
    lookups_in_progress().fetch_sub(1);
    return std::unexpected(ResolveError{"too many DNS lookups are in progress"});
  }
  try {
    std::thread([lookup = std::move(lookup)] {
      const std::function<void()> report = lookup();
      lookups_in_progress().fetch_sub(1);
      report();
    }).detach();
  } catch (const std::system_error& error) {
    lookups_in_progress().fetch_sub(1);
    return std::unexpected(
        ResolveError{std::string("cannot start the DNS lookup: ") + error.what()});
  }
  return {};
}

Result resolve_host(const std::string& host,
                    std::uint16_t port,
                    Duration timeout,
                    ResolveFunction resolver) {
  const std::string service = std::to_string(port);
  if (std::optional<AddressList> addresses = resolve_numeric(host, service)) {
    return *std::move(addresses);
  }
  const auto shared = std::make_shared<SharedResult>();
  const auto started = spawn_resolver(host, service, std::move(resolver), [shared](Result result) {
    const std::lock_guard lock(shared->mutex);
    shared->result = std::move(result);
    shared->ready.notify_all();
  });
  if (!started) {
    return std::unexpected(started.error());
  }
  std::unique_lock lock(shared->mutex);
  if (!shared->ready.wait_for(lock, timeout, [&] { return shared->result.has_value(); })) {
    return std::unexpected(ResolveError{"DNS lookup timeout"});
  }
  return *std::move(shared->result);
}

// Shared with the lookup thread, which holds `mutex` while it posts to the loop.
struct AsyncResolver::Lookup {
  std::mutex mutex;
  boost::asio::io_context* loop = nullptr;  // Null once the resolver is destroyed.
  Callback callback;                        // Accessed only on the loop.
  bool is_done = false;                     // Accessed only on the loop.
};

AsyncResolver::AsyncResolver(boost::asio::io_context& loop, ResolveFunction resolver)
    : loop_(loop), resolver_(std::move(resolver)) {}

AsyncResolver::~AsyncResolver() {
  cancel();
  for (const auto& [name, lookup] : lookups_) {
    const std::lock_guard lock(lookup->mutex);
    lookup->loop = nullptr;
  }
}

void AsyncResolver::cancel() {
  std::erase_if(lookups_, [](const auto& entry) {
    if (!entry.second->is_done) {
      return false;
    }
    // The lookup thread may still be inside post(). Wait for it, because the loop may be destroyed
    // once this lookup is no longer tracked.
    const std::lock_guard lock(entry.second->mutex);
    return true;
  });
  for (const auto& [name, lookup] : lookups_) {
    lookup->callback = nullptr;
  }
}

void AsyncResolver::resolve(const std::string& host, std::uint16_t port, Callback callback) {
  cancel();
  const std::string service = std::to_string(port);
  if (std::optional<AddressList> addresses = resolve_numeric(host, service)) {
    return callback(*std::move(addresses));
  }
  std::shared_ptr<Lookup>& lookup = lookups_[{host, port}];
  const bool is_new = lookup == nullptr;
  if (is_new) {
    lookup = std::make_shared<Lookup>();
    lookup->loop = &loop_;
  }
  lookup->callback = std::move(callback);
  if (!is_new) {
    return;
  }
  const auto started = spawn_resolver(host, service, resolver_, [lookup = lookup](Result result) {
    const std::lock_guard lock(lookup->mutex);
    if (lookup->loop == nullptr) {
      return;
    }
    const auto shared = std::make_shared<Result>(std::move(result));
    boost::asio::post(*lookup->loop, [lookup, shared] {
      lookup->is_done = true;
      const Callback notify = std::exchange(lookup->callback, nullptr);
      if (notify) {
        notify(std::move(*shared));
      }
    });
  });
  if (!started) {
    const Callback notify = std::exchange(lookup->callback, nullptr);
    lookups_.erase({host, port});
    notify(std::unexpected(started.error()));
  }
}

}  // namespace graftd::net
