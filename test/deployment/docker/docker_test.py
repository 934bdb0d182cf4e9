"""Tests the images, the scripts and the commands of docs/operations/docker.md on a real Docker daemon.

Starts a private daemon, which needs root. It is skipped if that is not possible.
"""

import json
import os
import re
import shutil
import subprocess
import time
from unittest import SkipTest

import pytest

from deployment.docker.daemon import DockerDaemon, Failed, skip_reason
from harness import REPOSITORY, graftd, waiting

BASE_IMAGE = "graftd-base"
IMAGES = ("raft-demo", "raft-client", "vizor", "chaos", "graftd-etcd", "graftd-demo")
NODE_FLAGS = ("--net", "mynet", "--cap-add=NET_ADMIN", "--label", "aliyun.logs.catalina=stdout")
LOG_PILOT_IMAGE = "registry.cn-hangzhou.aliyuncs.com/acs/log-pilot:0.9.5-filebeat"
LINES = 100_000
DEBIAN_MB = 74  # The size of a minimal Debian, without documentation and caches.


def wait_until(description, condition, deadline_s=30.0):
    return waiting.wait_until(description, condition, deadline_s, interval_s=0.05)


def check_duration(description, took_s, limit_s):
    print(f"  {took_s:.1f} s {description}; the limit is {limit_s} s (load {os.getloadavg()[0]:.1f})")
    assert took_s < limit_s, took_s


def build_base_image(daemon):
    """Builds the base image and checks that containers can run. Raises SkipTest otherwise."""
    try:
        daemon.script("base-image.sh", BASE_IMAGE)
    except Failed as error:
        if "debootstrap failed" in str(error) or "not be fetched" in str(error):
            raise SkipTest(str(error)) from error
        raise
    try:
        daemon.docker("run", "--rm", "--cap-add=NET_ADMIN", BASE_IMAGE, "true")
    except Failed as error:
        raise SkipTest(f"cannot run containers:\n{error}") from error


@pytest.fixture(scope="module")
def daemon(request):
    """Yields a Docker daemon that has the images."""
    if reason := skip_reason():
        pytest.skip(reason)
    with DockerDaemon() as started:
        build_base_image(started)
        started.script("build.sh", "--base", BASE_IMAGE, "--only-ours", "--binary", graftd())
        yield started
        if request.session.testsfailed:
            for container in started.docker("ps", "-a", "--format", "{{.Names}}").split():
                log = started.run("sh", "-c", f"docker logs --tail 8 {container} 2>&1", check=False)
                print(f"--- {container} ---\n{log[-1500:]}")


class TestSteps:
    """The tests run in this order and build on each other."""

    @pytest.fixture(autouse=True)
    def use_daemon(self, daemon):
        self.daemon = daemon

    # ---- Helpers ----

    def status(self):
        """Returns vizor's /api/status, or None if vizor does not respond."""
        text = self.daemon.curl("http://localhost:8090/api/status", check=False)
        try:
            return json.loads(text)
        except ValueError:
            return None

    def state(self):
        status = self.status()
        return status["state"] if status else {}

    def start_node(self, number, *join, program=("-insecure",), data="/data"):
        # Use -i and -t as the documentation does, and -d because the test has no terminal.
        name = f"node{number}"
        self.daemon.docker("run", "-dit", "--rm", "-P", *NODE_FLAGS, "--name", name, "-h", name,
                           "raft-demo", *program, "-id", name, *join, f"{data}/{name}")

    def client(self, *arguments, check=True, nodes=("node0", "node1", "node2")):
        endpoints = ",".join(f"{node}:11000" for node in nodes)
        return self.daemon.docker("run", "--rm", "--net", "mynet", "-e",
                                  f"GRAFTD_ENDPOINTS={endpoints}", "raft-client", *arguments,
                                  check=check).strip()

    def voter_count(self):
        """Returns the number of voters, or 0 if the cluster does not respond."""
        # This is polled, so it uses the vizor container instead of starting a new one each time.
        try:
            members = json.loads(self.daemon.docker(
                "exec", "-e", "GRAFTD_ENDPOINTS=node0:11000,node1:11000,node2:11000", "vizor",
                "graftd", "client", "-o", "json", "members", check=False))
        except ValueError:
            return 0
        return sum(member["role"] == "voter" for member in members["members"])

    def trace_level(self, node):
        status = self.daemon.docker("exec", node, "curl", "-fsS", "http://localhost:11000/v1/status")
        return json.loads(status)["settings"]["trace"]

    # ---- Steps ----

    def test_01_images_are_built(self):
        images = [self.daemon.inspect("image", image) for image in IMAGES]
        etcdctl = int(self.daemon.docker("run", "--rm", "chaos", "sh", "-c", "wc -c </usr/bin/etcdctl"))
        added = (images[0]["Size"] - etcdctl) / 1e6 - DEBIAN_MB
        print(f"  the images add {added:.1f} MB to Debian, and {etcdctl / 1e6:.1f} MB for etcdctl")
        assert added < 40, added
        for image in images:
            assert image["RootFS"]["Layers"] == images[0]["RootFS"]["Layers"]
            config = {**image["Config"], "Entrypoint": None, "Image": None, "Hostname": None}
            assert config == {**images[0]["Config"], "Entrypoint": None, "Image": None,
                              "Hostname": None}, (config, images[0]["Config"])
        assert sorted(images[0]["Config"]["ExposedPorts"]) == ["2379/tcp", "2380/tcp"]
        assert len({tuple(image["Config"]["Entrypoint"]) for image in images}) == len(images)
        for words in ("graftd-etcd etcdutl", "--entrypoint=/usr/local/bin/etcdutl graftd-etcd"):
            usage = self.daemon.docker("run", "--rm", *words.split(), "snapshot", "restore", "--help")
            assert "graftd etcdutl snapshot restore" in usage, usage

    def test_02_vizor_shows_a_leader_within_10_s(self):
        begin = time.monotonic()
        self.daemon.script("run.sh", "--nodes")
        wait_until("a leader in vizor",
                   lambda: self.state().get("leader"), 120)
        check_duration("from run.sh --nodes to a leader in vizor", time.monotonic() - begin, 10)
        self.daemon.script("run.sh", "--nodes")  # a second run changes nothing
        assert self.trace_level("node0") == "full"
        assert self.daemon.inspect("network", "mynet")["IPAM"]["Config"][0]["Subnet"].startswith("172.")
        for name in ("vizor", "node0", "node1", "node2"):
            log = self.daemon.inspect("container", name)["HostConfig"]["LogConfig"]
            assert log["Config"]["max-size"] == "20m", (name, log)
        # The README recommends this form for a host without netem.
        self.daemon.docker("exec", "node0", "graftd", "chaos", "delay", "10s", "-for", "30s", "-on", "node0")
        self.daemon.docker("exec", "node0", "graftd", "chaos", "clear", "-on", "node0")
        self.client("put", "user", "kj")
        self.daemon.docker("rm", "-f", "node0")
        self.daemon.script("run.sh", "--nodes")
        assert self.client("-timeout=30s", "get", "user", nodes=["node0"]) == "kj"  # and not an empty store
        self.daemon.script("stop.sh")
        assert not self.daemon.docker("ps", "-aq").strip()

    def test_03_the_documented_walkthrough_works(self):
        self.daemon.script("run.sh")
        self.start_node(0)
        self.start_node(1, "-join", "node0:11000")
        # Start this node like the original demo: as /raftnode, with its data in root's home directory.
        self.start_node(2, "-join", "node0:11000", program=["/raftnode"], data="/root")
        wait_until("three voters", lambda: self.voter_count() == 3)
        wait_until("healthy nodes", lambda: self.daemon.docker(
            "ps", "-q", "--filter", "health=healthy", "--filter", "ancestor=raft-demo").count("\n")
            == 3)
        # Write as the original demo does, with curl in a shell in the client image.
        self.daemon.docker("run", "--rm", "--net", "mynet", "raft-client", "bash", "-c",
                           "curl -fsS -XPOST http://node1:11000/key -d '{\"user\":\"kj\"}'")
        response = self.daemon.docker("run", "--rm", "--net", "mynet", "raft-client", "curl", "-fsS",
                                      "http://node2:11000/key/user")
        assert response == '{"user":"kj"}', response
        published = {line.split()[0] for line in self.daemon.docker("port", "node2").splitlines()}
        assert published == {"2379/tcp", "2380/tcp"}, published
        assert [self.trace_level(node) for node in ("node1", "node2")] == ["core", "full"]
        wait_until("the write in the trace of /raftnode", lambda: any(
            '"log.append"' in line and '"kj"' in line for line in self.daemon.docker("logs", "node2").splitlines()))
        assert self.client("put", "color", "blue") is not None
        assert self.client("get", "color") == "blue"

    def test_04_vizor_sees_three_nodes(self):
        """The nodes push no events: vizor reads their TTY output, with \\r\\n, from the Docker daemon."""
        nodes = wait_until("three nodes in vizor", lambda: (
            lambda found: found if len(found) == 3 else None)(self.state().get("nodes") or {}))
        assert sorted(nodes) == ["node0", "node1", "node2"], nodes
        state = self.state()
        assert state["counters"]["gaps"] == 0, state["counters"]
        assert not state.get("violations"), state["violations"]

    def test_05_vizor_accepts_recorded_logstash_requests(self):
        path = os.path.join(REPOSITORY, "test", "fixtures", "pipeline", "vectors.jsonl")
        with open(path, encoding="utf-8") as file:
            vectors = [json.loads(line) for line in file]
        posted = 0
        for vector in vectors:
            body = vector["body"]
            text = body if isinstance(body, str) else json.dumps(body)
            status_code = self.daemon.curl("-o", "/dev/null", "-w", "%{http_code}", "-H",
                                           "Content-Type: application/json", "--data-binary", "@-",
                                           "http://localhost:8090/log", stdin=text)
            assert status_code in ("200", "204"), (status_code, vector)
            posted += 1
        print(f"  {posted} recorded requests, all accepted")

    def test_06_chaos_runs_in_a_container(self):
        """The fault works if the kernel has netem. Otherwise the error must name the missing module."""
        command = ["docker", "exec", "node0", "graftd", "chaos", "delay", "10000ms", "-dev", "eth0"]
        result = subprocess.run(command, env=self.daemon.environment(), capture_output=True,
                                text=True, check=False)
        if result.returncode == 0:
            self.daemon.docker("exec", "node0", "graftd", "chaos", "clear")
            print("  this kernel has netem: delayed and cleared")
        else:
            assert result.returncode == 4 and "kernel lacks" in result.stderr, result
            print("  this kernel has no netem, and chaos reports that; test/deployment/vm covers netem")
        wait_until("three voters", lambda: self.voter_count() == 3)

    def test_07_a_killed_leader_is_replaced_and_rejoins(self):
        leader = self.client("leader").split()[0]
        self.daemon.docker("kill", leader)
        # The killed node is the first endpoint. Resolving its name hangs, because Docker forwards the
        # query and this network has no upstream DNS server.
        survivors = [f"node{n}" for n in range(3) if f"node{n}" != leader]
        self.client("put", "user", "kj2", nodes=[leader, *survivors])
        assert self.client("get", "user", nodes=[leader, *survivors]) == "kj2"
        wait_until("the removal of the container", lambda: leader not in self.daemon.docker(
            "ps", "-a", "--format", "{{.Names}}"))
        # --rm deleted the data directory, so the node rejoins as a new member with the old name.
        self.start_node(int(leader[4:]), "-join", f"{survivors[0]}:11000,{survivors[1]}:11000")
        wait_until("three voters", lambda: self.voter_count() == 3)
        wait_until("replication to the rejoined node", lambda: self.daemon.docker(
            "exec", leader, "curl", "-sS", "http://localhost:11000/key/user?level=local",
            check=False) == '{"user":"kj2"}')

    def test_08_a_node_stops_cleanly(self):
        leader = self.client("leader").split()[0]
        survivors = [f"node{n}" for n in range(3) if f"node{n}" != leader]
        waiting = subprocess.Popen(["docker", "wait", leader], env=self.daemon.environment(),
                                   stdout=subprocess.PIPE, text=True)
        time.sleep(0.3)
        begin = time.monotonic()
        self.daemon.docker("stop", leader)
        took = time.monotonic() - begin
        exit_code = waiting.communicate(timeout=10)[0].strip()
        assert exit_code == "0", exit_code
        check_duration("for docker stop", took, 3)
        self.client("put", "after", "stop", nodes=survivors)

    def test_09_the_stop_script_removes_everything(self):
        self.daemon.script("stop.sh")
        self.daemon.script("stop.sh")
        assert not self.daemon.docker("ps", "-aq").strip()
        assert "mynet" not in self.daemon.docker("network", "ls")

    def test_10_no_log_line_is_lost_when_the_daemon_restarts(self):
        """Three containers log while the daemon restarts, and vizor receives each line exactly once."""
        self.daemon.script("run.sh")
        program = ("half() { for ((i=$1;i<=$2;i++)); do echo $HOSTNAME-line-$i; done; }; "
                   "half 1 $2; while [ ! -e /tmp/go ]; do sleep 0.05; done; half $(($2+1)) $1; "
                   "sleep 600")
        counts = {"writer0": 33_334, "writer1": 33_333, "writer2": 33_333}
        begin = time.monotonic()
        for name, count in counts.items():
            self.daemon.docker("run", "-d", "--net", "mynet", "--name", name, "-h", name,
                               "--label", "aliyun.logs.test=stdout", "chaos", "bash", "-c", program,
                               "writer", str(count), str(count // 2))
        wait_until("the first half of the lines", lambda: self.event_count() >= LINES // 4, 120)
        self.daemon.stop()
        self.daemon.start()
        for name in counts:
            self.daemon.docker("exec", name, "touch", "/tmp/go")
        wait_until("all lines", lambda: self.event_count() >= LINES, 180)
        print(f"  {LINES} lines in {time.monotonic() - begin:.1f} s")
        self.check_lines(counts)
        self.daemon.docker("rm", "-f", *counts)
        self.daemon.script("stop.sh")

    def run_on_original_network(self):
        """Creates the network with the command of the original demo, which scripts/run.sh must then use."""
        self.daemon.docker(*"network create --driver bridge --subnet 192.168.0.0/16 --gateway 192.168.0.1".split(),
                           "mynet")
        self.daemon.script("run.sh")

    def recreate_nodes(self, subnet, *flags):
        """Replaces the three containers with new ones at 192.168.`subnet`.x, which have the same volumes."""
        self.daemon.docker("rm", "-f", "node0", "node1", "node2", check=False)
        for number, image in enumerate(("-h node0 raft-demo -insecure", "-e GRAFTD_INSECURE=true raft-demo",
                                        "-h node2 raft-demo /raftnode")):
            name = f"node{number}"
            self.daemon.docker("run", "-d", *NODE_FLAGS, f"--name={name}", f"--ip=192.168.{subnet}.{number + 1}",
                               f"--volume={name}:/data", *image.split(), f"-id=member{number}", *flags,
                               *(["-join=node0:11000"] if number else []), "/data/node")
        wait_until("three voters", lambda: self.voter_count() == 3)

    def wait_for_registration(self, *hosts):
        """Waits until the members are registered at `hosts`, and each of them knows that."""
        wait_until(f"the registration of {hosts}", lambda: [f"{host}:12000" for host in hosts] == sorted(
            member["raft_address"] for member in json.loads(self.client("-o=json", "members"))["members"]))
        for node in ("node0", "node1", "node2"):
            self.client("put", node, "written", nodes=[node])

    def check_new_ip_addresses(self):
        self.wait_for_registration("node0", "node1", "node2")
        self.recreate_nodes(2)
        for node in ("node0", "node1", "node2"):
            assert self.client("-timeout=30s", "get", node, nodes=[node]) == "written"
        self.daemon.script("stop.sh")
        self.daemon.docker("volume", "rm", "node0", "node1", "node2")

    def test_11_containers_return_with_other_ip_addresses(self):
        self.run_on_original_network()
        self.recreate_nodes(1)
        self.check_new_ip_addresses()

    def test_12_members_that_are_registered_by_ip_address_change_to_names(self):
        self.run_on_original_network()
        self.recreate_nodes(1, "-raddr=:12000")  # This was the default of earlier images.
        self.wait_for_registration("192.168.1.1", "192.168.1.2", "192.168.1.3")
        self.recreate_nodes(1)
        self.check_new_ip_addresses()

    def test_13_a_name_is_advertised_only_where_it_works(self):
        self.run_on_original_network()
        self.daemon.docker("run", "--rm", "--volume=files:/data", "--user=10001", "chaos", "sh", "-ec",
                           "graftd cert new by-ip a=192.168.3.1,box.example; graftd cert new by-name a=box; "
                           "echo 'raddr = 192.168.3.1:7' >raddr.conf; echo 'certs = \"by-ip/a\"' >certs.conf")
        network = "--net=mynet --ip=192.168.3.1"
        for docker_flags, flags, expected in (
                (network, "-insecure", "box:12000"),
                (network + " --network-alias=a", "-insecure", "a:12000"),
                (network + " -h host --network-alias=host", "-insecure", "host:12000"),
                (network + " -h vizor", "-insecure", "box:12000"),
                (network, "-insecure -listen-peer 0.0.0.0:7", "box:7"),
                (network, "-insecure -listen-peer=192.168.3.1:7", "192.168.3.1:7"),
                (network, "-insecure -config raddr.conf", "192.168.3.1:7"),
                (network + " -e GRAFTD_RADDR=:7", "-insecure", "192.168.3.1:7"),
                (network, "-certs by-name/a", "box:12000"),
                (network, "-config=certs.conf", "192.168.3.1:12000"),
                (network, "-cert-file by-name/a/tls.crt -key-file by-name/a/tls.key -trusted-ca-file by-name/a/ca.crt",
                 "127.0.0.1:12000"),
                ("-h box", "-insecure", r"172\.[\d.]+:12000")):  # The default network has no DNS.
            self.daemon.docker("run", "-d", "--name=box", "--volume=files:/data", *docker_flags.split(), "raft-demo",
                               "-id=a", *flags.split(), "/tmp/a")
            found = wait_until("the node's start", lambda: re.search(
                r'peer_address\W+([\w.:]+)', self.daemon.run("sh", "-c", "docker logs box 2>&1")))
            assert re.fullmatch(expected, found[1]), (docker_flags, flags, found[1])
            self.daemon.docker("rm", "-f", "box")
        self.daemon.script("stop.sh")

    def test_14_log_pilot_starts_once_logstash_listens(self):
        """The images are stand-ins: a Logstash that listens after 3 s, and a log-pilot that connects once."""
        for image, program in (("logstash-http", "sleep 3; exec graftd vizor serve -insecure -addr 0.0.0.0:5044"),
                               (LOG_PILOT_IMAGE, ": </dev/tcp/logstash/5044")):
            self.daemon.docker("create", "--name=stand-in", "--entrypoint=bash", "chaos", "-c", program)
            self.daemon.docker("commit", "stand-in", image)
            self.daemon.docker("rm", "stand-in")
        self.daemon.script("run.sh", "--logstash")
        assert self.daemon.docker("wait", "log-pilot").strip() == "0"
        self.daemon.script("stop.sh")
        self.daemon.docker("rmi", "logstash-http", LOG_PILOT_IMAGE)

    def test_15_the_demo_is_operated_through_its_link_and_leaves_nothing_behind(self):
        volumes = self.daemon.docker("volume", "ls", "-q")
        command = re.search(r"(?m)^docker run (.* graftd-demo .*)", (REPOSITORY / "README.md").read_text())[1]
        self.daemon.docker("run", "-d", *command.split())
        link, token = wait_until("the link", lambda: re.search(
            r"Web UI: (http://127.0.0.1:8090/#token=(\S+))", self.daemon.docker("logs", "demo"))).groups()
        status = self.daemon.docker("exec", "demo", "cat", "/proc/1/status")
        assert "Uid:\t10001\t10001" in status and "CapEff:\t0000000000000000" in status, status
        assert self.daemon.docker("port", "demo").strip() == "8090/tcp -> 127.0.0.1:8090"

        kill = ["-d", '{"action":"kill","node":"node1"}']
        address = self.daemon.inspect("container", "demo")["NetworkSettings"]["Networks"]["bridge"]["IPAddress"]
        neighbor = ["run", "--rm", "raft-client", "curl", "-s", "-w", " %{http_code}", "-H", "Host: localhost:8090"]
        assert self.daemon.docker(*neighbor, *kill, f"http://{address}:8090/api/command").endswith(" 403")
        assert self.daemon.docker(*neighbor, f"http://{address}:11000/v1/status", check=False) == " 000"
        assert self.daemon.docker(*neighbor, "-d", "{}", f"http://{address}:8090/ingest").endswith(" 403")
        killed = self.daemon.curl(*kill, "-H", f"X-Graftd-Startup-Token: {token}", "http://127.0.0.1:8090/api/command")
        assert "killed node1" in json.loads(killed)["output"], killed

        log = self.daemon.docker("logs", "demo")
        shell = re.search(r"`(docker exec .*)`", log)[1].replace("-it ", "").replace("NAME", "demo").split()
        pasted = "\n".join(re.findall(r"(?m)^  ((?:export|graftd) [^\r\n]*)", log))
        assert "graftd chaos pause" in pasted, log
        self.daemon.run(*shell, "-ec", pasted)

        guide = (REPOSITORY / "docs/operations/docker.md").read_text()
        commands = re.search(r"(?s)### Testing a program.*?```shell\n(.*?)```", guide)[1]
        self.daemon.docker("exec", "-u", "graftd", "demo", "graftd", "chaos", "restart", "node1", "-vizor", link)
        assert self.daemon.run("bash", "-ec", commands.replace("LINK", link)).endswith("\nblue\n")

        self.daemon.docker("kill", "--signal=INT", "demo")
        wait_until("the end of the container", lambda: not self.daemon.docker("ps", "-aq").strip())
        wait_until("the end of its volume", lambda: self.daemon.docker("volume", "ls", "-q") == volumes)

    def test_16_the_demo_takes_another_address_and_a_program(self):
        for arguments, port in (("-addr 0.0.0.0:9000 -- echo", 9000), ("-- echo -addr", 8090)):
            output = self.daemon.run("sh", "-c", f"docker run --rm graftd-demo -nodes 1 {arguments} 2>&1")
            assert f"http://127.0.0.1:{port}/#token=" in output, output

    def test_17_a_leftover_binary_is_not_used(self, tmp_path):
        """The base image has no micromamba, so a build that tries to install the compiler fails."""
        for name in ("container", "scripts"):
            shutil.copytree(REPOSITORY / name, tmp_path / name)
        shutil.copy(graftd(), tmp_path / "container/offline/graftd")
        with pytest.raises(Failed, match="install-toolchain: micromamba"):
            self.daemon.docker("build", "--force-rm", "-f", f"{tmp_path}/container/Dockerfile",
                               f"--build-arg=BASE={BASE_IMAGE}", f"--build-arg=BUILD_BASE={BASE_IMAGE}", str(tmp_path))

    def test_18_the_scripts_leave_other_containers_alone(self):
        self.daemon.docker("run", "-d", "--name", "logstash", BASE_IMAGE, "sleep", "999")
        self.daemon.docker("create", "--name", "node1", BASE_IMAGE, "true")
        with pytest.raises(Failed, match="docker rename node1 NEW_NAME"):
            self.daemon.script("run.sh", "--nodes")
        self.daemon.docker("rename", "node1", "other")
        self.daemon.script("run.sh", "--nodes")
        wait_until("a leader in vizor", lambda: self.state().get("leader"), 120)
        with pytest.raises(Failed, match="process 1 of this container"):
            self.daemon.docker("exec", "-u", "graftd", "node0", "graftd", "chaos", "kill", "node0")
        self.daemon.script("stop.sh")
        assert sorted(self.daemon.docker("ps", "-a", "--format", "{{.Names}}").split()) == ["logstash", "other"]

    def test_19_a_server_without_tls_or_insecure_leaves_its_data_alone(self, tmp_path):
        for words in ("raft-demo -id a /data", "raft-client graftd node -id a /data", "vizor -store /data",
                      "raft-demo /usr/local/bin/graftd node -id a /data",
                      "raft-demo /raftnode -id a -tls-min-version TLS1.3 /data"):
            with pytest.raises(Failed, match=r": 2\n.*add -certs DIR.* or add -insecure"):
                self.daemon.docker("run", "--rm", f"--volume={tmp_path}:/data", *words.split())
            assert tmp_path.stat().st_uid == 0 and not os.listdir(tmp_path), words
        assert "ok" in self.daemon.docker("run", "--rm", "raft-demo", "check", "-id", "a", "/data/a")

    def event_count(self):
        """Returns the number of events that vizor has recorded."""
        status = self.status()
        return status["journal"]["next"] if status else 0

    def check_lines(self, counts):
        """Checks that vizor has each line once and in order. `counts` is {container: lines written}."""
        seen = {name: 0 for name in counts}
        start, total, latest_us, late = 0, self.event_count(), 0, 0
        while start < total:
            page = json.loads(self.daemon.curl(
                f"http://localhost:8090/api/events?from={start}&n=5000"))
            assert page, start
            for event in page:
                message = (event.get("d") or {}).get("msg", "")
                name, separator, number = message.partition("-line-")
                if not separator:
                    continue
                seen[name] += 1
                # Each writer's numbers must be consecutive.
                assert int(number) == seen[name], (message, seen)
                # Across writers, events are ordered by time. An event that arrived after vizor's
                # reorder window is marked as late.
                assert event["at"] >= latest_us - 1_000_000 or event.get("late"), (event, latest_us)
                late += 1 if event.get("late") else 0
                latest_us = max(latest_us, event["at"])
            start += len(page)
        assert seen == counts, seen
        print(f"  each line arrived once and in order; {late} are marked as late")
