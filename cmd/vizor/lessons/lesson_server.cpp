#include "cmd/vizor/lessons/lesson_server.hpp"

#include "core/overloaded.hpp"
#include "net/encoding/json_text.hpp"
#include "net/rest/responses.hpp"
#include "net/rest/routes.hpp"
#include "viz/json_value.hpp"
#include "viz/server/ui_commands.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/json/monotonic_resource.hpp>
#include <fmt/core.h>

#include <algorithm>
#include <optional>
#include <utility>

namespace graftd::lessons {

namespace {

constexpr Duration advance_interval = std::chrono::milliseconds(25);
// The most simulated time that one advance() covers when it catches up after this process was
// suspended. This bounds the size of one delivery to vizor.
constexpr Duration advance_step_max = std::chrono::milliseconds(250);

boost::json::object answer_json(const QuizAnswer& answer) {
  boost::json::object object{{"text", answer.text}, {"why", answer.explanation}};
  if (answer.is_correct) {
    object["right"] = true;
  }
  return object;
}

// `times` are those of LessonRunner::times(), and `start_us` is the Unix time of simulated time 0.
boost::json::object lesson_json(const Lesson& lesson,
                                const std::vector<Duration>& times,
                                std::int64_t start_us) {
  return {
      {"id", lesson.id},
      {"title", lesson.title},
      {"text", lesson.text},
      {"do", lesson.action_label},
      {"steps", viz::to_json_array(lesson.steps, [](const LessonStep& step) { return step.text; })},
      {"times", viz::to_json_array(times, [&](Duration time) { return start_us + time.count(); })},
      {"question", lesson.question},
      {"replies", viz::to_json_array(lesson.answers, answer_json)}};
}

// Builds a response in the format that the web UI gets for a command on real nodes.
http::Response command_response(std::string command,
                                const std::string& text,
                                bool succeeded = true) {
  return http::json_response(
      200,
      viz::server::to_json(
          {.command = std::move(command), .exit_code = succeeded ? 0 : 1, .output = text + "\n"}));
}

std::string describe_write_result(const std::optional<kv::Response>& response) {
  if (!response) {
    return "the node went down before it responded: the outcome is unknown";
  }
  return std::visit(Overloaded{[](const kv::AppliedResponse&) { return std::string("committed"); },
                               [](const kv::Error& error) { return "rejected: " + error.message; },
                               [](const kv::UnknownOutcome& unknown) {
                                 return "outcome unknown: " + unknown.message;
                               },
                               [](const auto&) { return std::string("unexpected response"); }},
                    *response);
}

// A command that acts on one node. `result` follows the node's name in the response text.
struct NodeAction {
  std::string_view name;
  void (*apply)(SmallCluster& cluster, std::size_t node_index);
  std::string_view result;
};

constexpr NodeAction node_actions[] = {
    {"kill",
     [](SmallCluster& cluster, std::size_t node_index) { cluster.stop(node_index); },
     "is down"},
    {"start",
     [](SmallCluster& cluster, std::size_t node_index) { cluster.start(node_index); },
     "is running"},
    {"pause",
     [](SmallCluster& cluster, std::size_t node_index) { cluster.pause(node_index); },
     "is paused"},
    {"resume",
     [](SmallCluster& cluster, std::size_t node_index) { cluster.resume(node_index); },
     "has resumed"},
    {"isolate",
     [](SmallCluster& cluster, std::size_t node_index) { cluster.partition(node_index); },
     "is partitioned"},
    {"clear",
     [](SmallCluster& cluster, std::size_t node_index) { cluster.restore(node_index); },
     "is running and connected"},
};

}  // namespace

LessonServer::LessonServer(boost::asio::io_context& loop, viz::sources::Env env)
    : env_(std::move(env)),
      start_us_(env_.now_us() - SmallCluster::bootstrap_time.count()),
      cluster_(Duration(start_us_),
               [this](const sim::EventLine& line) {
                 pending_lines_ += line.text;
                 pending_lines_ += '\n';
               }),
      runner_(cluster_),
      timer_(loop) {
  cluster_.run_until(SmallCluster::bootstrap_time);
  advance();
}

void LessonServer::schedule_advance(Duration delay) {
  timer_.expires_after(delay);
  timer_.async_wait([this, alive = std::weak_ptr(alive_)](const boost::system::error_code& ec) {
    if (!ec && !alive.expired()) {
      advance();
    }
  });
}

void LessonServer::advance() {
  const Duration target_time(env_.now_us() - start_us_);
  if (pending_lines_.empty()) {
    cluster_.run_until(std::min(target_time, cluster_.now() + advance_step_max));
    runner_.poll();
  }
  if (!pending_lines_.empty() && !delivery_in_flight_) {
    delivery_in_flight_ = env_.deliver(pending_lines_, [this, alive = std::weak_ptr(alive_)] {
      if (!alive.expired()) {
        delivery_in_flight_ = false;
      }
    });
    if (delivery_in_flight_) {
      pending_lines_.clear();
    }
  }
  const bool is_lagging = target_time - cluster_.now() > advance_step_max;
  schedule_advance(is_lagging ? std::chrono::milliseconds(1) : advance_interval);
}

std::string LessonServer::lessons_json() const {
  boost::json::object body;
  body["lessons"] = viz::to_json_array(all_lessons(), [&](const Lesson& lesson) {
    return lesson_json(lesson, runner_.times(lesson), start_us_);
  });
  body["nodes"] = viz::to_json_array(cluster_.names(), viz::string_value);
  if (runner_.current() != nullptr) {
    body["running"] = runner_.current()->id;
  }
  if (runner_.is_preparing()) {
    body["prepares"] = true;
  }
  return net::to_json_text(body);
}

void LessonServer::handle_command(std::string_view body, const Responder& respond) {
  if (command_count_ == commands_max) {
    return respond(
        http::json_error(409,
                         "conflict",
                         "the simulated cluster has reached its limit of 10000 commands; "
                         "restart the program that serves this page"));
  }
  boost::json::monotonic_resource storage;
  const std::optional<boost::json::value> value = viz::parse_json(body, &storage);
  if (!value || !value->is_object()) {
    return respond(
        http::bad_request(R"(expected a JSON object such as {"action":"kill","node":"node0"})"));
  }
  ++command_count_;
  const boost::json::object& request = value->get_object();
  const std::string_view action = viz::get_string(request, "action");
  if (action == "lesson") {
    return respond(begin_lesson(viz::get_string(request, "lesson")));
  }
  if (action == "put") {
    return write(viz::get_string(request, "key"), viz::get_string(request, "value"), respond);
  }
  if (action == "add") {
    const std::size_t nodes_before = cluster_.names().size();
    const std::string name = cluster_.node(cluster_.add_node()).id().text;
    return respond(
        command_response("add",
                         cluster_.names().size() > nodes_before
                             ? name + " joins"
                             : "the cluster is full, so " + name + " leaves and joins again"));
  }
  respond(apply_node_action(
      action, viz::get_string(request, "node"), viz::get_string(request, "peer")));
}

void LessonServer::read_store(http::Request request, const Responder& respond) {
  auto parsed = rest::parse_request(std::move(request), {});
  if (auto* error = std::get_if<http::Response>(&parsed)) {
    return respond(std::move(*error));
  }
  auto& call = std::get<rest::Call>(parsed);
  const std::optional<std::size_t> leader = cluster_.leader();
  if (!call.request) {
    return respond(http::json_error(404, "no_store", "the simulated cluster has no real clients"));
  }
  if (!leader) {
    return respond(http::json_error(502, "cluster_unavailable", "the cluster has no leader"));
  }
  cluster_.read(
      *leader,
      *std::move(call.request),
      [route = call.route, respond](const std::optional<kv::Response>& response) {
        respond(response ? rest::render_response(route, {.body = *response}, {})
                         : http::json_error(502, "cluster_unavailable", "the leader went down"));
      });
}

http::Response LessonServer::begin_lesson(std::string_view id) {
  const Lesson* lesson = find_lesson(id);
  if (lesson == nullptr) {
    return http::bad_request("unknown lesson; GET /api/lessons lists the lessons");
  }
  runner_.begin(*lesson);
  return command_response("lesson " + std::string(id), std::string(lesson->action_label));
}

void LessonServer::write(std::string_view key, std::string_view value, const Responder& respond) {
  if (key.empty() || key.size() > text_bytes_max || value.size() > text_bytes_max) {
    return respond(http::bad_request("put needs a key and a value of at most 100 bytes"));
  }
  const std::string command = fmt::format("put {} {}", key, value);
  const std::optional<std::size_t> leader = cluster_.leader();
  if (!leader) {
    return respond(command_response(command, "rejected: no leader", false));
  }
  cluster_.write(*leader,
                 {std::string(key), std::string(value)},
                 [command, respond](const std::optional<kv::Response>& response) {
                   const bool succeeded =
                       response && std::holds_alternative<kv::AppliedResponse>(*response);
                   respond(command_response(command, describe_write_result(response), succeeded));
                 });
}

http::Response LessonServer::apply_node_action(std::string_view action,
                                               std::string_view node,
                                               std::string_view peer) {
  const std::optional<std::size_t> node_index = cluster_.find_node(node);
  const std::optional<std::size_t> peer_index = cluster_.find_node(peer);
  const auto* node_action = std::find_if(
      std::begin(node_actions), std::end(node_actions), [&](const NodeAction& candidate) {
        return candidate.name == action;
      });
  if (action != "cut" && node_action == std::end(node_actions)) {
    return http::bad_request(
        "action must be lesson, put, add, kill, start, pause, resume, isolate, cut or "
        "clear; for other faults, such as delay, use graftd chaos on real nodes");
  }
  if (!node_index || (action == "cut" && (!peer_index || peer_index == node_index))) {
    return http::bad_request("unknown node or peer; use a name shown in the web UI, such as node0");
  }
  const std::string command = fmt::format("{} {}", action, node);
  if (action == "cut") {
    cluster_.partition(*node_index, peer_index);
    return command_response(fmt::format("{} {}", command, peer), "the nodes are partitioned");
  }
  node_action->apply(cluster_, *node_index);
  return command_response(command, fmt::format("{} {}", node, node_action->result));
}

std::unique_ptr<viz::server::LessonCluster> make_lesson_server(boost::asio::io_context& loop,
                                                               viz::sources::Env env) {
  return std::make_unique<LessonServer>(loop, std::move(env));
}

}  // namespace graftd::lessons
