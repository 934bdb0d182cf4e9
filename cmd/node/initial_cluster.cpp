#include "cmd/node/initial_cluster.hpp"

#include "cmd/cli/system_info.hpp"
#include "cmd/logging/log.hpp"
#include "cmd/node/bootstrap.hpp"
#include "cmd/node/clock.hpp"
#include "cmd/node/formation.hpp"
#include "cmd/node/membership.hpp"
#include "cmd/node/peer_query.hpp"
#include "core/entry.hpp"
#include "net/peers/network.hpp"

#include <boost/asio/io_context.hpp>
#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <future>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace graftd::node {

namespace {

constexpr Duration survey_interval = std::chrono::milliseconds(100);
// A candidate does not respond while it creates the cluster, and must not be replaced meanwhile.
constexpr Duration candidate_grace_period = std::chrono::seconds(3);
// A refusal must last this long, because the reporting member may not know of a recent MemberAdd.
constexpr Duration refusal_period = std::chrono::seconds(2);
// How long a node that cannot create the cluster looks for it. Its supervisor then restarts it.
constexpr Duration existing_cluster_timeout = std::chrono::seconds(8);
// Longer than the time for which LocalMember works on a join.
constexpr Duration join_query_timeout = std::chrono::seconds(4);
// Anyone can add an address by sending a handshake.
constexpr std::size_t surveyed_addresses_max = 64;
// Exists once a node that lists only itself has learned that it belongs to a larger cluster.
constexpr const char* join_only_marker = "join-only";

void validate_initial_cluster(const Options& options) {
  std::set<std::string> seen;
  for (const auto& [name, urls] : options.initial_cluster->peer_urls) {
    const auto is_new = [&](const std::string& url) {
      return seen.insert(address_of_url(url)).second;
    };
    if (!are_valid_peer_urls(urls) || !std::ranges::all_of(urls, is_new)) {
      throw StartupError(1,
                         fmt::format("--initial-cluster has an invalid or duplicate url for {}; "
                                     "give each member its own URLs of the form http://host:port",
                                     name.text));
    }
  }
  const auto own = options.initial_cluster->peer_urls.find(options.id);
  if (own == options.initial_cluster->peer_urls.end()) {
    throw StartupError(1,
                       fmt::format("couldn't find local name \"{}\" in the initial cluster "
                                   "configuration; add it to --initial-cluster, or correct --name",
                                   options.id.text));
  }
  // Host names are not compared: one list may have a name, which need not resolve yet, where the
  // other has its address.
  const auto has_same_port = [](const std::string& a, const std::string& b) {
    return a.substr(a.rfind(':') + 1) == b.substr(b.rfind(':') + 1);
  };
  if (!std::ranges::is_permutation(own->second, options.peer_urls, has_same_port)) {
    throw StartupError(1,
                       fmt::format("--initial-cluster and --initial-advertise-peer-urls have "
                                   "different URLs for {}; make them equal",
                                   options.id.text));
  }
}

// The state of enter_initial_cluster().
class ClusterEntry {
 public:
  ClusterEntry(const Options& options,
               store::DataDirectory& directory,
               std::optional<OpenedStore> stored)
      : options_(options),
        initial_(*options.initial_cluster),
        directory_(directory),
        stored_(std::move(stored)),
        addresses_(other_initial_addresses(initial_, options.id)),
        was_restored_(directory.contains(restored_marker)),
        own_report_{.node = options.id,
                    .backup_id = read_backup_id(directory),
                    .initial_member_id = initial_member_id(initial_, options.id)} {
    own_report_.can_bootstrap =
        has_restored_data() || (own_report_.backup_id == 0 && !initial_.exists);
    for (const HostPort& address : options.join) {
      add_peer_address(addresses_, to_string(address));
    }
  }

  OpenedStore run() {
    if (!options_.join.empty()) {
      remember_cluster();  // The node has just emptied its directory in order to rejoin.
    }
    if (addresses_.empty()) {
      // A sole initial member that lost its data learns of its cluster only if a member dials it.
      serve_for(claim_listen_time);
    }
    for (;; serve_for(survey_interval)) {
      const PeerSurvey survey = take_survey();
      if (const PeerReport* cluster = find_own_cluster(initial_, newcomer(), survey.reports)) {
        last_progress_ = instant_now();
        remember_cluster();
        if (try_to_join(*cluster)) {
          break;
        }
      } else if (is_elected(survey.reports)) {
        create_cluster();
        break;
      } else {
        keep_waiting(survey);
      }
    }
    return *std::move(stored_);
  }

 private:
  bool has_restored_data() const { return stored_ && !stored_->is_empty(); }

  // The members stop dialing a sole initial member when it is removed, while its supervisor keeps
  // restarting it with the same flags.
  void remember_cluster() {
    if (initial_.peer_urls.size() == 1 && !has_restored_data() &&
        !directory_.contains(join_only_marker)) {
      directory_.create_empty(join_only_marker);
    }
  }

  void reject_second_cluster() const {
    if (directory_.contains(join_only_marker)) {
      throw StartupError(
          1,
          fmt::format(
              "this member belonged to a cluster with other members, and will not create an "
              "empty cluster; remove it and add it again with `etcdctl member`, and start it "
              "with the printed settings, or delete {} to start without data",
              directory_.path_of(join_only_marker)));
    }
  }

  Newcomer newcomer() const {
    const bool has_empty_log = stored_ && stored_->is_empty();
    return {.name = options_.id,
            .storage_id = has_empty_log ? stored_->stores.log.identity().storage_id : StorageId{},
            .backup_id = own_report_.backup_id,
            .was_restored = was_restored_};
  }

  peers::Callbacks listener_callbacks() {
    return {.on_message = [](const raft::ReceivedMessage&) {},
            .on_link = [](const NodeId&, peers::LinkState, const std::string&) {},
            .on_drop = [](const raft::Message&, const std::string&) {},
            .on_fault = {},
            .on_cluster_mismatch =
                [this](const peers::ClusterMismatch& claim) {
                  if (addresses_.size() < surveyed_addresses_max) {
                    add_peer_address(addresses_, claim.raft_address);
                  }
                },
            .on_auth_failure =
                [](const std::string& /*remote*/, const std::string& reason) {
                  logging::log_persistent_warning("peer connection rejected", {{"error", reason}});
                },
            .on_query =
                [this](const peers::Query&, const peers::QueryResponder& respond) {
                  respond(encode_peer_report(own_report_));
                }};
  }

  // Answers queries on the peer port for `duration`.
  void serve_for(Duration duration) {
    if (!listener_) {
      listener_.emplace(loop_,
                        raft::Identity{.node = options_.id},
                        peers::Limits{},
                        listener_callbacks(),
                        options_.peer_certificates);
      listener_->listen(options_.raft_listen);
    }
    loop_.run_for(duration);
  }

  PeerSurvey take_survey() {
    auto result = std::async(std::launch::async, [this, addresses = addresses_] {
      PeerSurvey survey = query_peers(options_, addresses);
      reject_etcd_servers(options_, survey.other_servers);
      return survey;
    });
    do {
      serve_for(std::chrono::milliseconds(5));
    } while (result.wait_for(Duration::zero()) != std::future_status::ready);
    return result.get();
  }

  // Updates this node's choice of candidate. Returns true if it may create the cluster.
  bool is_elected(std::vector<PeerReport> reports) {
    const Instant now = instant_now();
    for (const PeerReport& report : reports) {
      if (report.node != options_.id && report.backup_id != 0 &&
          is_sole_initial_member(initial_, report)) {
        sole_initial_member_ = report.node;
      } else if (report.node == sole_initial_member_) {
        sole_initial_member_ = {};
      }
    }
    if (!sole_initial_member_.text.empty()) {
      own_report_.candidate = sole_initial_member_;
      return false;
    }
    reports.push_back(own_report_);
    const auto is_candidate = [&](const PeerReport& report) {
      return report.node == own_report_.candidate;
    };
    if (own_report_.candidate.text.empty() || std::ranges::any_of(reports, is_candidate) ||
        now - candidate_seen_ > candidate_grace_period) {
      own_report_.candidate = choose_candidate(initial_, reports);
      candidate_seen_ = now;
    }
    reports.back() = own_report_;
    return own_report_.candidate == options_.id &&
           has_initial_majority(initial_, options_.id, reports);
  }

  void keep_waiting(const PeerSurvey& survey) {
    if (!initial_.exists || was_restored_ || !own_report_.candidate.text.empty()) {
      last_progress_ = instant_now();
    }
    if (instant_now() - last_progress_ > existing_cluster_timeout) {
      throw StartupError(
          1,
          fmt::format("cannot fetch cluster info from peer urls: {}; start the other members, or "
                      "use --initial-cluster-state=new to create a cluster",
                      survey.errors.empty() ? "none belongs to a running member" : survey.errors));
    }
    for (const PeerReport& report : survey.reports) {
      if (report.cluster.text.empty()
              ? report.initial_member_id != initial_member_id(initial_, report.node)
              : !report.configuration.members.empty()) {
        logging::log_persistent_warning("peer has another --initial-cluster or token",
                                        {{"address", to_string(report.address)}});
      }
    }
    log_wait(survey.errors);
  }

  void log_wait(const std::string& reason) {
    if (instant_now() >= next_log_) {
      const std::string hint =
          has_restored_data()
              ? "start the other members, which an etcd snapshot may name instead of the flag; to "
                "restore to fewer members, start exactly one with --force-new-cluster"
              : "start the other members";
      logging::log_warning("waiting for a majority of --initial-cluster",
                           {{"error", reason}, {"hint", hint}});
      next_log_ = instant_now() + std::chrono::seconds(30);
    }
  }

  // Returns true once the cluster of `report` has added this node.
  bool try_to_join(const PeerReport& report) {
    const Admission admission = check_admission(initial_, newcomer(), report);
    if (!admission.refusal.empty()) {
      refused_since_ = refused_since_.value_or(instant_now());
      if (instant_now() - *refused_since_ >= refusal_period) {
        throw StartupError(1, admission.refusal);
      }
      return false;
    }
    refused_since_.reset();
    // A node that crashed just after its promotion may be needed for the quorum.
    if (report.configuration.is_voter(options_.id) &&
        report.configuration.find(options_.id)->storage_id == newcomer().storage_id && stored_) {
      finish_join(report);
      return true;
    }
    if (!report.is_current) {
      log_wait(to_string(report.address) + " has no leader");
      return false;
    }
    listener_.reset();  // The listener would reject the members that dial this node next.
    prepare_empty_log(report);
    kv::JoinRequest join = make_own_join_request(options_, newcomer().storage_id);
    join.member_id = admission.member_id;
    join.add_only = true;
    const PeerSurvey result =
        query_peers(options_, {report.address}, {join, report.cluster}, join_query_timeout);
    const PeerReport response = result.reports.empty() ? PeerReport{} : result.reports.front();
    if (!response.join_rejection.empty()) {
      throw StartupError(1, "rejected by the cluster: " + response.join_rejection);
    }
    if (response.has_joined) {
      finish_join(response);
    }
    return response.has_joined;
  }

  // The storage ID must be durable before the cluster learns it.
  void prepare_empty_log(const PeerReport& report) {
    if (stored_ && stored_->is_empty() &&
        stored_->stores.log.identity().cluster == report.cluster) {
      return;
    }
    if (has_restored_data()) {
      logging::log_info("joining a cluster that was restored from the same backup",
                        {{"peer", report.node.text}});
      own_report_.can_bootstrap = false;
    }
    discard_store();
    create_store(report.cluster, store::log::random_storage_id(), {});
  }

  void finish_join(const PeerReport& report) {
    if (report.backup_id != 0) {
      write_backup_id(directory_, report.backup_id);
    }
    const bool is_initial_member =
        report.configuration.member_id(options_.id) == own_report_.initial_member_id;
    if (is_initial_member && report.configuration.awaits_voters()) {
      directory_.replace(awaiting_quorum_marker, "");
    }
    stored_->known_members = report.configuration;
    stored_->must_join = true;
    logging::log_info("joined cluster",
                      {{"cluster", report.cluster.text}, {"via", to_string(report.address)}});
  }

  Configuration first_configuration(StorageId storage_id, const HashKey& hash_key) const {
    Configuration first{.members = {}, .hash_key = hash_key};
    for (const auto& [name, urls] : initial_.peer_urls) {
      first.unstarted[initial_member_id(initial_, name)] = {name.text, urls};
    }
    first.unstarted.erase(own_report_.initial_member_id);
    Member self = make_own_member(options_, storage_id);
    self.member_id = own_report_.initial_member_id;
    self.peer_urls = initial_.peer_urls.at(options_.id);
    first.members[options_.id] = std::move(self);
    return first;
  }

  static Entry configuration_entry_after(const Position& last, const Configuration& members) {
    const Term term{1};
    const Payload payload = encode_configuration_entry(members);
    return {.index = last.index.next(),
            .term = term,
            .log_hash = next_log_hash(last.log_hash, term, payload),
            .payload = payload};
  }

  void create_cluster() {
    listener_.reset();
    if (!has_restored_data()) {
      reject_second_cluster();
      discard_store();
    }
    if (initial_.peer_urls.size() > 1) {
      directory_.replace(awaiting_quorum_marker, "");
    }
    directory_.replace(bootstrapped_marker, "");
    if (!stored_) {
      const StorageId storage_id = store::log::random_storage_id();
      const Entry entry =
          configuration_entry_after({}, first_configuration(storage_id, cli::make_hash_key()));
      return create_store(cli::make_cluster_id(),
                          storage_id,
                          {.hard_state = {entry.term, std::nullopt}, .entries = {entry}});
    }
    if (initial_.peer_urls.size() == 1) {
      logging::log_warning(
          "restored member lists only itself and creates its own cluster",
          {{"hint", "if there are other members, check that `etcdctl member list` shows them"}});
    }
    // No node has run on the restored log, so it is still in term 1.
    replica::RecoveredState& log = stored_->recovered;
    raft::LogWrite write;
    write.entries = {configuration_entry_after(
        log.entries.empty() ? log.base : position_of(log.entries.back()),
        first_configuration(stored_->stores.log.identity().storage_id,
                            log.snapshot.metadata.configuration.hash_key))};
    stored_->stores.log.write(write);
    log.entries.push_back(write.entries.front());
  }

  void discard_store() {
    if (stored_) {
      stored_.reset();
      wipe_data_directory(directory_);
    }
  }

  void create_store(const ClusterId& cluster, StorageId storage_id, const raft::RecoveredLog& log) {
    stored_.emplace(OpenedStore{
        .stores = store::state::open_stores(
            directory_,
            store::log::LogStore::create(
                directory_, {cluster, options_.id, storage_id, next_incarnation()}, log)),
        .recovered = {}});
    stored_->recovered = stored_->stores.release_recovered();
  }

  const Options& options_;
  const InitialCluster& initial_;
  store::DataDirectory& directory_;
  std::optional<OpenedStore> stored_;
  std::vector<HostPort> addresses_;  // The peer addresses to query.
  const bool was_restored_;
  PeerReport own_report_;
  // A restored peer that lists only itself, or empty. It creates a cluster whatever the majority
  // decides, so this node waits for that cluster.
  NodeId sole_initial_member_;
  Instant candidate_seen_;
  Instant last_progress_ = instant_now();  // When waiting last had a prospect of success.
  Instant next_log_ = instant_now() + std::chrono::seconds(2);
  std::optional<Instant> refused_since_;
  boost::asio::io_context loop_{1};
  std::optional<peers::Network> listener_;
};

}  // namespace

OpenedStore enter_initial_cluster(const Options& options,
                                  store::DataDirectory& directory,
                                  std::optional<OpenedStore> stored) {
  validate_initial_cluster(options);
  return ClusterEntry(options, directory, std::move(stored)).run();
}

}  // namespace graftd::node
