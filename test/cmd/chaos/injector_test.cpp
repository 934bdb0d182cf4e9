#include "test/cmd/chaos/fake_host.hpp"

#include <doctest/doctest.h>

#include <sstream>
#include <string>
#include <vector>

// Tests how Injector applies, rolls back, clears and garbage-collects faults, on a fake host.

namespace graftd::chaos {

using namespace testing;

namespace {

const std::string netem_missing = "Error: Specified qdisc kind is unknown.\n";

}  // namespace

TEST_CASE("a fault stays until it is cleared, and the output shows how to clear it") {
  InjectorFixture fixture;
  CHECK(fixture.apply(delay_request()) == ExitCode::ok);
  CHECK(fixture.host.command_log.size() == 3);
  CHECK(contains(fixture.out.str(), "fault 7f3a: delay 200ms to all hosts on eth0"));
  CHECK(contains(fixture.out.str(), "graftd chaos clear 7f3a"));
  CHECK(contains(fixture.out.str(), "tc qdisc del dev eth0 root handle 6a10:"));
  REQUIRE(fixture.records().size() == 1);
  CHECK_FALSE(fixture.records()[0].owner);
  CHECK(fixture.injector().clear({}).exit_code == ExitCode::ok);
  CHECK(fixture.host.command_log.back() == "tc qdisc del dev eth0 root handle 6a10:");
  CHECK(fixture.records().empty());
}

TEST_CASE("the record is on disk before the first command runs") {
  struct RecordSpyHost : FakeHost {
    const RecordStore* store = nullptr;
    std::vector<FaultRecord> records_before_first_command;

    // Queries are not logged, so the last call with an empty log is the first command that changes
    // the host.
    CommandResult run(const Command& command) override {
      if (command_log.empty()) {
        records_before_first_command = store->load().records;
      }
      return FakeHost::run(command);
    }
  };

  const TemporaryDirectory temporary;
  const RecordStore store(temporary.path());
  RecordSpyHost host;
  host.store = &store;
  std::ostringstream out;
  CHECK(Injector(host, store, {.out = out, .err = out}).apply(delay_request()) == ExitCode::ok);
  REQUIRE(host.records_before_first_command.size() == 1);
  CHECK(host.records_before_first_command[0].owner == host.live_processes[0]);
  CHECK(host.records_before_first_command[0].undo_commands ==
        std::vector<std::string>{"tc qdisc del dev eth0 root handle 6a10:"});
}

TEST_CASE("a fault with a duration ends automatically") {
  InjectorFixture fixture;
  CHECK(fixture.apply(delay_for_30s()) == ExitCode::ok);
  CHECK(fixture.host.last_deadline_ms == 1'030'000);
  CHECK(fixture.host.command_log.back() == "tc qdisc del dev eth0 root handle 6a10:");
  CHECK(fixture.records().empty());
}

TEST_CASE("a signal ends the fault with the exit code for an interruption") {
  InjectorFixture fixture;
  fixture.host.wake_reason = WakeReason::interrupted;
  CHECK(fixture.apply(delay_for_30s()) == ExitCode::interrupted);
  CHECK(fixture.host.command_log.back() == "tc qdisc del dev eth0 root handle 6a10:");
  CHECK(fixture.records().empty());
}

TEST_CASE("a signal while the fault is being applied rolls it back") {
  InjectorFixture fixture;
  fixture.host.interrupt_pending = true;
  CHECK(fixture.apply(delay_request()) == ExitCode::interrupted);
  CHECK(fixture.records().empty());
  CHECK(fixture.host.roots.empty());
}

TEST_CASE("with detach a watcher owns the fault and undoes it") {
  InjectorFixture fixture;
  ApplyRequest request = delay_for_30s();
  request.detach = true;
  CHECK(fixture.apply(request) == ExitCode::ok);
  REQUIRE(fixture.records().size() == 1);
  CHECK(fixture.records()[0].owner == Process{200, 2});
  CHECK(fixture.host.roots.size() == 1);
  fixture.host.watcher();
  CHECK(fixture.records().empty());
  CHECK(fixture.host.roots.empty());
}

TEST_CASE("a fault that ends before its watcher owns it stays ended") {
  InjectorFixture fixture;
  fixture.host.watcher_runs_first = true;
  ApplyRequest request = delay_for_30s();
  request.detach = true;
  CHECK(fixture.apply(request) == ExitCode::ok);
  CHECK(fixture.host.roots.empty());
  CHECK(fixture.records().empty());
}

TEST_CASE("a watcher leaves a fault alone that was changed in the meantime") {
  InjectorFixture fixture;
  ApplyRequest request = delay_for_30s();
  request.detach = true;
  fixture.apply(request);
  fixture.host.now += 1;
  CHECK(fixture.apply(delay_request("7f3a", "50ms")) == ExitCode::ok);
  fixture.host.watcher();
  CHECK(fixture.records().size() == 1);
  CHECK(fixture.host.roots["eth0"].handle == "6a11:");
}

TEST_CASE("without netem in the kernel, the fault is rolled back as unsupported") {
  InjectorFixture fixture;
  fixture.host.stubs = {{.pattern = ": netem", .result = {.exit_status = 2, .err = netem_missing}}};
  const auto [exit_code, message] = fixture.apply_error(delay_request());
  CHECK(exit_code == ExitCode::unsupported);
  CHECK(contains(message, "sch_netem"));
  CHECK(contains(message, "were rolled back"));
  CHECK(fixture.host.command_log.back() == "tc qdisc del dev eth0 root handle 6a10:");
  CHECK(fixture.records().empty());
  CHECK(fixture.host.roots.empty());
}

TEST_CASE("an unrecognized failure of a later step is rolled back with exit code 7") {
  InjectorFixture fixture;
  fixture.host.stubs = {
      {.pattern = "tc filter", .result = {.exit_status = 2, .err = "Error: something new."}}};
  CHECK(fixture.apply_error(delay_request()).first == ExitCode::rolled_back);
  CHECK(fixture.host.roots.empty());
  CHECK(fixture.records().empty());
}

TEST_CASE("when the undo fails too, the record stays and the manual commands are printed") {
  InjectorFixture fixture;
  fixture.host.stubs = {
      {.pattern = "tc filter", .result = {.exit_status = 2, .err = "Error: something new."}},
      {.pattern = "tc qdisc del", .result = {.exit_status = 2, .err = "Error: something worse."}}};
  const auto [exit_code, message] = fixture.apply_error(delay_request());
  CHECK(exit_code == ExitCode::undo_failed);
  CHECK(contains(message, "  tc qdisc del dev eth0 root handle 6a10:"));
  CHECK(fixture.records().size() == 1);
}

TEST_CASE("an update that fails at its first command leaves the earlier fault active") {
  InjectorFixture fixture;
  fixture.apply(delay_request());
  fixture.host.stubs = {
      {.pattern = "handle 6a11:", .result = {.exit_status = 2, .err = "Error: something new."}}};
  CHECK(contains(fixture.apply_error(delay_request("7f3a", "50ms")).second,
                 "earlier fault remains active"));
  REQUIRE(fixture.records().size() == 1);
  CHECK(describe(fixture.records()[0].fault) == "delay 200ms to all hosts on eth0");
}

TEST_CASE("a classifier that the kernel lacks is replaced by the next") {
  InjectorFixture fixture;
  fixture.host.stubs = {{.pattern = "matchall",
                         .result = {.exit_status = 2, .err = "Error: TC classifier not found."}}};
  CHECK(fixture.apply(delay_request()) == ExitCode::ok);
  CHECK(contains(fixture.host.command_log.back(), "u32 match u32 0 0"));
}

TEST_CASE("the fault is rolled back as unsupported if the kernel has no classifier") {
  InjectorFixture fixture;
  fixture.host.stubs = {{.pattern = "tc filter",
                         .result = {.exit_status = 2, .err = "Error: TC classifier not found."}}};
  const auto [exit_code, message] = fixture.apply_error(delay_request());
  CHECK(exit_code == ExitCode::unsupported);
  CHECK(fixture.host.roots.empty());
  CHECK(fixture.records().empty());
}

TEST_CASE("the same id again changes the fault in place") {
  InjectorFixture fixture;
  fixture.apply(delay_request());
  CHECK(fixture.apply(delay_request("7f3a", "50ms")) == ExitCode::ok);
  CHECK(fixture.host.roots["eth0"].handle == "6a11:");
  CHECK(fixture.records().size() == 1);
  CHECK(fixture.apply(delay_request("7f3a", "50ms")) == ExitCode::ok);
  CHECK(fixture.host.roots["eth0"].handle == "6a10:");
}

TEST_CASE("the same id on another device moves the fault") {
  InjectorFixture fixture;
  fixture.apply(delay_request());
  ApplyRequest moved = delay_request();
  std::get<Shaping>(moved.fault.mechanism).device = "eth1";
  CHECK(fixture.apply(moved) == ExitCode::ok);
  CHECK(fixture.host.roots.count("eth0") == 0);
  CHECK(fixture.host.roots.count("eth1") == 1);
}

TEST_CASE("another program's root qdisc is replaced only with -force") {
  InjectorFixture fixture;
  fixture.host.roots["eth0"] = {.kind = "tbf", .handle = "1:"};
  CHECK(fixture.apply_error(delay_request()).first == ExitCode::conflict);
  CHECK(fixture.host.command_log.empty());
  CHECK(fixture.records().empty());
  ApplyRequest forced = delay_request();
  forced.force = true;
  CHECK(fixture.apply(forced) == ExitCode::ok);
}

TEST_CASE("the device, the privileges, lo and the host's default route are checked first") {
  InjectorFixture fixture;
  ApplyRequest other_device = delay_request();
  std::get<Shaping>(other_device.fault.mechanism).device = "eth7";
  CHECK(fixture.apply_error(other_device) ==
        std::pair{ExitCode::not_found,
                  std::string("there is no device eth7 on this machine; available devices: eth0, "
                              "eth1, lo; to affect a node, use -on NODE")});
  std::get<Shaping>(other_device.fault.mechanism).device = "lo";
  CHECK(fixture.apply_error(other_device).first == ExitCode::conflict);
  fixture.host.containerized = false;
  CHECK(contains(fixture.apply_error(delay_request()).second, "default route"));
  fixture.host.privileged = false;
  CHECK(fixture.apply_error(delay_request()).first == ExitCode::no_privilege);
  CHECK(fixture.host.command_log.empty());
}

TEST_CASE("a dry run prints the commands and the undo commands, and changes nothing") {
  InjectorFixture fixture;
  ApplyRequest request = delay_for_30s();
  request.dry_run = true;
  CHECK(fixture.apply(request) == ExitCode::ok);
  CHECK(fixture.host.command_log.empty());
  CHECK_FALSE(std::filesystem::exists(fixture.temporary.path() / "records"));
  CHECK(contains(fixture.out.str(),
                 "tc qdisc replace dev eth0 parent 6a10:4 handle 6a14: netem limit 100000 delay "
                 "200ms\n"));
  CHECK(contains(fixture.out.str(), "# undo:\ntc qdisc del dev eth0 root handle 6a10:\n"));
}

TEST_CASE("a dry run reports the checks that would fail") {
  InjectorFixture fixture;
  fixture.host.privileged = false;
  ApplyRequest request = delay_request();
  request.dry_run = true;
  CHECK(fixture.apply(request) == ExitCode::ok);
  CHECK(
      contains(fixture.err.str(), "check: changing this machine's network requires CAP_NET_ADMIN"));
}

TEST_CASE("vizor is notified when a fault begins and ends") {
  InjectorFixture fixture;
  ApplyRequest request = delay_for_30s();
  request.vizor_url = "http://vizor:8090";
  CHECK(fixture.apply(request) == ExitCode::ok);
  REQUIRE(fixture.host.http_requests.size() == 2);
  CHECK(fixture.host.http_requests[0].target == "/log");
  CHECK(fixture.host.http_requests[0].address == HostPort{"vizor", 8090});
  CHECK(contains(fixture.host.http_requests[0].body, "\"event\":\"fault.begin\",\"id\":\"7f3a\""));
  CHECK(contains(fixture.host.http_requests[1].body, "\"event\":\"fault.end\",\"id\":\"7f3a\""));
}

TEST_CASE("an unreachable vizor causes only a warning") {
  InjectorFixture fixture;
  fixture.host.http_response = {.status = 0, .body = "connection refused"};
  ApplyRequest request = delay_request();
  request.vizor_url = "vizor";
  CHECK(fixture.apply(request) == ExitCode::ok);
  CHECK(contains(fixture.err.str(), "was not notified: connection refused"));
}

using namespace testing;

TEST_CASE("a fault whose owner process has died is undone by the next command") {
  InjectorFixture fixture;
  ApplyRequest request = delay_for_30s();
  request.detach = true;
  fixture.apply(request);
  fixture.host.live_processes.pop_back();
  CHECK(fixture.apply(partition_request("a", "10.0.0.1")) == ExitCode::ok);
  REQUIRE(fixture.records().size() == 1);
  CHECK(fixture.records()[0].fault.id == "a");
  CHECK(fixture.host.roots.empty());
}

TEST_CASE("clear -stale undoes expired faults and keeps active ones") {
  InjectorFixture fixture;
  fixture.apply(partition_request("stays", "10.0.0.1"));
  ApplyRequest request = delay_for_30s();
  request.detach = true;
  fixture.apply(request);
  fixture.host.command_log.clear();
  CHECK(fixture.injector().clear({.stale = true}).exit_code == ExitCode::ok);
  CHECK(fixture.host.command_log.empty());
  CHECK(fixture.records().size() == 2);
  FaultRecord expired =
      fixture.records()[0].fault.id == "7f3a" ? fixture.records()[0] : fixture.records()[1];
  expired.owner.reset();
  expired.expires_ms = fixture.host.now - 1;
  fixture.store.write(expired);
  CHECK(fixture.injector().clear({.stale = true}).exit_code == ExitCode::ok);
  REQUIRE(fixture.records().size() == 1);
  CHECK(fixture.records()[0].fault.id == "stays");
}

TEST_CASE("clear -stale deletes another namespace's record only when that namespace is deleted") {
  InjectorFixture fixture;
  fixture.apply(delay_request());
  fixture.host.netns = 7;
  CHECK(fixture.injector().clear({.stale = true}).exit_code == ExitCode::ok);
  CHECK(fixture.records().size() == 1);
  fixture.host.existing_netns = {7};
  fixture.host.command_log.clear();
  CHECK(fixture.injector().clear({.stale = true}).exit_code == ExitCode::ok);
  CHECK(fixture.records().empty());
  CHECK(fixture.host.command_log.empty());
}

TEST_CASE("an id that is in use in another namespace is rejected") {
  InjectorFixture fixture;
  fixture.apply(delay_request());
  fixture.host.netns = 7;
  fixture.host.existing_netns.push_back(7);
  CHECK(fixture.apply_error(delay_request()).first == ExitCode::conflict);
}

TEST_CASE("a failed undo exits with code 8 and keeps the record") {
  InjectorFixture fixture;
  fixture.apply(delay_request());
  fixture.host.stubs = {
      {.pattern = "tc qdisc del", .result = {.exit_status = 2, .err = "Error: something worse."}}};
  CHECK(fixture.injector().clear({}).exit_code == ExitCode::undo_failed);
  CHECK(contains(fixture.err.str(),
                 "to undo it manually, run:\n  tc qdisc del dev eth0 root handle 6a10:"));
  CHECK(fixture.records().size() == 1);
}

TEST_CASE("clearing one of two partitions keeps the other") {
  InjectorFixture fixture;
  fixture.apply(partition_request("a", "10.0.0.1"));
  fixture.apply(partition_request("b", "10.0.0.2"));
  CHECK(fixture.injector().clear({.ids = {"a"}}).exit_code == ExitCode::ok);
  CHECK(contains(fixture.host.command_log.back(), "10.0.0.2"));
  CHECK_FALSE(contains(fixture.host.command_log.back(), "10.0.0.1"));
  CHECK(fixture.injector().clear({.ids = {"b"}}).exit_code == ExitCode::ok);
  CHECK(fixture.host.command_log.back() ==
        "nft 'add table inet graftd_chaos; delete table inet graftd_chaos'");
}

TEST_CASE("clearing an unknown id finds and clears nothing") {
  InjectorFixture fixture;
  fixture.apply(partition_request("a", "10.0.0.1"));
  CHECK(fixture.injector().clear({.ids = {"x"}}).found.empty());
  CHECK(fixture.records().size() == 1);
}

TEST_CASE("clearing succeeds when there are no faults") {
  InjectorFixture fixture;
  CHECK(fixture.injector().clear({}).exit_code == ExitCode::ok);
  CHECK(fixture.host.command_log.empty());
}

TEST_CASE("clearing all faults also removes graftd's unrecorded leftovers, and nothing else") {
  InjectorFixture fixture;
  fixture.host.roots["eth0"] = {.kind = "prio", .handle = "6a10:"};
  fixture.host.roots["eth1"] = {.kind = "tbf", .handle = "1:"};
  fixture.host.device_names.push_back("gc-ifb0");
  CHECK(fixture.injector().clear({}).exit_code == ExitCode::ok);
  CHECK(fixture.host.command_log ==
        std::vector<std::string>{"tc qdisc del dev eth0 root handle 6a10:", "ip link del gc-ifb0"});
  CHECK(fixture.host.roots.count("eth1") == 1);
}

TEST_CASE("a fault on a deleted device is cleared successfully") {
  InjectorFixture fixture;
  fixture.apply(delay_request());
  fixture.host.stubs = {{.pattern = "qdisc show",
                         .result = {.exit_status = 1, .err = "Cannot find device \"eth0\""}}};
  CHECK(fixture.injector().clear({.ids = {"7f3a"}}).exit_code == ExitCode::ok);
  CHECK(fixture.records().empty());
}

TEST_CASE("a failed retry with another classifier leaves no record") {
  InjectorFixture fixture;
  fixture.host.stubs = {
      {.pattern = "matchall",
       .result = {.exit_status = 2, .err = "Error: TC classifier not found."}},
      {.pattern = "replace dev eth0 root", .result = {}, .once = true},
      {.pattern = "replace dev eth0 root",
       .result = {.exit_status = 2, .err = "Error: Specified qdisc kind is unknown."}}};
  CHECK(fixture.apply_error(delay_request()).first == ExitCode::unsupported);
  CHECK(fixture.records().empty());
}

}  // namespace graftd::chaos
