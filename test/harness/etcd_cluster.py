"""Runs clusters from etcd's flags, with `graftd etcd` or a real etcd."""

import contextlib

from harness.member import Member
from harness.server import BaseCluster


class EtcdCluster(BaseCluster):
    """A cluster with etcd's default settings. Its members run `graftd etcd` unless a test changes their program."""

    def __init__(self, size=3, flags=(), scheme="http", peer_scheme="http"):
        super().__init__(flags)
        self.login = None  # The user's name and password for Member.call().
        self.client_tls = None
        self.etcdctl_flags = []
        self.scheme = scheme
        self.peer_scheme = peer_scheme
        self.members = [Member(self, f"m{number}") for number in range(size)]

    def servers(self):
        return self.members

    def tls(self):
        return self.client_tls

    def initial_cluster(self):
        return ",".join(f"{member.name}={member.peer_url}" for member in self.members)

    def start(self):
        """Starts all members, waits until they are ready, and returns self."""
        for member in self.members:
            member.start()
        for member in self.members:
            member.wait_ready()
        return self

    def new_member(self):
        """Appends a member whose cluster state is "existing". The caller adds it by MemberAdd and starts it."""
        member = Member(self, f"m{len(self.members)}")
        member.settings["initial-cluster-state"] = "existing"
        self.members.append(member)
        return member


class SwapCluster(EtcdCluster):
    """A cluster with short timeouts that runs ETCD and GRAFTD in turn, with the same flags and data directories.

    A method without `members` applies to all of them.
    """

    def __init__(self, size=3, flags=(), scheme="http"):
        election_ms = 100 if size == 1 else 500
        super().__init__(size, [f"--heartbeat-interval={election_ms // 10}", f"--election-timeout={election_ms}",
                                "--bcrypt-cost=4", *flags], scheme, scheme)

    def launch(self, program, *members):
        for member in members or self.members:
            member.start_as(program)

    def run(self, program, *members):
        """Starts the members, waits until they serve, and returns the first."""
        self.launch(program, *members)
        for member in members or self.members:
            member.header()
        return (members or self.members)[0]

    def move_leader(self):
        """Hands the leadership to another member, which raises the term."""
        by_id = {member.header()["member_id"]: member for member in self.members}
        leader = by_id.pop(self.members[0].call("maintenance/status")["leader"])
        leader.call("maintenance/transfer-leadership", targetID=next(iter(by_id)))

    def add_member(self, is_learner=False):
        """Adds a member through the first one, without starting it. Returns the member and its ID."""
        member = self.new_member()
        added = self.members[0].call("cluster/member/add", peerURLs=[member.peer_url], isLearner=is_learner)
        return member, added["member"]["ID"]

    @contextlib.contextmanager
    def only_in_wal(self):
        """Kills etcd after the block, and leaves the block's requests in the WAL but not in the database.

        etcd commits some requests at once, so the earlier database is put back. That is the state after a crash
        just before the commit. etcd must be idle at the start of the block.
        """
        databases = {}
        for member in self.alive():
            member.flush()
            databases[member] = member.database.read_bytes()
        yield
        self.stop()
        for member, content in databases.items():
            member.database.write_bytes(content)

    def assert_one_cluster(self, expected_keys, *members):
        """Asserts that the members have the result of an earlier keys(), and that they replicate a new write."""
        members = members or self.members
        for member in members:
            assert member.keys() == expected_keys, f"{member} has {member.keys()} instead of {expected_keys}"
        revision = members[-1].put(b"replicated")
        headers = [member.header() for member in members]
        assert all(int(header["revision"]) >= revision for header in headers), headers
        assert len({header["cluster_id"] for header in headers}) == 1, headers
