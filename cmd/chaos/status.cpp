#include "cmd/chaos/status.hpp"

#include "cmd/chaos/host.hpp"
#include "cmd/chaos/plan.hpp"
#include "cmd/chaos/tool_errors.hpp"

#include <boost/json.hpp>

#include <algorithm>

namespace graftd::chaos {

namespace json = boost::json;

// ---- our faults ----

namespace {

class Kernel {
 public:
  explicit Kernel(Host& host) {
    try {
      qdiscs_ = read_qdiscs(host, "");
    } catch (const ChaosError& error) {
      complaint_ = error.what();
    }
    const Outcome table =
        host.run({.words = {"nft", "-j", "list", "table", "inet", std::string(nft_table)}});
    if (table.end == Outcome::End::exited && table.status == 0) {
      cuts_ = parse_cut_counters(table.out);
    }
  }

  void fill_in(FaultStatus& status, const std::vector<Fault>& active) const {
    const Fault& fault = status.record.fault;
    if (const auto* shaping = std::get_if<Shaping>(&fault.body)) {
      if (fault.out.on) {
        add(status, departures_of(fault, *shaping, active));
      }
      if (fault.in.on && !shaping->drop_arrivals) {
        add(status, root_of(std::string(ifb_device)));
      }
    } else if (const auto counter = cuts_.find(fault.id); counter != cuts_.end()) {
      status.in_force = true;
      status.packets += counter->second;
      status.drops += counter->second;
    }
  }

  const std::vector<QdiscReport>& qdiscs() const { return qdiscs_; }

  const std::string& complaint() const { return complaint_; }

 private:
  const QdiscReport* root_of(const std::string& device) const {
    const auto found = std::ranges::find_if(
        qdiscs_, [&](const QdiscReport& report) { return report.root && report.device == device; });
    return found == qdiscs_.end() ? nullptr : &*found;
  }

  const QdiscReport* departures_of(const Fault& fault,
                                   const Shaping& shaping,
                                   const std::vector<Fault>& active) const {
    const QdiscReport* root = root_of(shaping.device);
    if (root == nullptr || shaping.bare || shaping.every_frame) {
      return root != nullptr && root->qdisc.kind == "netem" ? root : nullptr;
    }
    // The bands of the tree are in the order of the records.
    const std::vector<Fault> siblings = departing(active, shaping.device, "");
    const auto position = std::ranges::find(siblings, fault.id, &Fault::id) - siblings.begin();
    const std::string parent = band_of(root->qdisc.handle, static_cast<std::size_t>(position));
    const auto found = std::ranges::find_if(qdiscs_, [&](const QdiscReport& report) {
      return report.device == shaping.device && report.parent == parent;
    });
    return found == qdiscs_.end() ? nullptr : &*found;
  }

  static void add(FaultStatus& status, const QdiscReport* report) {
    if (report != nullptr && report->qdisc.kind == "netem") {
      status.in_force = true;
      status.packets += report->packets;
      status.drops += report->drops;
      status.waiting += report->waiting;
    }
  }

  std::vector<QdiscReport> qdiscs_;
  std::map<std::string, std::uint64_t> cuts_;
  std::string complaint_;
};

std::vector<FaultStatus> statuses(const Kernel& kernel, Host& host, const RecordFolder& folder) {
  std::vector<FaultStatus> found;
  std::vector<Fault> active;
  for (Record& record : folder.load().records) {
    const bool here = record.network_namespace == host.network_namespace();
    if (here) {
      active.push_back(record.fault);
    }
    found.push_back({.record = std::move(record), .here = here});
  }
  for (FaultStatus& status : found) {
    if (status.here) {
      kernel.fill_in(status, active);
    }
  }
  return found;
}

std::string time_left(const Record& record, std::int64_t now_ms) {
  if (!record.expires_ms) {
    return "until cleared";
  }
  const std::int64_t seconds = (*record.expires_ms - now_ms + 999) / 1000;
  return seconds <= 0 ? "expired" : std::to_string(seconds) + " s left";
}

json::object to_object(const FaultStatus& status, std::int64_t now_ms) {
  const Record& record = status.record;
  json::object object = {{"id", record.fault.id},
                         {"kind", record.fault.kind},
                         {"text", describe(record.fault)},
                         {"in_force", status.in_force},
                         {"here", status.here},
                         {"began_ms", record.began_ms},
                         {"packets", status.packets},
                         {"drops", status.drops},
                         {"waiting", status.waiting}};
  if (record.expires_ms) {
    object["left_ms"] = std::max<std::int64_t>(0, *record.expires_ms - now_ms);
  }
  json::array undo;
  for (const std::string& line : record.undo) {
    undo.emplace_back(line);
  }
  object["undo"] = std::move(undo);
  return object;
}

std::string to_line(const FaultStatus& status, std::int64_t now_ms) {
  std::string line = status.record.fault.id + "  " + describe(status.record.fault) + ", " +
                     time_left(status.record, now_ms);
  if (!status.here) {
    return line + ", in another network namespace";
  }
  if (!status.in_force) {
    return line + ", NOT found in the kernel (removed externally, or unreadable)";
  }
  return line + ", matched " + std::to_string(status.packets) + " packets, dropped " +
         std::to_string(status.drops) + ", queued " + std::to_string(status.waiting);
}

}  // namespace

std::vector<FaultStatus> read_status(Host& host, const RecordFolder& folder) {
  return statuses(Kernel(host), host, folder);
}

Exit show_status(Host& host, const RecordFolder& folder, const Voice& voice) {
  const Kernel kernel(host);
  const std::vector<FaultStatus> found = statuses(kernel, host, folder);
  const std::int64_t now_ms = host.now_ms();
  if (!kernel.complaint().empty()) {
    voice.err << "graftd chaos: " << kernel.complaint() << "\n";
  }
  for (const std::string& path : folder.load().unreadable) {
    voice.err << "graftd chaos: " << path << " is not a valid fault record\n";
  }
  if (voice.json) {
    json::array faults;
    for (const FaultStatus& status : found) {
      faults.push_back(to_object(status, now_ms));
    }
    voice.out << json::serialize(json::object{{"faults", faults}}) << "\n";
    return Exit::done;
  }
  for (const FaultStatus& status : found) {
    voice.out << to_line(status, now_ms) << "\n";
  }
  if (found.empty()) {
    voice.out << "no active faults\n";
  }
  for (const QdiscReport& report : kernel.qdiscs()) {
    const bool suspicious = report.root && (is_ours(report.qdisc) || report.qdisc.kind == "netem");
    const bool recorded = std::ranges::any_of(found, [&](const FaultStatus& status) {
      const auto* shaping = std::get_if<Shaping>(&status.record.fault.body);
      return status.here && shaping != nullptr &&
             (shaping->device == report.device || report.device == ifb_device);
    });
    if (suspicious && !recorded) {
      voice.out << report.device << "  " << report.qdisc.kind << " " << report.qdisc.handle
                << " without a record"
                << (is_ours(report.qdisc) ? "; `graftd chaos clear` removes it"
                                          : ", not created by graftd")
                << "\n";
    }
  }
  return Exit::done;
}

// ---- what tc and nft tell ----

namespace {

std::string text_at(const json::object& object, std::string_view key, std::string otherwise) {
  const json::value* value = object.if_contains(key);
  return value != nullptr && value->is_string() ? json::value_to<std::string>(*value) : otherwise;
}

std::uint64_t number_at(const json::object& object, std::string_view key) {
  const json::value* value = object.if_contains(key);
  return value != nullptr && value->is_number() ? value->to_number<std::uint64_t>() : 0;
}

bool is_true(const json::object& object, std::string_view key) {
  const json::value* value = object.if_contains(key);
  return value != nullptr && value->is_bool() && value->as_bool();
}

QdiscReport report_of(const json::object& object, const std::string& device) {
  return {.device = text_at(object, "dev", device),
          .qdisc = {.kind = text_at(object, "kind", ""), .handle = text_at(object, "handle", "0:")},
          .parent = text_at(object, "parent", ""),
          .root = is_true(object, "root"),
          .packets = number_at(object, "packets"),
          .bytes = number_at(object, "bytes"),
          .drops = number_at(object, "drops"),
          .waiting = number_at(object, "qlen")};
}

// The rule's mark and what its counter says.
void add_rule(std::map<std::string, std::uint64_t>& counters, const json::object& rule) {
  const std::string comment = text_at(rule, "comment", "");
  const json::value* expressions = rule.if_contains("expr");
  if (!comment.starts_with("id=") || expressions == nullptr || !expressions->is_array()) {
    return;
  }
  std::uint64_t& sum = counters[comment.substr(3)];
  for (const json::value& expression : expressions->get_array()) {
    const json::object* object = expression.if_object();
    const json::value* counter = object == nullptr ? nullptr : object->if_contains("counter");
    if (counter != nullptr && counter->is_object()) {
      sum += number_at(counter->get_object(), "packets");
    }
  }
}

bool has_device(Host& host, std::string_view device) {
  const std::vector<std::string> devices = host.devices();
  return std::ranges::find(devices, device) != devices.end();
}

}  // namespace

std::optional<std::vector<QdiscReport>> parse_qdiscs(const std::string& text,
                                                     const std::string& device) {
  boost::system::error_code error;
  const json::value value = json::parse(text, error);
  if (error || !value.is_array()) {
    return std::nullopt;
  }
  std::vector<QdiscReport> reports;
  for (const json::value& line : value.get_array()) {
    if (line.is_object()) {
      reports.push_back(report_of(line.get_object(), device));
    }
  }
  return reports;
}

std::map<std::string, std::uint64_t> parse_cut_counters(const std::string& text) {
  std::map<std::string, std::uint64_t> counters;
  boost::system::error_code error;
  const json::value value = json::parse(text, error);
  const json::object* top = error ? nullptr : value.if_object();
  const json::value* lines = top == nullptr ? nullptr : top->if_contains("nftables");
  if (lines == nullptr || !lines->is_array()) {
    return counters;
  }
  for (const json::value& line : lines->get_array()) {
    const json::object* object = line.if_object();
    const json::value* rule = object == nullptr ? nullptr : object->if_contains("rule");
    if (rule != nullptr && rule->is_object()) {
      add_rule(counters, rule->get_object());
    }
  }
  return counters;
}

std::vector<QdiscReport> read_qdiscs(Host& host, const std::string& device) {
  Command command{.words = {"tc", "-j", "-s", "qdisc", "show"}};
  if (!device.empty()) {
    command.words.insert(command.words.end(), {"dev", device});
  }
  const Outcome outcome = host.run(command);
  if (outcome.end != Outcome::End::exited || outcome.status != 0) {
    const Explanation explanation = explain(command, outcome);
    throw ChaosError(explanation.harmless ? Exit::not_found : explanation.exit,
                     explanation.sentence);
  }
  const auto reports = parse_qdiscs(outcome.out, device);
  if (!reports) {
    throw ChaosError(Exit::unsupported,
                     "tc -j did not print JSON; iproute2 4.16 or later is required");
  }
  return *reports;
}

Observed observe(Host& host, const std::string& device, std::vector<Fault> active) {
  Observed observed;
  observed.active = std::move(active);
  for (const QdiscReport& report : read_qdiscs(host, device)) {
    if (report.root) {
      observed.root = report.qdisc;
    }
    observed.clsact = observed.clsact || report.qdisc.kind == "clsact";
    observed.ingress = observed.ingress || report.qdisc.kind == "ingress";
  }
  if (has_device(host, ifb_device)) {
    observed.ifb = Qdisc{};
    for (const QdiscReport& report : read_qdiscs(host, std::string(ifb_device))) {
      if (report.root) {
        observed.ifb = report.qdisc;
      }
    }
  }
  return observed;
}

}  // namespace graftd::chaos
