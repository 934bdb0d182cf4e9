#include "cmd/cli/system_info.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/udp.hpp>

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <fstream>
#include <ifaddrs.h>
#include <memory>
#include <net/if.h>
#include <netinet/in.h>
#include <random>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>
#include <vector>

namespace graftd {

namespace asio = boost::asio;
using asio::ip::udp;

namespace {

constexpr const char* crockford = "0123456789ABCDEFGHJKMNPQRSTVWXYZ";

// Programs that this one starts may close every number below their limit, one by one.
constexpr rlim_t files_max = 65536;

struct InterfaceAddress {
  std::string text;
  bool ipv4 = false;
  bool loopback = false;
  bool link_local = false;  // of IPv6: leads nowhere without the name of an interface
};

std::optional<InterfaceAddress> describe(const ifaddrs& one) {
  if (one.ifa_addr == nullptr || (one.ifa_flags & IFF_UP) == 0U) {
    return std::nullopt;
  }
  InterfaceAddress address;
  address.loopback = (one.ifa_flags & IFF_LOOPBACK) != 0U;
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (one.ifa_addr->sa_family == AF_INET) {
    sockaddr_in ipv4{};
    std::memcpy(&ipv4, one.ifa_addr, sizeof(ipv4));
    inet_ntop(AF_INET, &ipv4.sin_addr, text.data(), text.size());
    address.ipv4 = true;
  } else if (one.ifa_addr->sa_family == AF_INET6) {
    sockaddr_in6 ipv6{};
    std::memcpy(&ipv6, one.ifa_addr, sizeof(ipv6));
    inet_ntop(AF_INET6, &ipv6.sin6_addr, text.data(), text.size());
    address.link_local = IN6_IS_ADDR_LINKLOCAL(&ipv6.sin6_addr);
  } else {
    return std::nullopt;
  }
  address.text = text.data();
  return address;
}

std::vector<InterfaceAddress> interface_addresses() {
  ifaddrs* first = nullptr;
  if (getifaddrs(&first) != 0) {
    return {};
  }
  const std::unique_ptr<ifaddrs, decltype(&freeifaddrs)> owner(first, &freeifaddrs);
  std::vector<InterfaceAddress> addresses;
  for (const ifaddrs* one = first; one != nullptr; one = one->ifa_next) {
    if (const auto address = describe(*one)) {
      addresses.push_back(*address);
    }
  }
  return addresses;
}

}  // namespace

std::string machine_boot_id() {
  std::ifstream file("/proc/sys/kernel/random/boot_id");
  std::string id;
  std::getline(file, id);
  return id;
}

std::string time_namespace() {
  std::array<char, 128> target{};
  const ssize_t size = readlink("/proc/self/ns/time", target.data(), target.size());
  return size > 0 ? std::string(target.data(), static_cast<std::size_t>(size)) : "";
}

std::string host_name() {
  std::array<char, 256> name{};
  return gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "";
}

std::int64_t resident_bytes() {
  std::ifstream file("/proc/self/statm");
  std::int64_t pages = 0;
  std::int64_t resident = 0;
  file >> pages >> resident;
  return resident * sysconf(_SC_PAGESIZE);
}

Duration cpu_time() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  const auto us = [](const timeval& time) {
    return std::chrono::seconds(time.tv_sec) + Duration(time.tv_usec);
  };
  return us(usage.ru_utime) + us(usage.ru_stime);
}

std::uint64_t random_number() {
  std::random_device device;
  return (static_cast<std::uint64_t>(device()) << 32) | device();
}

std::size_t raise_open_files() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) {
    return files_max;
  }
  const rlim_t before = limit.rlim_cur;
  limit.rlim_cur = std::max(before, std::min(limit.rlim_max, files_max));
  return setrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : before;
}

ClusterId make_cluster_id() {
  const auto since_1970 = std::chrono::system_clock::now().time_since_epoch();
  auto milliseconds = static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(since_1970).count());
  std::string text(26, '0');
  for (std::size_t i = 10; i-- > 0; milliseconds >>= 5) {
    text[i] = crockford[milliseconds & 31];
  }
  for (std::size_t i = 10; i < text.size(); ++i) {
    text[i] = crockford[random_number() & 31];
  }
  return {text};
}

std::vector<std::string> reachable_addresses() {
  std::vector<std::string> ipv4;
  std::vector<std::string> ipv6;
  for (const InterfaceAddress& address : interface_addresses()) {
    if (!address.loopback && !address.link_local) {
      (address.ipv4 ? ipv4 : ipv6).push_back(address.text);
    }
  }
  return ipv4.empty() ? ipv6 : ipv4;
}

std::string every_address() {
  const std::vector<std::string> own = reachable_addresses();
  return own.empty() || own.front().find(':') == std::string::npos ? "0.0.0.0" : "::";
}

namespace {

std::optional<udp::endpoint> look_up(asio::io_context& loop, const HostPort& address) {
  boost::system::error_code ec;
  const auto found =
      udp::resolver(loop).resolve(udp::v4(), address.host, std::to_string(address.port), ec);
  return ec || found.empty() ? std::nullopt : std::optional(found.begin()->endpoint());
}

}  // namespace

// Connecting UDP sends nothing, but chooses a route.
std::optional<std::string> ipv4_address_towards(const HostPort& other) {
  asio::io_context loop;
  const std::optional<udp::endpoint> there = look_up(loop, other);
  if (!there) {
    return std::nullopt;
  }
  udp::socket socket(loop);
  boost::system::error_code ec;
  socket.connect(*there, ec);
  const auto local = ec ? udp::endpoint() : socket.local_endpoint(ec);
  return ec || local.address().is_loopback() ? std::nullopt
                                             : std::optional(local.address().to_string());
}

bool leads_here(const HostPort& address) {
  asio::io_context loop;
  const std::optional<udp::endpoint> there = look_up(loop, address);
  return there && is_local_address(there->address().to_string());
}

bool is_this_machine(const std::string& host) {
  in_addr four{};
  if (inet_pton(AF_INET, host.c_str(), &four) == 1) {
    constexpr std::uint32_t loopback = 127;
    return ntohl(four.s_addr) >> 24U == loopback;
  }
  return host == "localhost" || host == "::1";
}

bool is_local_address(const std::string& address) {
  if (address.starts_with("127.")) {
    in_addr parsed{};
    return inet_pton(AF_INET, address.c_str(), &parsed) == 1;
  }
  for (const InterfaceAddress& own : interface_addresses()) {
    if (own.text == address) {
      return true;
    }
  }
  return false;
}

int file_of(const std::string& text) {
  const int file = ::memfd_create("value", MFD_CLOEXEC);
  std::size_t written = 0;
  while (file >= 0 && written < text.size()) {
    const ssize_t size = ::write(file, text.data() + written, text.size() - written);
    if (size < 0 && errno != EINTR) {
      ::close(file);
      return -1;
    }
    written += size > 0 ? static_cast<std::size_t>(size) : 0;
  }
  if (file >= 0) {
    ::lseek(file, 0, SEEK_SET);
  }
  return file;
}

}  // namespace graftd
