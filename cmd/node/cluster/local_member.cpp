#include "cmd/node/cluster/local_member.hpp"

#include "cmd/cli/logging/log.hpp"
#include "cmd/node/cluster/formation_settings.hpp"
#include "cmd/node/options/sizing.hpp"
#include "net/loop/clock.hpp"
#include "store/log/repair.hpp"

#include <chrono>
#include <exception>
#include <string>
#include <utility>

namespace graftd::node {

LocalMember::LocalMember(boost::asio::io_context& loop,
                         const Options& options,
                         const raft::Identity& identity,
                         const replica::Replica& replica,
                         peers::NetworkThread& peers,
                         auth::AuthService& auth,
                         Shutdown& shutdown,
                         SubmitFunction submit,
                         StoredFormation& formation)
    : options_(options),
      identity_(identity),
      replica_(replica),
      peers_(peers),
      auth_(auth),
      shutdown_(shutdown),
      submit_(std::move(submit)),
      formation_(formation),
      survey_task_(loop) {}

void LocalMember::connect(Configuration known_members) {
  known_members_ = std::move(known_members);
  dial_members();
  refresh();
}

void LocalMember::dial_members() {
  const Configuration located = formation_.machine().locate(known_members_);
  peers_.call([&](peers::Network& network) { network.set_configuration(located); });
}

bool LocalMember::refresh() {
  if (replica_.configuration_is_committed() && replica_.configuration() == known_members_) {
    return false;
  }
  Configuration current = replica_.peers_to_connect();
  // A node without a configuration keeps the members that it learned when it joined.
  if (current.members.empty() || current == known_members_) {
    return false;
  }
  known_members_ = std::move(current);
  dial_members();
  formation_.machine().on_configuration(view());
  return true;
}

formation::View LocalMember::view() const {
  return formation::view_of(identity_, replica_, net::instant_now());
}

void LocalMember::on_tick(const kv::StatusResponse& status) {
  if (status.is_caught_up() && !status.is_rolled_back && replica_.configuration_is_committed() &&
      !has_removed_damaged_log_) {
    remove_damaged_log();
  }
  if (const auto shortage = find_memory_shortage(); shortage && !shutdown_.in_progress()) {
    logging::log_error("cannot run node", {{"detail", *shortage}});
    return shutdown_.stop(1);
  }
  survey();
  // The configuration has other addresses if the node runs on an old copy of its data directory.
  if (status.is_caught_up() && !shutdown_.in_progress() &&
      announced_at_ != replica_.configuration_index()) {
    announce_address();
  }
}

std::optional<std::string> LocalMember::find_memory_shortage() const {
  if (replica_.service().has(ServiceState::recovering)) {
    return std::nullopt;
  }
  return find_share_shortage(options_, replica_.store().quota().status());
}

bool LocalMember::knows_size_of_store() const {
  const Service service = replica_.service();
  return !service.has(ServiceState::recovering) && !service.has(ServiceState::lagging);
}

void LocalMember::remove_damaged_log() {
  survey_task_.start_if_idle(
      [this] {
        try {
          store::log::remove_damaged_files(formation_.directory());
        } catch (const store::StoreError& error) {
          logging::log_warning("data directory problem", {{"detail", error.what()}});
        }
        return true;
      },
      [this](bool /*is_done*/) {
        has_removed_damaged_log_ = true;
        survey();  // This task has taken its turn.
      });
}

void LocalMember::on_link_rejected() {
  formation_.machine().on_link_rejected();
  survey();
}

void LocalMember::repair_record(std::function<void()> on_repaired) {
  is_record_unsaved_ = true;
  on_record_repaired_ = std::move(on_repaired);
  if (!survey_task_.running()) {
    save_in_background();
  }
}

void LocalMember::survey() {
  if (survey_task_.running()) {
    return;
  }
  formation::Survey survey = formation_.machine().begin_survey(net::instant_now(), view());
  if (survey.endpoints.empty()) {
    return decide({});
  }
  survey_task_.start_if_idle(
      [this, survey = std::move(survey)] { return run_survey(options_, survey); },
      [this](const SurveyResult& result) { decide(result); });
}

void LocalMember::decide(const SurveyResult& survey) {
  if (shutdown_.in_progress()) {
    return;
  }
  const auto [decision, explanation] = formation_.decide(view(), survey);
  dial_members();
  const formation::Action action = decision.action();
  if (action == formation::Action::exit) {  // The write below may end the process.
    logging::log_error(explanation.message, {{"detail", explanation.detail}});
  }
  const bool must_save = formation_.take_changed_record() || is_record_unsaved_;
  if (must_save && action == formation::Action::wait) {
    save_in_background();
  } else if (must_save) {  // The node must serve no client from here on.
    write_record(formation_.directory(), formation_.machine().record());
  }
  if (action == formation::Action::exit) {
    shutdown_.stop(explanation.exit_code);
  } else if (action == formation::Action::restart) {
    peers_.close();  // No node should join the cluster that this one may leave.
    shutdown_.stop_for_restart();
  } else if (!explanation.message.empty()) {
    logging::log_persistent_warning(
        {.text = explanation.message,
         .fields = {{"detail", explanation.detail}},
         .is_explained = decision.rule == formation::Rule::foreign_endpoint});
  }
}

// A slow disk must not stall the loop. No survey starts until the write has ended.
void LocalMember::save_in_background() {
  is_record_unsaved_ = false;
  survey_task_.start_if_idle(
      [this, record = formation_.machine().record()]() -> std::exception_ptr {
        try {
          write_record(formation_.directory(), record);
          return nullptr;
        } catch (const store::StoreError&) {
          return std::current_exception();
        }
      },
      [this](const std::exception_ptr& error) {
        try {
          if (error) {
            std::rethrow_exception(error);
          }
        } catch (const store::NoSpaceError& problem) {
          logging::log_persistent_warning("data directory problem",
                                          {{"detail", std::string("retrying: ") + problem.what()}});
          is_record_unsaved_ = true;  // The member outlasts a full disk or a deleted directory.
        }
        if (!is_record_unsaved_ && on_record_repaired_) {
          std::exchange(on_record_repaired_, {})();
        }
      });
}

void LocalMember::on_query(const peers::Query& encoded, const peers::QueryResponder& respond) {
  const std::optional<formation::Query> query = formation::decode_query(encoded.body);
  if (!query) {
    return;
  }
  if (encoded.sender != identity_.node) {
    formation_.machine().on_query(view(), *query);
  }
  if (!query->join || query->cluster != identity_.cluster || shutdown_.in_progress()) {
    formation::Report report = formation_.machine().report(view());
    formation::set_queried_entry(report, *query, replica_);
    return respond(formation::encode_report(std::move(report)));
  }
  const auto finish = [this, respond](const kv::Response& body) {
    formation::Report report = formation_.machine().report(view());
    formation::set_join_result(report, body);
    respond(formation::encode_report(std::move(report)));
  };
  const bool is_trusted =
      options_.authenticates_peers() || !auth_.current_state()->state.auth_enabled;
  if (query->join->id != encoded.sender ||
      !formation_.machine().admits(view(), *query, is_trusted)) {
    return finish(kv::Error{kv::ErrorCode::conflict,
                            "this server was not added; run `etcdctl member add` or `graftd client "
                            "members add` first"});
  }
  if (auth_.audits_allowed_requests()) {
    auth_.audit(
        {.kind = auth::AuditKind::allowed_action,
         .user = encoded.sender.text,
         .action = "add member " + encoded.sender.text + " at " + query->join->raft_address},
        net::instant_now());
  }
  submit_(*query->join,
          net::instant_now() + std::chrono::seconds(3),
          [finish](const replica::ClientResponse& response) { finish(response.body); });
}

// While it catches up, a node passes through configurations from before it was added.
void LocalMember::publish(etcd::LocalMemberState& state) const {
  const Member* self = known_members_.find(identity_.node);
  if (self != nullptr && self->storage_id == identity_.storage_id) {
    state.member_id = member_id_of(identity_.node, *self);
  } else if (state.member_id == 0) {
    state.member_id = member_id_of(identity_.node, {});
  }
}

void LocalMember::announce_address() {
  const Member* self = replica_.configuration().find(identity_.node);
  if (self == nullptr || self->storage_id != identity_.storage_id) {
    return;
  }
  kv::JoinRequest request = make_own_join_request(options_, identity_.storage_id);
  const bool has_moved = formation_.machine().is_moving(*self);
  if (!has_moved) {
    request.member_id = member_id_of(identity_.node, *self);
    request.raft_address = self->raft_address;
    request.peer_urls = self->peer_urls;
  }
  const bool lowers_quota =
      request.quota_bytes < self->quota_bytes ||
      std::max(request.quota_bytes, request.disk_quota_bytes) < self->total_quota_bytes();
  if (lowers_quota && !knows_size_of_store()) {
    request.quota_bytes = self->quota_bytes;
    request.strict_quota_bytes = self->strict_quota_bytes;
    request.disk_quota_bytes = self->disk_quota_bytes;
  }
  if (!has_moved && self->http_address == request.http_address &&
      self->client_urls == request.client_urls && self->quota_bytes == request.quota_bytes &&
      self->strict_quota_bytes == request.strict_quota_bytes &&
      self->disk_quota_bytes == request.disk_quota_bytes) {
    return;
  }
  announced_at_ = replica_.configuration_index();
  if (has_moved) {
    logging::log_info(
        "announcing new peer address",
        {{"address", request.raft_address}, {"previous_address", self->raft_address}});
  }
  submit_(std::move(request),
          net::instant_now() + std::chrono::minutes(1),
          [this, has_moved](const replica::ClientResponse& response) {
            const auto* error = std::get_if<kv::Error>(&response.body);
            if (error != nullptr && has_moved) {
              logging::log_warning("cluster rejected the new peer address",
                                   {{"error", error->message}});
            } else if (!std::holds_alternative<kv::AppliedResponse>(response.body)) {
              announced_at_ = {};  // on_tick() tries again.
            }
          });
}

}  // namespace graftd::node
