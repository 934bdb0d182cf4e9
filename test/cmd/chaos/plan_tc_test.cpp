#include "test/cmd/chaos/plan_cases.hpp"

#include <doctest/doctest.h>

#include <string>
#include <vector>

// Tests the exact tc and ip commands that the planner produces for traffic-shaping faults.

namespace graftd::chaos {

using namespace testing;

TEST_CASE("a seed-compatible delay is exactly the tc command of the original Go demo") {
  Fault fault = delay_fault("10000ms");
  shaping(fault).seed_compatible = true;
  check_plan(expect_plan(fault),
             {"tc qdisc add dev eth0 root netem delay 10000ms"},
             {"tc qdisc del dev eth0 root"});
}

TEST_CASE("a delay on a device affects only IP packets") {
  check_plan(expect_plan(delay_fault("10s")),
             {prio_tree,
              "tc qdisc replace dev eth0 parent 6a10:4 handle 6a14: netem limit 100000 delay 10s",
              "tc filter add dev eth0 parent 6a10: protocol ip prio 1 matchall classid 6a10:4"},
             {"tc qdisc del dev eth0 root handle 6a10:"});
}

TEST_CASE("IPv6 is included only on request, because that also affects neighbor discovery") {
  Fault fault = delay_fault();
  shaping(fault).include_ipv6 = true;
  CHECK(step_lines(expect_plan(fault).steps).back() ==
        "tc filter add dev eth0 parent 6a10: protocol ipv6 prio 2 matchall classid 6a10:4");
}

TEST_CASE("an all-frames fault is one netem qdisc at the root of the device") {
  Fault fault = delay_fault();
  shaping(fault).all_frames = true;
  shaping(fault).netem_args = {"delay", "100ms", "10ms", "25%", "distribution", "normal"};
  check_plan(expect_plan(fault),
             {"tc qdisc replace dev eth0 root handle 6a01: netem limit 100000 delay 100ms 10ms 25% "
              "distribution normal"},
             {"tc qdisc del dev eth0 root handle 6a01:"});
}

TEST_CASE("a delay to a peer has one filter per address") {
  check_plan(expect_plan(delay_to({"192.168.0.11", "fd00::11"})),
             {prio_tree,
              "tc qdisc replace dev eth0 parent 6a10:4 handle 6a14: netem limit 100000 delay 200ms",
              "tc filter add dev eth0 parent 6a10: protocol ip prio 1 u32 match ip dst "
              "192.168.0.11/32 flowid 6a10:4",
              "tc filter add dev eth0 parent 6a10: protocol ipv6 prio 2 u32 match ip6 dst "
              "fd00::11/128 flowid 6a10:4"},
             {"tc qdisc del dev eth0 root handle 6a10:"});
}

TEST_CASE("a port is matched as both the destination port and the source port") {
  Fault fault = delay_to({"192.168.0.11"});
  fault.port = 12000;
  const Lines steps = step_lines(expect_plan(fault).steps);
  REQUIRE(steps.size() == 4);
  CHECK(steps[2] ==
        "tc filter add dev eth0 parent 6a10: protocol ip prio 1 flower ip_proto tcp dst_ip "
        "192.168.0.11 dst_port 12000 classid 6a10:4");
  CHECK(steps[3] ==
        "tc filter add dev eth0 parent 6a10: protocol ip prio 1 flower ip_proto tcp dst_ip "
        "192.168.0.11 src_port 12000 classid 6a10:4");
}

TEST_CASE("a port filter for all peers has no address") {
  Fault fault = delay_fault();
  fault.port = 12000;
  CHECK(step_lines(expect_plan(fault).steps)[2] ==
        "tc filter add dev eth0 parent 6a10: protocol ip prio 1 flower ip_proto tcp dst_port 12000 "
        "classid 6a10:4");
}

TEST_CASE("a filter for a network keeps the prefix length") {
  CHECK(contains(step_lines(expect_plan(delay_to({"10.1.0.0/16"})).steps)[2],
                 "dst 10.1.0.0/16 flowid"));
}

TEST_CASE("without cls_flower a port is matched by u32") {
  Fault fault = delay_to({"192.168.0.11"});
  fault.port = 12000;
  const Plan plan = expect_plan(fault, {}, {.classifiers = {Classifier::u32}});
  CHECK(step_lines(plan.steps)[2] ==
        "tc filter add dev eth0 parent 6a10: protocol ip prio 1 u32 match ip protocol 6 0xff match "
        "ip dst 192.168.0.11/32 match ip dport 12000 0xffff flowid 6a10:4");
}

TEST_CASE("without cls_u32 a peer is matched by flower") {
  const Plan plan =
      expect_plan(delay_to({"192.168.0.11"}), {}, {.classifiers = {Classifier::flower}});
  CHECK(step_lines(plan.steps)[2] ==
        "tc filter add dev eth0 parent 6a10: protocol ip prio 1 flower dst_ip 192.168.0.11 classid "
        "6a10:4");
}

TEST_CASE("without cls_matchall everything is matched by u32") {
  const Plan plan =
      expect_plan(delay_fault(), {}, {.classifiers = {Classifier::u32, Classifier::flower}});
  CHECK(step_lines(plan.steps)[2] ==
        "tc filter add dev eth0 parent 6a10: protocol ip prio 1 u32 match u32 0 0 flowid 6a10:4");
}

TEST_CASE("different faults to different peers get one band each") {
  Fault loss = delay_to({"192.168.0.12"}, "b");
  shaping(loss).netem_args = {"loss", "5%"};
  ObservedState observed = with_root("prio", "6a10:");
  observed.active = {delay_to({"192.168.0.11"}, "a")};
  check_plan(expect_plan(loss, observed),
             {"tc qdisc replace dev eth0 root handle 6a11: prio bands 5 priomap 1 2 2 2 1 2 0 0 1 "
              "1 1 1 1 1 1 1",
              "tc qdisc replace dev eth0 parent 6a11:4 handle 6a15: netem limit 100000 delay 200ms",
              "tc qdisc replace dev eth0 parent 6a11:5 handle 6a41: netem limit 100000 loss 5%",
              "tc filter add dev eth0 parent 6a11: protocol ip prio 1 u32 match ip dst "
              "192.168.0.11/32 flowid 6a11:4",
              "tc filter add dev eth0 parent 6a11: protocol ip prio 3 u32 match ip dst "
              "192.168.0.12/32 flowid 6a11:5"},
             {prio_tree,
              "tc qdisc replace dev eth0 parent 6a10:4 handle 6a14: netem limit 100000 delay 200ms",
              "tc filter add dev eth0 parent 6a10: protocol ip prio 1 u32 match ip dst "
              "192.168.0.11/32 flowid 6a10:4"});
}

TEST_CASE("packets from a peer are delayed through an ifb device") {
  check_plan(expect_plan(delay_from({"192.168.0.11"})),
             {"ip link add name gc-ifb0 type ifb",
              "ip link set dev gc-ifb0 up",
              "tc qdisc add dev eth0 clsact",
              "tc filter add dev eth0 ingress protocol ip prio 1 flower src_ip 192.168.0.11 action "
              "mirred egress redirect dev gc-ifb0",
              "tc qdisc replace dev gc-ifb0 root handle 6a20: netem limit 100000 delay 150ms"},
             {"tc qdisc del dev eth0 clsact", "ip link del gc-ifb0"});
}

TEST_CASE("all incoming packets are redirected with a matchall filter") {
  CHECK(step_lines(expect_plan(delay_from({})).steps)[3] ==
        "tc filter add dev eth0 ingress protocol ip prio 1 matchall action mirred egress redirect "
        "dev gc-ifb0");
}

TEST_CASE("a leftover ifb device is replaced") {
  ObservedState observed;
  observed.ifb_root = Qdisc{};
  CHECK(step_lines(expect_plan(delay_from({}), observed).steps)[0] == "ip link del gc-ifb0");
}

TEST_CASE("changing only the ingress netem replaces it under the alternate handle") {
  ObservedState observed;
  observed.has_clsact = true;
  observed.ifb_root = Qdisc{.kind = "netem", .handle = "6a20:"};
  observed.active = {delay_from({"192.168.0.11"})};
  Fault next = delay_from({"192.168.0.11"});
  shaping(next).netem_args = {"delay", "50ms"};
  CHECK(step_lines(expect_plan(next, observed).steps) ==
        Lines{"tc qdisc replace dev gc-ifb0 root handle 6a21: netem limit 100000 delay 50ms"});
}

TEST_CASE("a fault in both directions is undone in reverse order") {
  Fault fault = delay_to({"192.168.0.11"});
  fault.ingress = select_peers({"192.168.0.11"});
  const Plan plan = expect_plan(fault);
  CHECK(plan.steps.size() == 8);
  CHECK(step_lines(plan.undo) == Lines{"tc qdisc del dev eth0 clsact",
                                       "ip link del gc-ifb0",
                                       "tc qdisc del dev eth0 root handle 6a10:"});
}

TEST_CASE("a tc partition uses netem loss for egress and a drop action for ingress") {
  Fault fault = delay_to({"192.168.0.11"});
  fault.kind = "partition";
  fault.ingress = select_peers({"192.168.0.11"});
  shaping(fault).netem_args = {"loss", "100%"};
  shaping(fault).drop_ingress = true;
  check_plan(expect_plan(fault),
             {prio_tree,
              "tc qdisc replace dev eth0 parent 6a10:4 handle 6a14: netem limit 100000 loss 100%",
              "tc filter add dev eth0 parent 6a10: protocol ip prio 1 u32 match ip dst "
              "192.168.0.11/32 flowid 6a10:4",
              "tc qdisc add dev eth0 clsact",
              "tc filter add dev eth0 ingress protocol ip prio 1 flower src_ip 192.168.0.11 action "
              "drop"},
             {"tc qdisc del dev eth0 clsact", "tc qdisc del dev eth0 root handle 6a10:"});
}

TEST_CASE("a change builds a new qdisc tree, so that no old option remains") {
  ObservedState observed = with_root("prio", "6a10:");
  observed.active = {delay_fault("10ms")};
  check_plan(expect_plan(delay_fault("20ms"), observed),
             {second_prio_tree,
              "tc qdisc replace dev eth0 parent 6a11:4 handle 6a15: netem limit 100000 delay 20ms",
              "tc filter add dev eth0 parent 6a11: protocol ip prio 1 matchall classid 6a11:4"},
             {"tc qdisc del dev eth0 root handle 6a11:"});
}

TEST_CASE("each change alternates between two root handles") {
  Fault fault = delay_fault();
  shaping(fault).all_frames = true;
  ObservedState observed = with_root("netem", "6a01:");
  observed.active = {fault};
  CHECK(contains(step_lines(expect_plan(fault, observed).steps)[0], "handle 6a02: netem"));
  observed.root.handle = "6a02:";
  CHECK(contains(step_lines(expect_plan(fault, observed).steps)[0], "handle 6a01: netem"));
  observed.root = {.kind = "prio", .handle = "6a11:"};
  CHECK(contains(step_lines(expect_plan(delay_fault(), observed).steps)[0], "handle 6a10: prio"));
}

TEST_CASE("undo deletes only graftd's own root qdisc, by its handle") {
  CHECK(step_lines(plan_undo(delay_fault(), with_root("prio", "6a11:"), {})) ==
        Lines{"tc qdisc del dev eth0 root handle 6a11:"});
  CHECK(step_lines(plan_undo(delay_fault(), with_root("tbf", "1:"), {})).empty());
  CHECK(step_lines(plan_undo(delay_fault(), with_root("noqueue", "0:"), {})).empty());
}

TEST_CASE("a seed-compatible netem is deleted by the handle that the kernel assigned") {
  Fault fault = delay_fault();
  shaping(fault).seed_compatible = true;
  CHECK(step_lines(plan_undo(fault, with_root("netem", "8001:"), {})) ==
        Lines{"tc qdisc del dev eth0 root handle 8001:"});
  CHECK(step_lines(plan_undo(fault, with_root("tbf", "8002:"), {})).empty());
  CHECK(step_lines(plan_undo(fault, with_root("prio", "6a10:"), {})).empty());
}

TEST_CASE("undoing one of two faults keeps the other active") {
  ObservedState observed = with_root("prio", "6a11:");
  observed.active = {delay_to({"192.168.0.11"}, "a"), delay_to({"192.168.0.12"}, "b")};
  const Lines steps = step_lines(plan_undo(observed.active[0], observed, {}));
  REQUIRE(steps.size() == 3);
  CHECK(steps[0] == prio_tree);
  CHECK(contains(steps[2], "dst 192.168.0.12/32 flowid 6a10:4"));
}

}  // namespace graftd::chaos
