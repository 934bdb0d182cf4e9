"""Runs the deployment guide behind the firewall of the security guide, on machines with IPv6 and IPv4 addresses.

Each test assembles a page from the blocks of those guides and blocks of its own, and runs it like any other page.
"""

import pytest

from system.docs import check
from system.docs.pages import Page
from harness import REPOSITORY, graftd

MEMBERS = "on kv1 kv2 kv3"


def step(commands, options="", prints=None):
    """Returns a shell block in Markdown. pages.py describes the options."""
    text = f"<!-- run: {options} -->\n```shell\n{commands}\n```\n"
    return text if prints is None else f"{text}<!-- prints -->\n```text\n{prints}\n```\n"


def documented(name, words):
    """Returns the commands of the only block in docs/operations/NAME that contains `words`."""
    (text,) = (block.text for block in Page(REPOSITORY, f"docs/operations/{name}").blocks if words in block.text)
    return text


def firewall():
    return step(documented("security.md", "nft add table"), MEMBERS)


def deployment():
    """Follows the guide. A human reader is slow enough that all members are voters before its last step."""
    return (step(documented("deployment.md", "graftd cert new")) +
            step(documented("deployment.md", "cp -r certs/"), MEMBERS) +
            step("graftd client -endpoints kv1 -certs certs/admin members | grep -c ' voter'", "repeat", "3") +
            step(documented("deployment.md", "user set admin")))


# The security guide of version 0.2.0 had this rule, and other firewalls have the same effect.
DROP_IPV6 = step("nft insert rule inet graftd input ip6 saddr != ::1 tcp dport '{ 11000, 12000 }' drop", MEMBERS)


def write_and_read(color):
    """Waits until a write succeeds, and reads it through the name of each member."""
    reads = "for name in kv1 kv2 kv3; do graftd client -endpoints $name get color; done"
    return step(f"graftd client put color {color}", "repeat") + step(reads, "repeat", "\n".join([color] * 3))


def connect(source, outcome):
    """Connects from this address of kv4 to the client port and the peer port of kv1."""
    return step(f"""python3 -c '
import socket
for port in (11000, 12000):
    try:
        socket.create_connection(("{"fd00::1" if ":" in source else "10.0.0.1"}", port), 2, ("{source}", 0)).close()
        print("accepted")
    except OSError as error:
        print(type(error).__name__)'""", "on kv4", f"{outcome}\n{outcome}")


@pytest.fixture
def run_steps(tmp_path):
    def run(*steps):
        sandbox = check.sandbox_command()
        if sandbox is None:
            pytest.skip("`unshare` cannot create namespaces here; run this as root")
        path = tmp_path / "steps.md"
        path.write_text("".join((step("true", "given dual-stack"), *steps)))
        if findings := check.run_page(sandbox, str(REPOSITORY), graftd(), Page(tmp_path, str(path))):
            pytest.fail("\n".join(findings), pytrace=False)
    return run


@pytest.mark.parametrize("further_rules", ["", DROP_IPV6], ids=["as_documented", "ipv6_is_dropped"])
def test_a_cluster_forms_and_restarts_behind_the_firewall(run_steps, further_rules):
    run_steps(firewall(), further_rules, deployment(), write_and_read("blue"),
              step("systemctl stop graftd@$HOSTNAME", MEMBERS), step("systemctl start graftd@$HOSTNAME", MEMBERS),
              write_and_read("green"))


def test_the_firewall_admits_only_its_own_networks_in_both_families(run_steps):
    run_steps(firewall(), deployment(), connect("10.0.0.4", "accepted"), connect("fd00::4", "accepted"),
              connect("192.0.2.4", "TimeoutError"), connect("2001:db8::4", "ConnectionRefusedError"),
              # Nothing but the firewall has kept the outsider away.
              step("nft delete table inet graftd", "on kv1"),
              connect("192.0.2.4", "accepted"), connect("2001:db8::4", "accepted"))


def test_a_copy_finds_its_running_original_although_ipv6_is_dropped(run_steps):
    """The operator follows the procedure for moving kv3 to kv4, but forgets to stop the original.

    The members drop only the IPv6 packets of kv4, so that nothing but the copy's probe needs the second address.
    """
    pack = documented("membership.md", "-cf kv3.tar").splitlines()[-1]
    run_steps(firewall(), deployment(), write_and_read("blue"),
              step("nft add rule inet graftd input ip6 saddr fd00::4 meta l4proto tcp drop", MEMBERS),
              step(f"pid=$(systemctl show -P MainPID graftd@kv3)\nkill -STOP $pid\n{pack}\nkill -CONT $pid", "on kv3"),
              step(documented("membership.md", "-xf kv3.tar"), "on kv4, errors, exit 1",
                   "...exit code 4.\n...\n...is a copy of the directory of kv3, which is running at...\n..."),
              write_and_read("green"))
