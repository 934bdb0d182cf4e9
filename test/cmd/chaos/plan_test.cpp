#include "test/cmd/chaos/plan_cases.hpp"

#include <doctest/doctest.h>

#include <string>
#include <vector>

// Tests the planner's conflict rules, and the nft commands that it produces for partitions.

namespace graftd::chaos {

using namespace testing;

TEST_CASE("a device supports 13 faults, and the fourteenth is rejected") {
  ObservedState observed = with_root("prio", "6a10:");
  for (int i = 0; i < 12; ++i) {
    const std::string number = std::to_string(i);
    observed.active.push_back(delay_to({"10.0.0." + number}, "f" + number));
  }
  const Fault next = delay_to({"10.0.1.1"}, "next");
  const Lines steps = step_lines(expect_plan(next, observed).steps);
  CHECK(contains(steps[0], "prio bands 16 "));
  CHECK(contains(steps[13], "parent 6a11:10 handle 6a4c:"));
  observed.active.push_back(delay_to({"10.0.0.12"}, "f12"));
  CHECK(contains(expect_plan_error(next, observed).message, "at most 13 faults"));
}

TEST_CASE("changing the peers of an ingress fault first removes the old clsact qdisc") {
  ObservedState observed;
  observed.has_clsact = true;
  observed.ifb_root = Qdisc{.kind = "netem", .handle = "6a20:"};
  observed.active = {delay_from({"192.168.0.11"})};
  const Lines steps = step_lines(expect_plan(delay_from({"192.168.0.12"}), observed).steps);
  REQUIRE(steps.size() == 7);
  CHECK(steps[0] == "tc qdisc del dev eth0 clsact");
  CHECK(steps[1] == "ip link del gc-ifb0");
  CHECK(steps[2] == "ip link add name gc-ifb0 type ifb");
}

TEST_CASE("another program's root qdisc is a conflict, and is replaced only with -force") {
  const ObservedState observed = with_root("tbf", "1:");
  const PlanError error = expect_plan_error(delay_fault(), observed);
  CHECK(error.exit_code == ExitCode::conflict);
  CHECK(error.message ==
        "the root qdisc of eth0 is `tbf 1:`, which graftd did not create; -force replaces it "
        "permanently");
  CHECK(step_lines(expect_plan(delay_fault(), observed, {.force = true}).steps)[0] == prio_tree);
}

TEST_CASE("a seed-compatible fault is rejected if it would silently replace a qdisc") {
  Fault fault = delay_fault();
  shaping(fault).seed_compatible = true;
  CHECK(contains(expect_plan_error(fault, with_root("tbf", "1:")).message, "silently replace"));
  CHECK(contains(expect_plan_error(fault, with_root("prio", "6a10:")).message, "silently replace"));
  CHECK(expect_plan(fault, with_root("fq_codel", "0:")).steps.size() == 1);
}

TEST_CASE("a seed-compatible fault can be changed in place by its id") {
  Fault old = delay_fault();
  shaping(old).seed_compatible = true;
  ObservedState observed = with_root("netem", "8001:");
  observed.active = {old};
  CHECK(step_lines(expect_plan(delay_fault(), observed).steps)[0] == prio_tree);
}

TEST_CASE("graftd's own qdisc tree without a record is replaced by a new one") {
  CHECK(step_lines(expect_plan(delay_fault(), with_root("prio", "6a10:")).steps)[0] ==
        second_prio_tree);
}

TEST_CASE("a second fault on the same packets is rejected with the id of the first") {
  ObservedState observed = with_root("prio", "6a10:");
  observed.active = {delay_fault()};
  Fault second = delay_to({"192.168.0.11"}, "b");
  const PlanError error = expect_plan_error(second, observed);
  CHECK(error.exit_code == ExitCode::conflict);
  CHECK(contains(error.message, "fault 7f3a"));
  CHECK(contains(error.message, "graftd chaos clear 7f3a"));
  observed.active = {delay_to({"192.168.0.0/24"}, "a")};
  CHECK(contains(expect_plan_error(second, observed).message, "fault a"));
}

TEST_CASE("faults on different ports of one peer do not conflict") {
  Fault first = delay_to({"192.168.0.11"}, "a");
  first.port = 12000;
  Fault second = delay_to({"192.168.0.11"}, "b");
  second.port = 11000;
  ObservedState observed = with_root("prio", "6a10:");
  observed.active = {first};
  CHECK(expect_plan(second, observed).steps.size() == 7);
}

TEST_CASE("faults on different devices do not conflict") {
  ObservedState observed;
  observed.active = {delay_fault()};
  Fault second = delay_fault();
  second.id = "b";
  shaping(second).device = "eth1";
  CHECK(step_lines(expect_plan(second, observed).steps)[0].starts_with(
      "tc qdisc replace dev eth1 root"));
}

TEST_CASE("an all-frames fault and a filtered fault cannot share a device") {
  Fault all_frames = delay_fault();
  all_frames.id = "b";
  shaping(all_frames).all_frames = true;
  ObservedState observed = with_root("prio", "6a10:");
  observed.active = {delay_to({"192.168.0.11"})};
  CHECK(contains(expect_plan_error(all_frames, observed).message, "fault 7f3a"));
}

TEST_CASE("another program's clsact or ingress qdisc is a conflict, even with -force") {
  ObservedState observed;
  observed.has_clsact = true;
  CHECK(contains(expect_plan_error(delay_from({}), observed, {.force = true}).message, "`clsact`"));
  observed.has_clsact = false;
  observed.has_ingress = true;
  CHECK(contains(expect_plan_error(delay_from({}), observed).message, "`ingress`"));
}

TEST_CASE("only one ingress fault can be active, even across devices") {
  ObservedState observed;
  observed.has_clsact = true;
  observed.active = {delay_from({"192.168.0.11"})};
  Fault second = delay_from({"192.168.0.12"});
  second.id = "b";
  CHECK(contains(expect_plan_error(second, observed).message, "fault 7f3a"));
  shaping(second).device = "eth1";
  CHECK(contains(expect_plan_error(second, observed).message, "fault 7f3a"));
}

TEST_CASE("removing the ingress direction from a fault deletes the clsact qdisc") {
  Fault old = delay_to({"192.168.0.11"});
  old.ingress = select_peers({"192.168.0.11"});
  ObservedState observed = with_root("prio", "6a10:");
  observed.has_clsact = true;
  observed.ifb_root = Qdisc{.kind = "netem", .handle = "6a20:"};
  observed.active = {old};
  const Lines steps = step_lines(expect_plan(delay_to({"192.168.0.11"}), observed).steps);
  CHECK(steps[0] == "tc qdisc del dev eth0 clsact");
  CHECK(steps[1] == "ip link del gc-ifb0");
  CHECK(steps[2] == second_prio_tree);
}

TEST_CASE("a fault cannot be changed in place to another device or mechanism") {
  Fault other_device = delay_fault();
  shaping(other_device).device = "eth1";
  CHECK(can_change_in_place(delay_fault(), delay_to({"192.168.0.11"})));
  CHECK_FALSE(can_change_in_place(delay_fault(), other_device));
  CHECK_FALSE(can_change_in_place(delay_fault(), partition_fault({.enabled = true})));
  CHECK(can_change_in_place(partition_fault({.enabled = true}),
                            partition_fault(select_peers({"10.0.0.1"}))));
}

TEST_CASE("graftd's handles are 6a00: to 6aff:, and the kernel's default is 0:") {
  CHECK(is_ours({.kind = "prio", .handle = "6a10:"}));
  CHECK(is_ours({.kind = "netem", .handle = "6aff:"}));
  CHECK_FALSE(is_ours({.kind = "prio", .handle = "6a:"}));
  CHECK_FALSE(is_ours({.kind = "netem", .handle = "8001:"}));
  CHECK(is_kernel_default({.kind = "fq_codel", .handle = "0:"}));
}

TEST_CASE("addresses that contain each other overlap") {
  const auto addresses_overlap = [](const char* a, const char* b) {
    return overlaps(parse_address(a).value(), parse_address(b).value());
  };
  CHECK(addresses_overlap("10.0.0.1", "10.0.0.0/8"));
  CHECK(addresses_overlap("0.0.0.0/0", "10.0.0.1"));
  CHECK_FALSE(addresses_overlap("10.0.0.1", "10.0.0.2"));
  CHECK_FALSE(addresses_overlap("::/0", "10.0.0.1"));
  CHECK(addresses_overlap("fd00::/16", "fd00::11"));
  for (const char* text :
       {"", "node1", "10.0.0", "10.0.0.1/33", "10.0.0.1/", "10.0.0.1/x", "::1/129"}) {
    CAPTURE(text);
    CHECK_FALSE(parse_address(text));
  }
}

TEST_CASE("a command is printed with shell quoting") {
  CHECK(to_shell({.argv = {"nft", "a; b", "it's", ""}}) == "nft 'a; b' 'it'\\''s' ''");
  CHECK(to_shell({.argv = {"nft", "-f", "-"}, .input = "x\n"}) == "nft -f - <<'END'\nx\nEND");
}

using namespace testing;

TEST_CASE("an nft partition blocks the packets from a peer") {
  CHECK(planned_nft_script(partition_fault(select_peers({"192.168.0.11"}))) ==
        R"(add table inet graftd_chaos
delete table inet graftd_chaos
table inet graftd_chaos {
  set from4 { type ipv4_addr; flags interval; elements = { 192.168.0.11 } }
  set to4 { type ipv4_addr; flags interval; }
  chain input {
    type filter hook input priority -300; policy accept;
    ip saddr @from4 counter drop comment "id=7f3a"
  }
  chain output {
    type filter hook output priority -300; policy accept;
    ip daddr @to4 counter drop comment "id=7f3a"
  }
}
)");
}

TEST_CASE("an nft partition blocks the packets to a peer") {
  const std::string script =
      planned_nft_script(partition_fault({}, select_peers({"192.168.0.11"})));
  CHECK(contains(script, "set from4 { type ipv4_addr; flags interval; }"));
  CHECK(
      contains(script, "set to4 { type ipv4_addr; flags interval; elements = { 192.168.0.11 } }"));
}

TEST_CASE("an nft partition covers both directions and both address families") {
  const PacketSelector peers = select_peers({"192.168.0.11", "10.0.0.0/8", "fd00::11"});
  const std::string script = planned_nft_script(partition_fault(peers, peers));
  CHECK(contains(script,
                 "set from4 { type ipv4_addr; flags interval; elements = { 192.168.0.11, "
                 "10.0.0.0/8 } }"));
  CHECK(contains(script, "set to6 { type ipv6_addr; flags interval; elements = { fd00::11 } }"));
  CHECK(contains(script, "ip6 daddr @to6 counter drop comment \"id=7f3a\""));
}

TEST_CASE("an nft partition blocks a port as both the destination and the source port") {
  Fault fault = partition_fault(select_peers({"192.168.0.11"}));
  fault.port = 12000;
  const std::string script = planned_nft_script(fault);
  CHECK(contains(script, "ip saddr @from4 tcp dport 12000 counter drop comment \"id=7f3a\"\n"));
  CHECK(contains(script, "ip saddr @from4 tcp sport 12000 counter drop comment \"id=7f3a\"\n"));
}

TEST_CASE("an nft partition from all peers needs no address set") {
  Fault fault = partition_fault({.enabled = true}, {.enabled = true});
  fault.port = 12000;
  const std::string script = planned_nft_script(fault);
  CHECK_FALSE(contains(script, "set "));
  CHECK(contains(script, "    tcp dport 12000 counter drop comment \"id=7f3a\"\n"));
}

TEST_CASE("the reject and reset modes produce different nft rules") {
  Fault fault = partition_fault(select_peers({"192.168.0.11"}));
  std::get<FirewallBlock>(fault.mechanism).mode = BlockMode::reject;
  CHECK(contains(planned_nft_script(fault), "ip saddr @from4 counter reject comment"));
  std::get<FirewallBlock>(fault.mechanism).mode = BlockMode::reset;
  CHECK(contains(planned_nft_script(fault),
                 "ip saddr @from4 tcp flags & rst == 0 counter reject with tcp reset comment"));
}

TEST_CASE("undoing the last nft partition deletes the table") {
  check_plan(expect_plan(partition_fault(select_peers({"192.168.0.11"}))),
             step_lines(expect_plan(partition_fault(select_peers({"192.168.0.11"}))).steps),
             {"nft 'add table inet graftd_chaos; delete table inet graftd_chaos'"});
}

TEST_CASE("applying or undoing a second nft partition keeps the first active") {
  Fault second = partition_fault(select_peers({"192.168.0.12"}));
  second.id = "b";
  ObservedState observed;
  observed.active = {partition_fault(select_peers({"192.168.0.11"}))};
  const std::string script = planned_nft_script(second, observed);
  CHECK(contains(script, "ip saddr @from4 counter drop comment \"id=7f3a\""));
  CHECK(contains(script, "ip saddr @from4_2 counter drop comment \"id=b\""));
  CHECK(expect_plan(second, observed).undo[0].command.input ==
        planned_nft_script(observed.active[0]));
}

TEST_CASE("an nft partition with the same id replaces the earlier one") {
  ObservedState observed;
  observed.active = {partition_fault(select_peers({"192.168.0.11"}))};
  const std::string script =
      planned_nft_script(partition_fault(select_peers({"192.168.0.12"})), observed);
  CHECK_FALSE(contains(script, "192.168.0.11"));
}

}  // namespace graftd::chaos
