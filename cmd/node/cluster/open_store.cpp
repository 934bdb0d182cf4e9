#include "cmd/node/cluster/open_store.hpp"

#include "cmd/cli/logging/log.hpp"
#include "cmd/cli/system/system_info.hpp"
#include "cmd/node/cluster/etcd_directory.hpp"
#include "cmd/node/cluster/formation_settings.hpp"
#include "cmd/node/cluster/restored_store.hpp"
#include "cmd/node/cluster/revision_bump.hpp"
#include "cmd/node/log/sd_notify.hpp"
#include "cmd/node/options/addresses.hpp"
#include "cmd/node/options/sizing.hpp"
#include "core/base/ensure.hpp"
#include "net/loop/clock.hpp"
#include "net/peers/network.hpp"
#include "store/etcd/fence.hpp"
#include "store/log/repair.hpp"
#include "store/small_file.hpp"
#include "store/state/recovery.hpp"
#include "store/state/wipe.hpp"

#include <boost/asio/io_context.hpp>
#include <fmt/format.h>

#include <chrono>
#include <filesystem>
#include <future>
#include <optional>
#include <thread>
#include <utility>

namespace graftd::node {

namespace {

using formation::Action;
using formation::Record;
using formation::Rule;

constexpr Duration survey_interval = std::chrono::milliseconds(100);
// Nodes that start together wait for each other for a moment, which is not worth a warning.
constexpr Duration quiet_period = std::chrono::seconds(2);
// Longer than the time for which LocalMember works on a join.
constexpr Duration join_query_timeout = std::chrono::seconds(4);
// A read error counts as damage only if it lasts this long.
constexpr Duration read_retry_timeout = std::chrono::seconds(10);
constexpr Duration read_retry_interval = std::chrono::seconds(1);

Record require_finished_restore(const store::DataDirectory& directory, const Record& record) {
  if (record.stage == Record::Stage::restoring) {
    throw StartupError(1,
                       fmt::format("directory {} contains a partial restore because graftd restore "
                                   "did not finish; run it again",
                                   directory.path()));
  }
  return record;
}

void log_retry(const std::string& problem) {
  logging::log_persistent_warning("data directory problem", {{"detail", "retrying: " + problem}});
}

store::state::Stores open_stores_with_retries(const Options& options,
                                              store::DataDirectory& directory,
                                              store::log::LogStore log) {
  std::optional<Instant> first_error_at;
  const auto should_retry = [&](const std::string& problem) {
    if (!first_error_at) {
      first_error_at = net::instant_now();
    }
    if (net::instant_now() - *first_error_at >= read_retry_timeout) {
      return false;
    }
    log_retry(problem);
    std::this_thread::sleep_for(read_retry_interval);
    return true;
  };
  return store::state::open_stores(
      directory, std::move(log), options.replica.store_memory_max, should_retry);
}

// Why a store cannot be opened.
struct Damage {
  store::DamagedFileError error;
  bool may_pass = false;
  std::optional<store::log::Remains> remains{};
};

formation::View view_of_remains(const store::DataDirectory& directory,
                                const store::log::Remains& remains) {
  const raft::Identity& identity = remains.owner.identity;
  formation::View view = formation::view_of(identity, {remains.log, {}});
  const auto members = store::state::read_members_file(directory, identity.storage_id);
  if (members && members->metadata.configuration_index > view.configuration_index) {
    view.configuration = members->metadata.configuration;
    view.configuration_index = members->metadata.configuration_index;
  }
  view.has_data = true;
  view.is_damaged = true;
  return view;
}

std::string lost_writes_remedy(const Options& options) {
  return fmt::format("to continue without those writes, start it once with {}",
                     options.name_of(Setting::force_new_cluster));
}

StartupError only_voter_error(const std::string& loss, const Options& options) {
  return StartupError(1,
                      loss + ", and this member is the only voter; " + lost_writes_remedy(options));
}

// The state of open_store().
class Opener {
 public:
  Opener(const Options& options,
         StoredFormation& stored_formation,
         nodelog::SystemdNotifier& systemd)
      : options_(options),
        formation_(stored_formation),
        machine_(stored_formation.machine()),
        directory_(stored_formation.directory()),
        systemd_(systemd) {
    if (store::log::LogStore::exists(directory_)) {
      load();
    }
    if (!view_.has_data) {
      read_etcd_directory();
    }
    is_loading_ = false;
  }

  OpenedStore run() {
    started_at_ = net::instant_now();
    if (!view_.has_data && !options_.join.empty()) {
      logging::log_info("looking for a cluster to join",
                        {{"address", to_string(options_.join.front())}});
    }
    for (SurveyResult survey = take_survey();;) {
      auto [decision, explanation] = formation_.decide(view_, survey);
      if (decision.rule == Rule::await_repair || decision.rule == Rule::irreparable) {
        explanation.detail += damage_->error.what();
      }
      save_record();
      tell_operator(decision, explanation);
      switch (decision.action()) {
        case Action::wait:
          pause(survey_interval);
          if (damage_ && damage_->may_pass) {
            load(read_retry_interval);
          }
          survey = take_survey();
          break;
        case Action::run:
          return finish(decision);
        case Action::fence:
          claim();
          view_.etcd->is_fenced = true;
          survey = take_survey();
          break;
        case Action::convert:
          convert();
          break;
        case Action::create:
          create_cluster();
          break;
        case Action::prepare:
          create_store(decision.evidence.cluster,
                       decision.storage_id != StorageId{} ? decision.storage_id
                                                          : store::log::random_storage_id(),
                       {});
          break;
        case Action::join:
          survey = join(decision);
          break;
        case Action::discard:
          discard_store();
          read_etcd_directory();
          break;
        case Action::force:
          force_new_cluster(survey.errors);
          break;
        case Action::repair:
          repair(decision.evidence);
          break;
        case Action::restart:
          abort_on_invariant_violation("only a running replica is restarted");
        case Action::exit:
          exit(decision, explanation);
      }
    }
  }

 private:
  // Sets either `stored_` or `damage_`. Retries a failed read for up to `timeout`.
  void load(Duration timeout = read_retry_timeout) {
    const Instant deadline = net::instant_now() + timeout;
    std::optional<store::log::LogStore> log = try_open_log();
    while (damage_ && damage_->may_pass && net::instant_now() < deadline) {
      log_retry(damage_->error.problem);
      pause(read_retry_interval);
      log = try_open_log();
    }
    if (log) {
      open(listen_during(
          [&] { return open_stores_with_retries(options_, directory_, *std::move(log)); }));
      return claim();
    }
    const std::optional<store::log::Remains>& remains = damage_->remains;
    if (!remains || remains->owner.identity.node != options_.id ||
        remains->owner.identity.cluster.text.empty()) {
      throw store::StoreError(damage_->error.what());
    }
    view_ = view_of_remains(directory_, *remains);
  }

  std::optional<store::log::LogStore> try_open_log() {
    const std::uint64_t memory_max = loadable_log_bytes(options_);
    damage_.reset();
    try {
      formation_.confirm_record();
      return listen_during([&] {
        return store::log::LogStore::open(directory_, options_.id, next_incarnation(), memory_max);
      });
    } catch (const store::UnreadableFileError& error) {
      damage_ = Damage{.error = error, .may_pass = true};
    } catch (const store::DamagedFileError& error) {
      damage_ = Damage{.error = error};
    }
    damage_->remains =
        listen_during([&] { return store::log::read_remains(directory_, memory_max); });
    if (damage_->remains && damage_->remains->has_read_error) {
      damage_->may_pass = true;
    }
    return std::nullopt;
  }

  // Throws if the start would fail even with a new log, so that the old one stays in its place.
  void require_start_without_log() {
    require_reachable_listener();
    listen_during([&] {
      return store::state::verify_state(
          directory_, damage_->remains->owner.identity, {}, options_.replica.store_memory_max);
    });
  }

  // No earlier readmission may count for this loss. The member may have voted in the leader's term.
  void repair(const formation::Report& leader) {
    if (!damage_->remains->is_log_intact) {
      require_start_without_log();
    }
    const Incarnation lost =
        std::max(next_incarnation(), leader.configuration.find(options_.id)->min_incarnation);
    store::log::repair(directory_, *damage_->remains, lost, {leader.last_term, leader.node});
    write_record(directory_, formation_.take_changed_record().value_or(machine_.record()));
    const std::string problem = damage_->error.problem;
    load();
    if (stored_ && !stored_->recovered.damage) {
      stored_->recovered.damage = {integrity::Fault::log_file, problem, true};
    }
  }

  // A damaged record must not be overwritten before the loss is recorded.
  void save_record() {
    if (damage_) {
      return;
    }
    if (const std::optional<Record> record = formation_.take_changed_record()) {
      write_record(directory_, *record);
    }
  }

  [[noreturn]] void exit(const formation::Decision& decision, const Explanation& explanation) {
    if (machine_.record().stage == Record::Stage::discarding) {
      discard_store();
    }
    const std::string heading = explanation.exit_code == 0 ? explanation.message + ": " : "";
    const std::string obstacle =
        decision.rule == Rule::inconvertible ? etcd_.obstacle.value_or("") : "";
    throw StartupError(explanation.exit_code, heading + explanation.detail + obstacle);
  }

  void tell_operator(const formation::Decision& decision, const Explanation& explanation) {
    if (decision.rule == Rule::unreached) {
      require_reachable_listener();
    }
    // The unit of the first node must become active, so that a script goes on to the next one.
    if (decision.rule == Rule::await_majority && !options_.peers.empty()) {
      systemd_.notify_waiting();
    }
    const bool is_quiet = decision.action() == Action::wait && decision.rule != Rule::move &&
                          net::instant_now() - started_at_ < quiet_period;
    if (!explanation.message.empty() && !is_quiet && decision.action() != Action::exit) {
      logging::Message message{explanation.message, {{"detail", explanation.detail}}};
      // The service state reports a wait, which is over before the first health report.
      message.is_explained = decision.action() == Action::wait;
      logging::log_persistent_warning(message);
    }
  }

  peers::Callbacks listener_callbacks() {
    return {.on_message = [](const raft::ReceivedMessage&) {},
            .on_link = [](const NodeId&, peers::LinkState, DialError, const std::string&) {},
            .on_drop = [](const raft::Message&, peers::DropReason) {},
            .on_fault = {},
            .on_unknown_dialer =
                [this](const std::string& address, const ClusterId& cluster) {
                  machine_.on_dialed(view_, address, cluster);
                },
            .on_auth_failure =
                [](const std::string& /*remote*/, const std::string& reason) {
                  logging::log_persistent_warning("peer connection rejected", {{"error", reason}});
                },
            .on_query =
                [this](const peers::Query& query, const peers::QueryResponder& respond) {
                  machine_.on_query(
                      view_, formation::decode_query(query.body).value_or(formation::Query{}));
                  formation::Report report = machine_.report(view_);
                  report.is_starting = report.is_starting || is_loading_;
                  report.can_create = report.can_create && !is_loading_;
                  respond(formation::encode_report(std::move(report)));
                }};
  }

  void pause(Duration duration) {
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

  // Returns the result of `task`, and answers queries while it runs.
  template <class Task>
  std::invoke_result_t<Task> listen_during(Task task) {
    pause(Duration::zero());  // The task may query this node.
    auto result = std::async(std::launch::async, std::move(task));
    do {
      pause(std::chrono::milliseconds(2));
    } while (result.wait_for(Duration::zero()) != std::future_status::ready);
    return result.get();
  }

  SurveyResult take_survey() {
    const formation::Survey survey = machine_.begin_survey(net::instant_now(), view_);
    const bool is_newcomer = !view_.has_data || machine_.record().stage == Record::Stage::restored;
    const bool checks_for_etcd = view_.etcd ? options_.force_new_cluster : is_newcomer;
    return listen_during([&] {
      SurveyResult outcome = run_survey(options_, survey);
      for (const formation::Endpoint& endpoint : outcome.other_servers) {
        if (checks_for_etcd && is_etcd_server(options_, endpoint)) {
          reject_etcd_server(endpoint.address);
        }
      }
      return outcome;
    });
  }

  // etcd does not tell how far its log goes, so a force must assume that it is the better one.
  void reject_etcd_server(const std::string& address) const {
    if (!view_.etcd) {
      throw StartupError(
          1,
          fmt::format(
              "{} is an etcd server, and graftd cannot be in one cluster with etcd; first start "
              "graftd on the data directories of all existing members, and add this node afterward",
              address));
    }
    const Configuration members{.members = {}, .unstarted = view_.etcd->members};
    const std::uint64_t id = members.owner_of_peer_url(address);
    const std::string name = id != 0 ? members.unstarted.at(id).name : address;
    if (!std::ranges::contains(options_.abandoned_members, name)) {
      throw StartupError(
          exit_rejected,
          fmt::format("{0} at {1} still runs etcd, and may have writes that this member lacks; "
                      "start graftd there too or, to lose those writes, stop it or set {2}={0}",
                      name,
                      address,
                      options_.name_of(Setting::abandon_members)));
    }
  }

  // Does nothing unless etcd's files have the node's data. Empty nodes must not create a cluster
  // while this one reads, so it answers them meanwhile.
  void read_etcd_directory() {
    std::string database = formation_.etcd_database();
    if (database.empty() || view_.etcd) {
      return;
    }
    etcd_directory_.emplace(options_, std::move(database));
    systemd_.notify_converting();
    const auto read = [this] { return etcd_directory_->read_for_conversion(); };
    etcd_ = etcd_directory_->is_in_use() ? read() : listen_during(read);
    view_.etcd = etcd_.log;
    logging::log_info("found etcd's data", {{"detail", etcd_.description}});
    for (const std::string& warning : etcd_.warnings) {
      logging::log_warning("data directory problem", {{"detail", warning}});
    }
  }

  // The others would convert too if this node did not answer meanwhile.
  void convert() {
    const Configuration first = machine_.first_configuration(
        make_own_member(options_, store::log::random_storage_id()), cli::make_hash_key());
    const Revision revision = etcd_.store.revisions().current;
    stored_ = listen_during([&] {
      return create_restored_store(
          directory_, options_.id, first, std::move(etcd_.store), etcd_.alarms);
    });
    stored_->mode = "bootstrap";
    stored_->has_converted = true;
    update_view();
    logging::log_info("converted etcd's data", {{"revision", revision.value}});
  }

  void claim() {
    formation_.etcd_database();  // Refuses a database that was copied in while this node waited.
    if (const auto restricted = claim_directory(directory_); !restricted) {
      logging::log_warning("data directory problem", {{"detail", restricted.error()}});
    }
  }

  SurveyResult join(const formation::Decision& decision) {
    listener_.reset();  // The members dial this node next.
    const kv::JoinRequest self = make_own_join_request(options_, view_.storage_id);
    return run_survey(
        options_,
        {{decision.evidence.endpoint}, machine_.join_query(decision, self), join_query_timeout});
  }

  void require_reachable_listener() const {
    if (const auto valid = validate_loopback_only(view_.configuration, options_); !valid) {
      throw StartupError(2, valid.error());
    }
  }

  void report_lost_writes() {
    if (view_.awaits_readmission) {
      return logging::log_warning(
          "replaced damaged files; not voting until readmitted as a learner");
    }
    const Incarnation lost = stored_->recovered.lost_incarnation;
    const Member* self = view_.configuration.find(options_.id);
    if (lost == Incarnation{} || self == nullptr || self->min_incarnation > lost) {
      return;
    }
    const std::string& loss = stored_->stores.log.loss();
    const std::string error = loss.empty() ? "the log has lost fsynced writes" : loss;
    if (view_.configuration.voters() == std::vector{options_.id}) {
      throw only_voter_error(error, options_);
    }
    if (!stored_->recovered.damage && !loss.empty()) {
      stored_->recovered.damage = {integrity::Fault::log_file, loss, true};
    }
    logging::log_error("log has lost writes; not voting until readmitted as a learner",
                       {{"error", error},
                        {"hint",
                         "start all voters. If no leader appears, stop them, choose the one with "
                         "the longest log and, " +
                             lost_writes_remedy(options_)}});
  }

  OpenedStore finish(const formation::Decision& decision) {
    report_lost_writes();
    if (view_.awaits_readmission) {
      stored_->stores.knows_users = false;  // The lost entries may have enabled authentication.
    }
    require_reachable_listener();
    if (decision.rule == Rule::joined) {
      const formation::Report& cluster = decision.evidence;
      logging::log_info("joined cluster",
                        {{"cluster", cluster.cluster.text}, {"via", cluster.endpoint.address}});
      warn_about_address_conflicts(
          cluster.configuration, options_.id, parse_endpoint(cluster.endpoint.address).value());
      stored_->known_members = cluster.configuration;
      stored_->mode = "join";
    }
    if (directory_.contains(store::etcd::fenced_database_file)) {
      logging::log_info("etcd's files remain, with the keys and secrets of the day of the move",
                        {{"hint",
                          fmt::format("once all members serve and you have a backup, delete {} and "
                                      "etcd's *.snap and *.wal files",
                                      directory_.path_of(store::etcd::fenced_database_file))}});
    }
    return *std::move(stored_);
  }

  void create_cluster() {
    listener_.reset();
    const StorageId storage_id = stored_ ? view_.storage_id : store::log::random_storage_id();
    const Configuration first =
        machine_.first_configuration(make_own_member(options_, storage_id),
                                     stored_ ? view_.configuration.hash_key : cli::make_hash_key());
    if (stored_) {
      stored_->stores.log.write(formation::append_first_entries(stored_->recovered, first));
      update_view();
    } else {
      raft::RecoveredLog log;
      formation::append_first_entries(log, first);
      create_store(cli::make_cluster_id(), storage_id, log);
    }
    stored_->mode = "bootstrap";
    const Record& record = machine_.record();
    if (record.stage == Record::Stage::restored && !record.has_chosen_members &&
        first.unstarted.empty() && record.backup_members.size() != 1 &&
        !options_.policy.joins_freely) {
      logging::log_warning(
          "restored member lists only itself and creates its own cluster",
          {{"hint", "if there are other members, check that `etcdctl member list` shows them"}});
    }
  }

  // The cluster gets a new ID, so that the members of the old one can never mix with it.
  void force_new_cluster(const std::string& survey_errors) {
    if (const auto& damage = stored_->recovered.damage;
        damage && damage->fault == integrity::Fault::unreadable) {
      throw store::DamagedFileError(damage->description);
    }
    if (store::log::keep_damaged_files(directory_)) {
      logging::log_warning(
          "data directory problem",
          {{"detail",
            "the repair of this member's log was unfinished, so the new cluster may lack writes "
            "that this member had acknowledged; the damaged log remains in " +
                directory_.path_of("raft*.kept") +
                "; to recover those writes, stop this member soon and run `graftd export "
                "-salvage`"}});
    }
    stored_->recovered.lost_incarnation = {};
    stored_->recovered.damaged_incarnation = {};
    stored_->recovered.integrity_record.clear();
    const ClusterId old_cluster = view_.cluster;
    Member self = make_own_member(options_, view_.storage_id);
    if (const Member* old = view_.configuration.find(options_.id)) {
      self.member_id = old->member_id;
    }
    const Configuration alone{.members = {{options_.id, self}},
                              .hash_key = view_.configuration.hash_key,
                              .version = cluster_version_max};
    const ForcedBump bump =
        plan_forced_bump(stored_->recovered, make_revision_bump(options_.bump_revision));
    const raft::LogWrite write =
        formation::append_first_entries(stored_->recovered, alone, bump.command);
    stored_->stores.log.force_new_cluster(cli::make_cluster_id(), write);
    update_view();
    logging::log_warning(
        "forced a new single-member cluster; writes not replicated to this node are lost, and "
        "unacknowledged writes may have been applied",
        {{"previous_cluster", old_cluster.text},
         {"cluster", view_.cluster.text},
         {"last_index", write.entries.front().index.value - 1},
         {"not_compared", survey_errors},
         {"hint",
          fmt::format(
              "move the other members' data directories aside and {}; keep those directories, "
              "which may have the only copy of some writes; remove {}",
              options_.policy.joins_freely
                  ? "start them with -join " + to_string(options_.http_advertised)
                  : "add them again with `etcdctl member add`, starting each before the next",
              options_.name_of(Setting::force_new_cluster))}});
    if (const std::optional<std::string> warning = revision_lead_warning(bump.revision)) {
      logging::log_warning("data directory problem", {{"detail", *warning}});
    }
  }

  void create_store(const ClusterId& cluster, StorageId storage_id, const raft::RecoveredLog& log) {
    claim();
    open(store::state::open_stores(
        directory_,
        store::log::LogStore::create(
            directory_, {cluster, options_.id, storage_id, next_incarnation()}, log)));
  }

  void discard_store() {
    stored_.reset();
    view_ = {.etcd = view_.etcd};
    store::state::remove_stores(directory_);
  }

  void open(store::state::Stores stores) {
    stored_.emplace(OpenedStore{std::move(stores), {}});
    stored_->recovered = stored_->stores.release_recovered();
    update_view();
  }

  void update_view() {
    std::optional<formation::EtcdLog> etcd = std::move(view_.etcd);
    view_ = formation::view_of(stored_->stores.log.identity(), stored_->recovered);
    view_.etcd = machine_.record().relies_on_etcd() ? std::move(etcd) : std::nullopt;
  }

  const Options& options_;
  StoredFormation& formation_;
  formation::Formation& machine_;
  store::DataDirectory& directory_;
  nodelog::SystemdNotifier& systemd_;
  std::optional<OpenedStore> stored_;
  std::optional<Damage> damage_;
  formation::View view_;
  std::optional<EtcdDirectory> etcd_directory_;
  EtcdDirectory::Contents etcd_;
  bool is_loading_ = true;
  Instant started_at_;
  boost::asio::io_context loop_{1};
  const boost::asio::executor_work_guard<boost::asio::io_context::executor_type> keeps_running_{
      loop_.get_executor()};
  std::optional<peers::Network> listener_;
};

}  // namespace

Record read_record(const store::DataDirectory& directory) {
  constexpr std::size_t bytes_max = std::size_t{1} << 20;
  const std::optional<std::string> bytes = directory.read(record_file, bytes_max);
  const std::optional<Record> record = bytes ? formation::decode_record(*bytes) : Record{};
  if (!record && store::ends_with_checksum(*bytes)) {
    store::throw_unknown_format(directory, record_file);
  }
  if (!record) {
    throw store::DamagedFileError(directory.path_of(record_file) + " is damaged");
  }
  // A copy of only etcd's part of the directory has the fence and no record.
  const bool has_had_store = record->stage == Record::Stage::restored ||
                             (!bytes && store::etcd::has_fence(directory.path()));
  return has_had_store && !store::log::LogStore::exists(directory)
             ? Record{.has_seen_cluster = true}
             : *record;
}

Record read_or_assume_record(const store::DataDirectory& directory) {
  try {
    return read_record(directory);
  } catch (const store::DamagedFileError&) {
    if (!store::log::LogStore::exists(directory)) {
      throw;
    }
    return {.has_seen_cluster = true};
  }
}

void write_record(store::DataDirectory& directory, const Record& record) {
  directory.replace(record_file, formation::encode_record(record));
}

bool has_store_files(const std::string& member_directory) {
  return std::ranges::any_of(store::state::store_files, [&](const char* name) {
    std::error_code ignored;
    return std::filesystem::exists(member_directory + "/" + name, ignored);
  });
}

bool is_registered_at_ip_address(const Options& options, const store::DataDirectory& directory) {
  const Record record = require_finished_restore(directory, read_or_assume_record(directory));
  if (record.stage == Record::Stage::restored || record.has_obsolete_store() ||
      !store::log::LogStore::exists(directory)) {
    return false;
  }
  const auto remains = store::log::read_remains(directory, loadable_log_bytes(options));
  if (!remains) {
    return false;
  }
  const formation::View view = view_of_remains(directory, *remains);
  const Member* self = view.configuration.find(options.id);
  if (self == nullptr || self->storage_id != view.storage_id) {
    return false;
  }
  const auto address = parse_host_port(self->raft_address);
  return address && cli::is_ip_address(address->host);
}

std::expected<void, std::string> claim_directory(store::DataDirectory& directory) {
  if (!store::log::LogStore::exists(directory)) {
    write_record(directory, read_record(directory));
  }
  store::etcd::fence(directory);
  return directory.restrict_permissions();
}

StoredFormation::StoredFormation(const Options& options, store::DataDirectory& directory)
    : options_(options),
      directory_(directory),
      saved_(require_finished_restore(directory, read_or_assume_record(directory))),
      machine_(start_machine()) {}

formation::Formation StoredFormation::start_machine() {
  const bool has_members =
      !etcd_database().empty() || saved_.etcd_member_id != 0 || saved_.has_chosen_members ||
      saved_.stage == Record::Stage::evicted ||
      (saved_.stage == Record::Stage::ordinary && store::log::LogStore::exists(directory_));
  formation::Formation machine(make_formation_settings(options_, has_members), saved_);
  if (saved_.has_obsolete_store()) {
    store::state::remove_stores(directory_);
  }
  return machine;
}

void StoredFormation::confirm_record() {
  const Record record = read_record(directory_);
  if (record != saved_) {
    saved_ = require_finished_restore(directory_, record);
    machine_ = start_machine();
  }
}

std::string StoredFormation::etcd_database() const { return find_etcd_database(options_, saved_); }

std::pair<formation::Decision, Explanation> StoredFormation::decide(const formation::View& view,
                                                                    const SurveyResult& survey) {
  const formation::Decision decision = machine_.decide(net::instant_now(), view, survey.reports);
  return {decision, explain(decision, view, machine_.record(), options_, survey.errors)};
}

std::optional<Record> StoredFormation::take_changed_record() {
  if (saved_ == machine_.record()) {
    return std::nullopt;
  }
  saved_ = machine_.record();
  return saved_;
}

OpenedStore open_store(const Options& options,
                       StoredFormation& formation,
                       nodelog::SystemdNotifier& systemd) {
  return Opener(options, formation, systemd).run();
}

void check_store(const Options& options, store::DataDirectory& directory) {
  const Record record = require_finished_restore(directory, read_or_assume_record(directory));
  const bool has_log = !record.has_obsolete_store() && store::log::LogStore::exists(directory);
  const auto refuse = [&](Rule rule) {
    throw StartupError(1, explain({rule}, {}, record, options, "").detail);
  };
  if (options.force_new_cluster && !has_log) {
    refuse(Rule::nothing_to_force);
  }
  if (!has_log && record.has_seen_cluster && options.join.empty() && options.peers.empty() &&
      options.initial_cluster.size() < 2) {
    refuse(Rule::not_found);
  }
  if (record.stage == Record::Stage::diverged && !options.force_new_cluster) {
    refuse(Rule::diverged);
  }
  if (has_log) {
    const NodeId node =
        options.id.text.empty() ? store::log::LogStore::stored_node_id(directory) : options.id;
    const auto log = store::log::open_and_verify_log(directory, node);
    if (record.stage == Record::Stage::evicted && options.confirm_force != log->identity.cluster) {
      Options named = options;
      named.id = node;
      const formation::View view{.cluster = log->identity.cluster};
      throw StartupError(1, explain({Rule::evicted}, view, record, named, "").detail);
    }
    const auto lost = store::state::find_lost_writes(directory, *log);
    if (lost && lost->is_only_voter && !options.force_new_cluster) {
      throw only_voter_error(lost->description, options);
    }
    if (!store::state::verify_stores(directory, *log, options.replica.store_memory_max) &&
        options.join.empty() && options.peers.empty()) {
      refuse(Rule::not_found);
    }
  }
}

Incarnation incarnation_at(std::chrono::system_clock::time_point now) {
  constexpr std::uint64_t headroom = std::uint64_t{1} << 40;
  const auto since_epoch =
      std::chrono::duration_cast<std::chrono::microseconds>(now.time_since_epoch()).count();
  return {std::min(static_cast<std::uint64_t>(std::max<std::int64_t>(since_epoch, 0)),
                   incarnation_max.value - headroom)};
}

Incarnation next_incarnation() { return incarnation_at(std::chrono::system_clock::now()); }

kv::BumpRevision make_revision_bump(std::uint64_t amount) {
  const auto since_epoch = std::chrono::system_clock::now().time_since_epoch();
  return {.wall_us = std::chrono::duration_cast<Duration>(since_epoch).count(), .amount = amount};
}

}  // namespace graftd::node
