#include "test/viz/explain/fixture.hpp"

#include "test/viz/fixture.hpp"
#include "viz/explain/summary.hpp"
#include "viz/timeline/timeline_builder.hpp"

#include <algorithm>
#include <filesystem>
#include <variant>

namespace graftd::test {

namespace {

using namespace viz::story;

std::string joined(const std::vector<std::string>& names) {
  std::string text;
  for (const std::string& name : names) {
    text += name + ",";
  }
  return text;
}

std::string number(auto value) { return std::to_string(static_cast<std::uint64_t>(value)); }

struct Written {
  std::string operator()(const Started& it) const {
    return "started " + number(it.had_data) + " " + joined(it.voters);
  }

  std::string operator()(const Ended& it) const { return "ended " + number(it.why) + it.error; }

  std::string operator()(const RoleTaken& it) const {
    return "role " + number(it.role) + " why " + number(it.why) + " " + it.by + joined(it.votes);
  }

  std::string operator()(const Follows& it) const { return "follows " + it.leader; }

  std::string operator()(const VoteAnswered& it) const {
    return "vote " + it.candidate + " " + number(it.refusal) + " " + number(it.lacks);
  }

  std::string operator()(const Connection& it) const {
    return "connection " + it.peer + " " + number(it.up) + " " + number(it.loss);
  }

  std::string operator()(const Transfer& it) const {
    return "transfer " + it.to + " " + number(it.phase);
  }

  std::string operator()(const MembersChanged& it) const {
    return "members " + joined(it.added) + "-" + joined(it.removed) + " " + joined(it.voters);
  }

  template <class Other>
  std::string operator()(const Other&) const {
    return "other";
  }
};

}  // namespace

ReadLogs read_logs(const std::vector<LogFile>& files) {
  viz::foreign::Logs logs({.now_us = log_now_us});
  for (const LogFile& file : files) {
    logs.open(file.name);
    logs.put(file.text);
  }
  logs.finish();
  ReadLogs read;
  Teller teller;
  logs.each_sign([&](const Sign& sign) {
    teller.take(sign);
    read.signs.push_back(sign);
  });
  read.figures = logs.figures();
  read.story = teller.ended();
  read.missing = logs.missing();
  read.broken_rules = logs.broken_rules();
  return read;
}

std::vector<std::string> told_by(const ReadLogs& logs) {
  std::vector<std::string> told;
  for (const Sign& sign : logs.signs) {
    told.push_back(viz::foreign::time_text(sign.when.from_us) + " " + sign.member + " t" +
                   std::to_string(sign.term) + " " + std::visit(Written(), sign.body));
  }
  return told;
}

std::vector<std::string> recorded_runs() {
  return {"follower-restarted",
          "leader-killed",
          "leader-moved",
          "leader-paused",
          "member-changed",
          "quorum-lost",
          "slow-disk"};
}

std::vector<LogFile> recorded_logs(const std::string& run) {
  std::vector<LogFile> files;
  const std::string folder = "etcd-logs/" + run + "/";
  for (const char* member : {"node0", "node1", "node2", "node3"}) {
    const std::string name = std::string(member) + ".log";
    if (name != "node3.log" || run == "member-changed") {
      files.push_back({name, reference_file(folder + name)});
    }
  }
  return files;
}

}  // namespace graftd::test
