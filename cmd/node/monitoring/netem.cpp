#include "cmd/node/monitoring/netem.hpp"

#include "net/health/links.hpp"
#include "store/data_directory.hpp"

#include <algorithm>
#include <array>
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <string_view>
#include <sys/socket.h>

namespace graftd::node {
namespace {

// A shorter delay breaks no connection.
constexpr Duration netem_delay_min = std::chrono::seconds(1);
// The peers need this long to reconnect after the delay has ended.
constexpr Duration netem_memory = std::chrono::seconds(8);
// The unit of tc_netem_qopt::latency; see /proc/net/psched.
constexpr std::chrono::nanoseconds psched_tick(64);

// Returns the struct at the start of `bytes`, padded with zeros if they are too few.
template <class Struct>
Struct read_netlink(std::string_view bytes) {
  Struct value{};
  bytes.copy(reinterpret_cast<char*>(&value), sizeof value);
  return value;
}

// Returns what follows a message, header or attribute of `size` bytes, which are padded to four.
std::string_view skip_netlink(std::string_view bytes, std::size_t size) {
  return bytes.substr(std::min((size + 3) / 4 * 4, bytes.size()));
}

// Parses the payload of an RTM_NEWQDISC message; see rtnetlink(7).
std::optional<NetemDelay> parse_netem(std::string_view payload) {
  bool is_netem = false;
  Duration delay{};
  std::string_view rest = skip_netlink(payload, sizeof(tcmsg));
  while (read_netlink<rtattr>(rest).rta_len >= sizeof(rtattr)) {
    const auto attribute = read_netlink<rtattr>(rest);
    const std::string_view value = skip_netlink(rest.substr(0, attribute.rta_len), sizeof(rtattr));
    if (attribute.rta_type == TCA_KIND) {
      is_netem = value.starts_with("netem");
    } else if (attribute.rta_type == TCA_OPTIONS) {
      delay =
          std::chrono::round<Duration>(read_netlink<tc_netem_qopt>(value).latency * psched_tick);
    }
    rest = skip_netlink(rest, attribute.rta_len);
  }
  if (!is_netem || delay < netem_delay_min) {
    return std::nullopt;
  }
  std::array<char, IF_NAMESIZE> device{};
  ::if_indextoname(static_cast<unsigned>(read_netlink<tcmsg>(payload).tcm_ifindex), device.data());
  return NetemDelay{.device = device.data(), .delay = delay};
}

// Returns nullopt if there is no long delay, or if the kernel cannot be queried.
std::optional<NetemDelay> find_netem_delay() {
  const store::FileDescriptor socket(
      ::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE));

  struct {
    nlmsghdr header;
    tcmsg body;
  } request{};

  request.header.nlmsg_len = sizeof request;
  request.header.nlmsg_type = RTM_GETQDISC;
  request.header.nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP;
  if (!socket || ::send(socket.get(), &request, sizeof request, 0) < 0) {
    return std::nullopt;
  }
  // The kernel writes each part of the dump during the previous call, so none has to be awaited.
  std::string buffer(32 << 10, '\0');
  for (;;) {
    const ssize_t size = ::recv(socket.get(), buffer.data(), buffer.size(), 0);
    if (size <= 0) {
      return std::nullopt;
    }
    std::string_view rest(buffer.data(), static_cast<std::size_t>(size));
    while (read_netlink<nlmsghdr>(rest).nlmsg_type == RTM_NEWQDISC) {
      const std::size_t length = read_netlink<nlmsghdr>(rest).nlmsg_len;
      if (auto found = parse_netem(skip_netlink(rest.substr(0, length), sizeof(nlmsghdr)))) {
        return found;
      }
      rest = skip_netlink(rest, length);
    }
  }
}

}  // namespace

void NetemObserver::add_to(health::MemberReport& report, Instant now) {
  if (health::is_cut_off(report)) {
    if (std::optional<NetemDelay> found = find_netem_delay()) {
      latest_ = std::move(found);
      seen_at_ = now;
    }
  }
  if (latest_ && now - seen_at_ < netem_memory) {
    report.netem_delay_us = latest_->delay.count();
    report.netem_device = latest_->device;
  }
}

}  // namespace graftd::node
