#include "net/dns_resolver.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <system_error>
#include <thread>

namespace graftd {

namespace {

// Those that nobody waits for any more count too.
constexpr int lookups_max = 32;

std::atomic<int>& lookups() {
  static std::atomic<int> running = 0;
  return running;
}

addrinfo hints_of(int flags) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = flags;
  return hints;
}

using Found = NameLookup::Found;

std::optional<Addresses> read_numbers(const std::string& host, const std::string& port) {
  const addrinfo numeric = hints_of(AI_NUMERICHOST | AI_NUMERICSERV);
  addrinfo* first = nullptr;
  return ::getaddrinfo(host.c_str(), port.c_str(), &numeric, &first) == 0
             ? std::optional(Addresses(first))
             : std::nullopt;
}

Found ask(const Resolver& resolver, const std::string& host, const std::string& port) {
  const addrinfo hints = hints_of(0);
  addrinfo* first = nullptr;
  const int failed = resolver(host.c_str(), port.c_str(), &hints, &first);
  if (failed != 0) {
    return LookupFailure{std::string("cannot resolve the host name (") + ::gai_strerror(failed) +
                         ")"};
  }
  return Addresses(first);
}

// `ended` is called on a thread of its own. It may outlive who asks, and even main().
std::optional<LookupFailure> ask_beside(const std::string& host,
                                        const std::string& port,
                                        Resolver resolver,
                                        std::function<void(Found)> ended) {
  if (lookups().fetch_add(1) >= lookups_max) {
    lookups().fetch_sub(1);
    return LookupFailure{"too many DNS lookups are in progress"};
  }
  try {
    std::thread([host, port, resolver = std::move(resolver), ended = std::move(ended)] {
      Found found = ask(resolver, host, port);
      lookups().fetch_sub(1);
      ended(std::move(found));
    }).detach();
  } catch (const std::system_error& error) {
    lookups().fetch_sub(1);
    return LookupFailure{std::string("cannot start the DNS lookup: ") + error.what()};
  }
  return std::nullopt;
}

// Shared with the thread that asks.
struct Answer {
  std::mutex mutex;
  std::condition_variable came;
  std::optional<Found> found;
};

}  // namespace

Found look_up(const std::string& host, std::uint16_t port, Duration timeout, Resolver resolver) {
  const std::string service = std::to_string(port);
  if (std::optional<Addresses> numbers = read_numbers(host, service)) {
    return *std::move(numbers);
  }
  const auto answer = std::make_shared<Answer>();
  const auto failure = ask_beside(host, service, std::move(resolver), [answer](Found found) {
    const std::lock_guard lock(answer->mutex);
    answer->found = std::move(found);
    answer->came.notify_all();
  });
  if (failure) {
    return *failure;
  }
  std::unique_lock lock(answer->mutex);
  if (!answer->came.wait_for(lock, timeout, [&] { return answer->found.has_value(); })) {
    return LookupFailure{"DNS lookup timeout"};
  }
  return *std::move(answer->found);
}

// Shared with the thread that asks, which holds the lock while it uses the loop.
struct NameLookup::Asked {
  std::mutex mutex;
  boost::asio::io_context* loop = nullptr;  // none: nobody is there any more
  Told told;                                // only on the loop
  bool has_ended = false;                   // only on the loop
};

NameLookup::NameLookup(boost::asio::io_context& loop, Resolver resolver)
    : loop_(loop), resolver_(std::move(resolver)) {}

NameLookup::~NameLookup() {
  forget();
  for (const auto& [name, asked] : asked_) {
    const std::lock_guard lock(asked->mutex);
    asked->loop = nullptr;
  }
}

void NameLookup::forget() {
  std::erase_if(asked_, [](const auto& one) {
    if (!one.second->has_ended) {
      return false;
    }
    // Its thread may still be on its way out of the loop, which nobody may end before.
    const std::lock_guard has_left(one.second->mutex);
    return true;
  });
  for (const auto& [name, asked] : asked_) {
    asked->told = nullptr;
  }
}

void NameLookup::begin(const std::string& host, std::uint16_t port, Told told) {
  forget();
  const std::string service = std::to_string(port);
  if (std::optional<Addresses> numbers = read_numbers(host, service)) {
    return told(*std::move(numbers));
  }
  std::shared_ptr<Asked>& asked = asked_[{host, port}];
  const bool is_new = asked == nullptr;
  if (is_new) {
    asked = std::make_shared<Asked>();
    asked->loop = &loop_;
  }
  asked->told = std::move(told);
  if (!is_new) {
    return;
  }
  const auto failure = ask_beside(host, service, resolver_, [asked = asked](Found found) {
    const std::lock_guard lock(asked->mutex);
    if (asked->loop == nullptr) {
      return;
    }
    const auto shared = std::make_shared<Found>(std::move(found));
    boost::asio::post(*asked->loop, [asked, shared] {
      asked->has_ended = true;
      if (const Told tell = std::exchange(asked->told, nullptr)) {
        tell(std::move(*shared));
      }
    });
  });
  if (failure) {
    const Told tell = std::exchange(asked->told, nullptr);
    asked_.erase({host, port});
    tell(*failure);
  }
}

void throw_exception_from_error(const LookupFailure& failure,
                                const boost::source_location& /*where*/) {
  throw std::runtime_error(failure.message);
}

}  // namespace graftd
