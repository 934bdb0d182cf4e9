#include "test/viz/raft/check/fixture.hpp"

#include "viz/raft/check/check_files.hpp"

#include <algorithm>
#include <stdexcept>

namespace graftd::test {

std::string EventTrace::format_line(const std::string& node,
                                    const std::string& type,
                                    std::uint64_t term,
                                    const std::string& details) {
  Node& state = nodes_[node];
  const std::string time = std::to_string(++time_us_);
  return "{\"v\":1,\"run\":\"r\",\"node\":\"" + node +
         "\",\"inc\":" + std::to_string(state.incarnation) +
         ",\"seq\":" + std::to_string(++state.seq) + ",\"hlc\":[" + time + ",0],\"wall\":" + time +
         ",\"type\":\"" + type + "\",\"term\":" + std::to_string(term) + ",\"d\":{" + details +
         "}}";
}

void EventTrace::emit(const std::string& node,
                      const std::string& type,
                      std::uint64_t term,
                      const std::string& details) {
  lines.push_back(format_line(node, type, term, details));
}

void EventTrace::deliver(const std::string& from,
                         const std::string& to,
                         std::uint64_t term,
                         const std::string& kind,
                         const std::string& extra_fields) {
  Node& sender = nodes_[from];
  const std::string id =
      from + "." + std::to_string(sender.incarnation) + "." + std::to_string(++sender.messages);
  const std::string rest = R"(","kind":")" + kind + "\"," + extra_fields;
  emit(from, "msg.send", term, R"("id":")" + id + R"(","to":")" + to + rest);
  emit(to,
       "msg.recv",
       term,
       R"("id":")" + id + R"(","from":")" + from + rest + R"(,"verdict":"ok","mterm":)" +
           std::to_string(term));
}

void EventTrace::restart(const std::string& node) {
  nodes_[node] = {.incarnation = nodes_[node].incarnation + 1, .seq = 0};
}

void EventTrace::start(const std::string& node,
                       std::uint64_t term,
                       const std::string& extra_fields) {
  emit(node,
       "node.start",
       term,
       R"("trace":"full","dir":"00000000000000a)" + node.substr(1) +
           R"(","config":{"voters":["n1","n2","n3"],"index":0},"restored":{"term":)" +
           std::to_string(term) + extra_fields + "}");
}

void EventTrace::start_three_nodes() {
  for (const char* node : {"n1", "n2", "n3"}) {
    start(node, 0, R"(,"last":0,"last_term":0,"tip":"0000000000000000")");
  }
}

void EventTrace::elect_n1() {
  emit("n1", "hs.persist", 1, R"("term":1,"voted_for":"n1")");
  emit("n1", "role.change", 1, R"("from":"follower","to":"candidate","tip":"0")");
  emit("n1", "vote", 1, R"("for":"n1","term":1,"granted":true,"pre":false)");
  emit("n2", "hs.persist", 1, R"("term":1,"voted_for":"n1")");
  emit("n2", "vote", 1, R"("for":"n1","term":1,"granted":true,"pre":false)");
  deliver("n2", "n1", 1, "RequestVoteReply", R"("granted":true)");
  emit("n1",
       "role.change",
       1,
       R"("from":"candidate","to":"leader","last":0,"last_term":0,"tip":"0","votes":["n1","n2"])");
}

const viz::check::Checker& EventTrace::checker() {
  if (checkers_.empty() || lines != checked_lines_) {
    std::string text;
    for (const std::string& line : lines) {
      text += line + "\n";
    }
    checked_lines_ = lines;
    checkers_.push_back(std::make_unique<viz::check::Checker>(true));
    viz::check::Recording recording;
    viz::check::FileStats stats;
    recording.add_lines(text, stats);
    viz::check::check_recording(recording, *checkers_.back());
  }
  return *checkers_.back();
}

const viz::check::Report& EventTrace::report(const std::string& property) {
  const auto& all = checker().properties();
  const auto found = std::find_if(
      all.begin(), all.end(), [&](const auto& candidate) { return candidate.name == property; });
  if (found == all.end()) {
    throw std::logic_error("there is no property " + property);
  }
  return found->report;
}

viz::check::Verdict EventTrace::verdict(const std::string& property) {
  return report(property).verdict();
}

}  // namespace graftd::test
