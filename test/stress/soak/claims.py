"""Compares what vizor and the members report with what the soak test has done and measured."""

import bisect
import re

DIVERGENCE_ALARMS = ("state differs from the majority", "no majority decides", "log has lost writes")


def check_repairs(cluster, story, damaged_keys):
    """Asserts that each member has found and repaired exactly its `damaged_keys`, and that vizor blames no other."""
    for node in cluster.nodes:
        log, keys = node.stderr(), damaged_keys[node.id]
        for message in ("found damaged data", "repaired this member"):
            lines = re.findall(f"{message}.*", log)
            assert len(lines) == len(keys) and all(key in line for key, line in zip(keys, lines)), (
                f"the test damaged {keys} on {node}, which logged {lines}")
        for alarm in DIVERGENCE_ALARMS:
            assert alarm not in log, f"{node} logged {re.findall(f'{alarm}.*', log)}"
    for finding in story.get("findings", []):
        if finding["cause"] in ("data-corrupt", "data-repaired"):
            assert all(damaged_keys[member] for member in finding["members"]), f"vizor invented damage: {finding}"


def check_stops(incident, members, restarts):
    """Asserts that each member that stops in `incident` was a victim at that time.

    `members` is the story's list of that name. `restarts` has tuples of a node ID and the start and end of its
    round, in microseconds since the epoch.
    """
    for step in incident["steps"]:
        # A member that reloads its state has the same icon.
        if step["icon"] == "stop" and step["states"][members.index(step["member"])].get("state") == "down":
            assert any(member == step["member"] and begin <= step["at"] <= end
                       for member, begin, end in restarts), (
                f"vizor invented a stop of {step['member']}; the latest were {restarts[-3:]}: {incident}")


def check_outage(incident, writes):
    """Asserts that no write was both sent and acknowledged during the outage that `incident` claims.

    `writes` has the times of acknowledgment and of sending, in microseconds since the epoch, and is sorted.
    """
    begin = incident["no_writes_from"]
    end = begin + 1000 * incident["no_writes_ms"]
    acknowledged = writes[bisect.bisect(writes, (begin,)):bisect.bisect(writes, (end,))]
    served = [write for write in acknowledged if write[1] > begin]
    assert not served, (f"vizor claims an outage from {begin} to {end}, but {len(served)} writes succeeded within it, "
                        f"such as (acknowledged, sent) {served[0]} and {served[-1]}: {incident}")
