#include "viz/eventlog/health_json.hpp"

#include "core/json_writer.hpp"

#include <algorithm>

namespace graftd::viz {

namespace {

constexpr std::string_view separator = " · ";

std::string_view name_of(Alive alive) {
  switch (alive) {
    case Alive::up:
      return "up";
    case Alive::silent:
      return "silent";
    case Alive::stopped:
      return "stopped";
  }
  return "";
}

// The state as of a time, and as the story tells it, where there is one.
class Telling {
 public:
  Telling(const View& view, const story::Story* story, std::int64_t now_us)
      : view_(view), story_(story), now_us_(now_us) {}

  // What the others say of a node, the story knows at once, and the view not at all.
  Alive alive(const std::string& name, const NodeState& node) const {
    using Is = story::MemberState::Is;
    const story::MemberState* told = told_of(name);
    if (told == nullptr || told->is == Is::unknown || told->is == Is::absent) {
      return viz::alive(node, now_us_);
    }
    const bool is_up = told->is != Is::down && !told->stands_still;
    return is_up ? Alive::up : node.stopped ? Alive::stopped : Alive::silent;
  }

  // Who leads the highest term among those that are up; empty: nobody.
  std::string leader() const {
    std::string leader;
    std::uint64_t term = 0;
    for (const auto& [name, node] : view_.nodes()) {
      if (node.role == "leader" && alive(name, node) == Alive::up &&
          (leader.empty() || node.term > term)) {
        leader = name;
        term = node.term;
      }
    }
    return leader;
  }

  // "node0 is down. node2 leads · 2 of 3 up · 15 committed"
  std::string text() const {
    std::string text;
    for (const story::Text& sentence : story_->now.head) {
      text += (text.empty() ? "" : " ") + to_text(sentence);
    }
    if (view_.nodes().empty()) {
      return text;
    }
    if (text.ends_with('.')) {
      text.pop_back();
    }
    text += std::string(separator) + census() + std::string(separator);
    text += std::to_string(highest(view_, &NodeState::commit)) + " committed";
    return text + faults();
  }

 private:
  const story::MemberState* told_of(const std::string& name) const {
    if (story_ == nullptr) {
      return nullptr;
    }
    const std::vector<std::string>& members = story_->members;
    const auto place =
        static_cast<std::size_t>(std::find(members.begin(), members.end(), name) - members.begin());
    const story::States& states = story_->now.states;
    return place < states.size() ? &states[place] : nullptr;
  }

  std::string census() const {
    const std::vector<std::string> voters = view_.voters();
    const auto up = std::count_if(voters.begin(), voters.end(), [&](const std::string& name) {
      const auto node = view_.nodes().find(name);
      return node != view_.nodes().end() && alive(name, node->second) == Alive::up;
    });
    return std::to_string(up) + " of " + std::to_string(voters.size()) + " up";
  }

  std::string faults() const {
    std::string kinds;
    for (const FaultChange& fault : view_.faults()) {
      if (kinds.find(fault.kind) == std::string::npos) {
        kinds += (kinds.empty() ? "" : ", ") + (fault.kind.empty() ? "a fault" : fault.kind);
      }
    }
    return kinds.empty() ? kinds : std::string(separator) + kinds + " active";
  }

  const View& view_;
  const story::Story* story_;
  std::int64_t now_us_;
};

// The name of a node; null for nobody.
void append_node_name(std::string& out, const std::string& field, const std::string& value) {
  if (value.empty()) {
    out += ",\"" + field + "\":null";
  } else {
    append_field(out, field, value);
  }
}

void append_node(std::string& out, const NodeState& node, Alive alive) {
  out += "{\"role\":";
  append_ascii(out, node.role);
  append_field(out, "term", node.term);
  append_field(out, "commit", node.commit);
  append_field(out, "applied", node.applied);
  append_field(out, "last", node.last);
  append_node_name(out, "leader", node.leader);
  append_node_name(out, "vote", node.vote);
  append_field(out, "alive", name_of(alive));
  append_field(out, "inc", node.incarnation);
  out += node.inferred ? ",\"inferred\":true" : ",\"inferred\":false";
  append_field(out, "last_seen", static_cast<std::uint64_t>(node.last_seen_us));
  out += '}';
}

void append_fault(std::string& out, const FaultChange& fault) {
  out += "{\"id\":";
  append_ascii(out, fault.id);
  append_field(out, "kind", fault.kind);
  out += ",\"nodes\":[";
  append_list(out, fault.nodes, [&](const std::string& node) { append_ascii(out, node); });
  out += ']';
  append_field(out, "text", fault.text);
  out += '}';
}

void append_counters(std::string& out, const Counters& counters) {
  out += "{\"events\":";
  append_number(out, counters.events);
  append_field(out, "duplicates", counters.duplicates);
  append_field(out, "malformed", counters.malformed);
  append_field(out, "gaps", counters.gaps);
  append_field(out, "late", counters.late);
  if (counters.refused > 0) {
    append_field(out, "refused", counters.refused);
  }
  out += '}';
}

void append_violation(std::string& out, const Violation& violation) {
  out += "{\"rule\":";
  append_ascii(out, violation.rule);
  append_field(out, "text", violation.text);
  append_field(out, "n", violation.number);
  out += '}';
}

}  // namespace

std::string state_json(const View& view, std::int64_t now_us, const story::Story* story) {
  const Telling telling(view, story, now_us);
  std::string out = "{\"verdict\":{\"level\":";
  append_ascii(out, story == nullptr ? "warn" : name_of(story->now.level));
  append_field(out, "text", story == nullptr ? std::string() : telling.text());
  out += '}';
  append_node_name(out, "leader", telling.leader());
  append_field(out, "term", highest(view, &NodeState::term));
  append_field(out, "commit", highest(view, &NodeState::commit));
  out += ",\"nodes\":{";
  append_list(out, view.nodes(), [&](const auto& node) {
    append_ascii(out, node.first);
    out += ':';
    append_node(out, node.second, telling.alive(node.first, node.second));
  });
  out += "},\"faults\":[";
  append_list(out, view.faults(), [&](const FaultChange& fault) { append_fault(out, fault); });
  out += "],\"counters\":";
  append_counters(out, view.counters());
  out += ",\"violations\":[";
  append_list(out, view.violations(), [&](const Violation& it) { append_violation(out, it); });
  return out + "]}";
}

}  // namespace graftd::viz
