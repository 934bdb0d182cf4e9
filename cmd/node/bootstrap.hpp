#pragma once

#include "cmd/node/options.hpp"
#include "core/configuration.hpp"
#include "core/host_port.hpp"
#include "core/replica/effects.hpp"
#include "net/peers/network.hpp"
#include "store/data_directory.hpp"

#include <boost/asio/io_context.hpp>

#include <atomic>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <thread>
#include <vector>

namespace graftd {

// Who founds a cluster, and who only seems to be the first: a server that lost its disk is started
// with the command line of its first start, and must not found a second cluster beside its own.

// ---- whom others call ----

// Members of other clusters that call this server: they dial the address of one that is away.
// Blocks for as long as a call from the same network needs to come, and listens on the peers' port.
std::vector<ForeignCall> await_calls(const NodeOptions& options);

// Another cluster, and where it answers.
struct OtherCluster {
  ClusterId cluster;
  std::vector<HostPort> endpoints;
  std::size_t members = 0;  // 0: not known
};

// A call is a claim, and anybody can make it. These addresses of it answer as nodes of that
// cluster.
std::vector<HostPort> nodes_of(const ForeignCall& call, const std::atomic<bool>& stop);

// Nothing unless that cluster has a leader, who says that it has a member of this name.
std::optional<OtherCluster> confirm(const ForeignCall& call,
                                    const NodeId& self,
                                    const std::atomic<bool>& stop);

// Whether the leader says itself that it has not this entry, asked where the members know it.
// Whoever speaks on a link may be anybody.
bool leader_denies(const Position& entry, const NodeId& leader, const Configuration& members);

// In the directory of a founder. As long as nobody has joined it, it may be a member that lost its
// disk, however often it was started since.
constexpr const char* founder_mark = "bootstrapped";

// By the log of a founder, as far as that can tell: what it does not know counts as if it was so.
bool had_other_members(const Recovered& recovered);
bool has_taken_writes(const Recovered& recovered);

// ---- -peers ----

// The addresses of -peers but our own. Throws CannotRun when ours is not among them.
std::vector<HostPort> other_peers(const NodeOptions& options);

// The same for every order of the list: the smallest, with graftd-2 before graftd-10.
const HostPort& founder_of(const std::vector<HostPort>& peers);

// With -peers, the same on every node: the cluster that one of the others is in; nothing when there
// is none and this server is the one to found it. Waits for that one.
std::optional<std::vector<HostPort>> find_founded(const NodeOptions& options);

// A founder by -peers must be ready before the others are started, and cannot know whether they
// have a cluster already. So its cluster gathers: until a majority of -peers vote in it, it
// promises nothing to clients, and each of its servers can leave it for an older one. The directory
// says so, because a cluster that was made smaller later has promised a lot.
constexpr const char* gathering_mark = "awaiting-quorum";
// In a directory whose stores are being deleted, because its node goes into another cluster.
constexpr const char* leaving_mark = "wiping";

// 1 without -peers.
std::size_t majority_of(const std::vector<HostPort>& peers);

// The cluster of one of `others` for which a gathering one of so many members is to be left. Two
// that gather, because their lists differ, must not leave for each other.
std::optional<OtherCluster> find_better_cluster(const std::vector<HostPort>& others,
                                                const ClusterId& own,
                                                std::size_t own_members,
                                                const std::atomic<bool>& stop);

// Empties the directory of a server that promised nothing; a crash on the way is made up for by the
// next start, which calls finish_leaving().
void leave_cluster(DataDirectory& directory);
void finish_leaving(DataDirectory& directory);

// ---- questions ----

// Asks other servers on a thread of its own, because that blocks; what it comes to is told on the
// loop.
class Inquiry {
 public:
  using Question = std::function<std::optional<OtherCluster>(const std::atomic<bool>& stop)>;
  using Told = std::function<void(const OtherCluster&)>;

  explicit Inquiry(boost::asio::io_context& loop) : loop_(loop) {}

  ~Inquiry();
  Inquiry(const Inquiry&) = delete;
  Inquiry& operator=(const Inquiry&) = delete;

  // One question at a time: false, and nothing is asked, while there is another.
  bool ask(Question question, Told told);

 private:
  boost::asio::io_context& loop_;
  std::thread asker_;
  std::atomic<bool> stop_ = false;
  bool asking_ = false;
};

}  // namespace graftd
