#include "cmd/lessons/lesson_server.hpp"

#include "core/json_writer.hpp"
#include "core/overloaded.hpp"
#include "viz/json_value.hpp"
#include "viz/server/ui_commands.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/json/monotonic_resource.hpp>

#include <algorithm>
#include <optional>
#include <utility>

namespace graftd::sim {

namespace {

constexpr Duration look_interval = std::chrono::milliseconds(25);
// Of simulated time at once, when this process has stood still: so much is handed over in one
// piece.
constexpr Duration stretch_max = std::chrono::milliseconds(250);

void append_lesson(std::string& out, const Lesson& lesson, std::size_t seen) {
  out += "{\"id\":";
  append_json_string(out, lesson.id);
  append_field(out, "title", lesson.title);
  append_field(out, "text", lesson.text);
  append_field(out, "do", lesson.deed);
  out += ",\"steps\":[";
  append_list(out, lesson.steps, [&](const Step& step) {
    out += "{\"text\":";
    append_json_string(out, step.text);
    out +=
        &step - lesson.steps.data() < static_cast<std::ptrdiff_t>(seen) ? ",\"seen\":true}" : "}";
  });
  out += ']';
  append_field(out, "question", lesson.question);
  out += ",\"replies\":[";
  append_list(out, lesson.replies, [&](const Reply& reply) {
    out += "{\"text\":";
    append_json_string(out, reply.text);
    append_field(out, "why", reply.why);
    out += reply.right ? ",\"right\":true}" : "}";
  });
  out += "]}";
}

// As pages get it of a command for real nodes.
HttpResponse said(std::string command, std::string text, bool done = true) {
  return json_response(
      200,
      viz::to_json({.command = std::move(command), .exit = done ? 0 : 1, .said = text + "\n"}));
}

std::string words_for(const std::optional<Outcome>& outcome) {
  if (!outcome) {
    return "the node went down before it responded: the outcome is unknown";
  }
  return std::visit(overloaded{[](const Applied&) { return std::string("committed"); },
                               [](const Refused& it) { return "rejected: " + it.message; },
                               [](const Unknown& it) { return "outcome unknown: " + it.message; },
                               [](const auto&) { return std::string("unexpected response"); }},
                    *outcome);
}

struct Treatment {
  std::string_view verb;
  void (*act)(SmallCluster& cluster, std::size_t number);
  std::string_view result;
};

constexpr Treatment treatments[] = {
    {"kill", [](SmallCluster& it, std::size_t number) { it.stop(number); }, "is down"},
    {"start", [](SmallCluster& it, std::size_t number) { it.start(number); }, "is running"},
    {"pause", [](SmallCluster& it, std::size_t number) { it.pause(number); }, "is paused"},
    {"resume", [](SmallCluster& it, std::size_t number) { it.resume(number); }, "has resumed"},
    {"isolate", [](SmallCluster& it, std::size_t number) { it.cut_off(number); }, "is partitioned"},
    {"clear",
     [](SmallCluster& it, std::size_t number) { it.mend(number); },
     "is running and connected"},
};

}  // namespace

LessonRoom::LessonRoom(boost::asio::io_context& loop, viz::SourceWorld world)
    : world_(std::move(world)),
      start_us_(world_.now_us() - SmallCluster::founding.count()),
      cluster_(Duration(start_us_),
               [this](const ToldLine& line) {
                 lines_ += line.text;
                 lines_ += '\n';
               }),
      course_(cluster_),
      timer_(loop) {
  cluster_.run_until(SmallCluster::founding);
  go_on();
}

void LessonRoom::arm(Duration delay) {
  timer_.expires_after(delay);
  timer_.async_wait([this, alive = std::weak_ptr(alive_)](const boost::system::error_code& ec) {
    if (!ec && !alive.expired()) {
      go_on();
    }
  });
}

void LessonRoom::go_on() {
  const Duration present(world_.now_us() - start_us_);
  if (lines_.empty()) {
    cluster_.run_until(std::min(present, cluster_.now() + stretch_max));
    course_.look();
  }
  if (!lines_.empty() && !reading_) {
    reading_ = world_.deliver(lines_, [this, alive = std::weak_ptr(alive_)] {
      if (!alive.expired()) {
        reading_ = false;
      }
    });
    if (reading_) {
      lines_.clear();
    }
  }
  const bool behind = present - cluster_.now() > stretch_max;
  arm(behind ? std::chrono::milliseconds(1) : look_interval);
}

std::string LessonRoom::lessons() const {
  std::string out = "{\"lessons\":[";
  append_list(out, all_lessons(), [&](const Lesson& lesson) {
    append_lesson(out, lesson, course_.seen(lesson));
  });
  out += ']';
  out += ",\"nodes\":[";
  append_list(
      out, cluster_.names(), [&](const std::string& name) { append_json_string(out, name); });
  out += ']';
  if (course_.running() != nullptr) {
    append_field(out, "running", course_.running()->id);
  }
  return out + (course_.prepares() ? ",\"prepares\":true}" : "}");
}

void LessonRoom::command(std::string_view body, const Respond& respond) {
  if (commands_ == commands_max) {
    return respond(json_error(409,
                              "conflict",
                              "the simulated cluster has reached its limit of 10000 commands; "
                              "stop graftd vizor lessons with Ctrl-C and start it again"));
  }
  boost::json::monotonic_resource storage;
  const std::optional<boost::json::value> value = viz::parse_json(body, &storage);
  if (!value || !value->is_object()) {
    return respond(
        bad_request(R"(expected a JSON object such as {"action":"kill","node":"node0"})"));
  }
  ++commands_;
  const boost::json::object& wish = value->get_object();
  const std::string_view verb = viz::text_of(wish, "action");
  if (verb == "lesson") {
    return respond(begin_lesson(viz::text_of(wish, "lesson")));
  }
  if (verb == "put") {
    return write(viz::text_of(wish, "key"), viz::text_of(wish, "value"), respond);
  }
  if (verb == "add") {
    return respond(said("add", cluster_.server(cluster_.add()).id().text + " joins"));
  }
  respond(treat(verb, viz::text_of(wish, "node"), viz::text_of(wish, "peer")));
}

HttpResponse LessonRoom::begin_lesson(std::string_view id) {
  const Lesson* lesson = find_lesson(id);
  if (lesson == nullptr) {
    return bad_request("unknown lesson; GET /api/lessons lists the lessons");
  }
  course_.begin(*lesson);
  return said("lesson " + std::string(id), std::string(lesson->deed));
}

void LessonRoom::write(std::string_view key, std::string_view value, const Respond& respond) {
  if (key.empty() || key.size() > text_bytes_max || value.size() > text_bytes_max) {
    return respond(bad_request("put needs a key and a value of at most 100 bytes"));
  }
  const std::string command = "put " + std::string(key) + " " + std::string(value);
  const std::optional<std::size_t> leader = cluster_.leader();
  if (!leader) {
    return respond(said(command, "rejected: no leader", false));
  }
  cluster_.write(*leader,
                 {std::string(key), std::string(value)},
                 [command, respond](const std::optional<Outcome>& outcome) {
                   const bool done = outcome && std::holds_alternative<Applied>(*outcome);
                   respond(said(command, words_for(outcome), done));
                 });
}

HttpResponse LessonRoom::treat(std::string_view verb,
                               std::string_view node,
                               std::string_view peer) {
  const std::optional<std::size_t> number = cluster_.number_called(node);
  const std::optional<std::size_t> other = cluster_.number_called(peer);
  const auto* treatment = std::find_if(std::begin(treatments),
                                       std::end(treatments),
                                       [&](const Treatment& it) { return it.verb == verb; });
  if (verb != "cut" && treatment == std::end(treatments)) {
    return bad_request(
        "action must be lesson, put, add, kill, start, pause, resume, isolate, cut or "
        "clear; for other faults, such as delay, use graftd chaos on real nodes");
  }
  if (!number || (verb == "cut" && (!other || other == number))) {
    return bad_request("unknown node or peer; use a name shown in the web UI, such as node0");
  }
  const std::string command = std::string(verb) + " " + std::string(node);
  if (verb == "cut") {
    cluster_.cut_off(*number, other);
    return said(command + " " + std::string(peer), "the nodes are partitioned");
  }
  treatment->act(cluster_, *number);
  return said(command, std::string(node) + " " + std::string(treatment->result));
}

}  // namespace graftd::sim
