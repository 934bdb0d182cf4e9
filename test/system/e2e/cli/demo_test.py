"""Tests `graftd demo`, and the other commands that rely on the usual ports."""

import contextlib
import json
import os
import pathlib
import re
import shlex
import shutil
import signal
import socket
import subprocess
import tempfile
import unittest

from harness import (Cluster, Ports, Vizor, clean_environment, graftd, impostor, in_own_network, request,
                     require_program, run_graftd, wait_until)

NOBODY = 65534
USUAL_ENDPOINTS = "127.0.0.1:11000,127.0.0.1:11001,127.0.0.1:11002"


def processes_in(directory):
    """Returns the PIDs of the processes whose command line mentions `directory`."""
    return subprocess.run(["pgrep", "-f", directory], capture_output=True, text=True, check=False).stdout.split()


class Demo:
    """A context manager that runs `graftd demo` until its output has a line with `last`."""

    def __init__(self, *arguments, last="Ctrl-C", environment=None):
        self.directory = tempfile.mkdtemp(prefix="graftd-e2e-")
        self.environment = {**clean_environment(), "TMPDIR": self.directory, **(environment or {})}
        self.process = subprocess.Popen([graftd(), "demo", *arguments], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        stderr=subprocess.STDOUT, text=True, env=self.environment)
        self.last = last
        self.output = ""

    def __enter__(self):
        while self.last not in self.output:
            line = self.process.stdout.readline()
            assert line, f"the demo exited: {self.output}"
            self.output += line
        self.port = int(re.search(r"Web UI: http://127.0.0.1:(\d+)/", self.output)[1])
        return self

    def __exit__(self, *_):
        self.process.terminate()
        self.process.communicate(timeout=30)
        shutil.rmtree(self.directory, ignore_errors=True)

    def shell(self, script):
        """Runs `script` in a shell into which the demo's variables were pasted, and returns its output."""
        setup = "\n".join(re.findall(r"(?m)^  (?:export|unset) .*", self.output))
        run = subprocess.run(["sh", "-ec", f"{setup}\n{script}"], capture_output=True, text=True, timeout=90,
                             env=self.environment, check=False)
        assert run.returncode == 0, run.stdout + run.stderr
        return run.stdout

    def command(self, headers=None, **body):
        return request(self.port, "POST", "/api/command", json.dumps(body), timeout=60, headers=headers)

    def endpoints(self):
        return self.shell("echo $GRAFTD_ENDPOINTS").strip().split(",")

    def faults(self):
        return [fault["text"] for fault in request(self.port, "GET", "/api/status").json()["state"]["faults"]]


def idle_demo(*flags):
    """Returns a Demo on free ports, whose program prints its variables as the interactive demo does."""
    return Demo(*flags, "--", "sh", "-c",
                "export -p | grep -E ' (PATH|GRAFTD_.*)=' | sed 's/^/  /'; echo ready.; exec cat", last="ready.")


def run_script(script, *flags, environment=None):
    with tempfile.TemporaryDirectory() as directory:  # The demo keeps the logs of a script that fails.
        environment = {"TMPDIR": directory, **(environment or {})}
        return run_graftd("demo", *flags, "--", "sh", "-ec", script, environment=environment, timeout=120)


class WithProgram(unittest.TestCase):
    def test_a_program_keeps_its_data_through_the_restart_of_every_node(self):
        run = run_script("""
            test "$ETCDCTL_ENDPOINTS" = "$GRAFTD_ENDPOINTS"
            graftd client put color blue
            for node in node0 node1 node2; do graftd chaos kill $node >&2; done
            for node in node2 node1 node0; do graftd chaos restart $node >&2; done
            graftd client get color
            exit 42""")
        self.assertEqual((run.returncode, run.stdout), (42, b"OK\nblue\n"), run.stderr)

    def test_a_program_can_append_a_path_to_the_url_of_the_web_ui(self):
        run = run_script('echo "$GRAFTD_CHAOS_VIZOR/api/story"')
        self.assertRegex(run.stdout, rb"^http://127\.0\.0\.1:\d+/api/story\n$")

    def test_a_quorum_lost_to_three_kinds_of_fault_lists_all_and_blames_none(self):
        with idle_demo("-nodes", "5") as demo:
            def story():
                return request(demo.port, "GET", "/api/story").json()

            def outage():
                return next((one for one in story()["incidents"] if one["kind"] == "quorum-lost"), {})

            demo.shell("graftd client leader transfer node4; graftd chaos pause node1; graftd chaos kill node2")
            wait_until("the pause of node1", lambda: "paused" in json.dumps(story()["now"]["states"]))
            demo.shell("graftd chaos delay 10s -on node0")
            explanation = json.dumps(wait_until("the outage", outage)["explanation"])
            for fault in ("node1 paused", "node2 killed", "messages of node0 10 s late"):
                self.assertIn(fault, explanation)
            self.assertEqual(outage()["cause"], "quorum-lost")
            self.assertNotIn("network-partition", [one.get("cause") for one in story()["incidents"]])

    def test_the_story_is_well_again_once_the_injected_faults_have_ended(self):
        with idle_demo() as demo:
            def get(path):
                return request(demo.port, "GET", path).json()

            def command(**fields):
                result = request(demo.port, "POST", "/api/command", json.dumps(fields), timeout=30).json()
                self.assertEqual(result["exit"], 0, result)

            def faults():
                return [fault["id"] for fault in get("/api/status")["state"]["faults"]]

            for _ in range(3):
                command(action="kill", node="node1")
                command(action="restart", node="node1")
            command(action="isolate", node="node1")
            command(action="delay", node="node1", time="10s")
            wait_until("both faults", lambda: faults() == ["isolate", "delay"])
            command(action="clear", node="node1", id="delay")
            wait_until("the end of the delay alone", lambda: faults() == ["isolate"])
            command(action="heal")
            wait_until("health", lambda: get("/api/story")["now"]["title"][0] == ["All is well."], interval_s=0.1)
            self.assertNotIn("dmesg", json.dumps(get("/api/story")["findings"]))

    def test_a_program_can_enable_authentication_and_still_restart_nodes(self):
        require_program("etcdctl")
        run = run_script("""
            etcdctl user add root:long-password >&2
            etcdctl auth enable >&2
            token=$(graftd client -user root:long-password token new root)
            GRAFTD_TOKEN=$token graftd client put color blue
            graftd client get color || echo no read
            graftd chaos delay 1ms -on node1 || echo no fault
            GRAFTD_TOKEN=$token graftd chaos kill leader >&2
            graftd chaos restart node0 >&2
            GRAFTD_TOKEN=$token graftd client -endpoints ${GRAFTD_ENDPOINTS%%,*} get color""")
        self.assertEqual((run.returncode, run.stdout), (0, b"OK\nno read\nno fault\nblue\n"), run.stderr)

    def test_node0_always_leads_first(self):
        for _ in range(6):
            self.assertEqual(run_script("graftd client leader", "-nodes", "5").stdout.split()[0], b"node0")

    def test_a_failing_program_leaves_the_logs_and_a_recording_of_its_incidents(self):
        script = "graftd chaos kill node0; graftd client put color blue; exit 3"
        with tempfile.TemporaryDirectory() as directory:
            self.assertEqual(run_script("true", environment={"TMPDIR": directory}).returncode, 0)
            self.assertEqual(os.listdir(directory), [])
            run = run_script(script, environment={"TMPDIR": directory})
            self.assertEqual(run.returncode, 3)
            kept, = pathlib.Path(directory).iterdir()
            self.assertEqual(sorted(os.listdir(kept)), ["events.ndjson", "node0.log", "node1.log", "node2.log"])
            _, subcommand, *arguments = shlex.split(run.stderr.decode().splitlines()[-1])
            self.assertEqual(subcommand, "vizor")
            with Vizor(directory, *arguments) as vizor:
                incident = vizor.get_json("/api/story")["incidents"][0]
                self.assertEqual((incident["kind"], incident["members"]), ("leader-stopped", ["node0"]))
            self.assertIn('"color"', (kept / "events.ndjson").read_text(encoding="utf-8"))

    def test_exit_codes_follow_the_shell(self):
        self.assertEqual(run_script("kill -KILL $$", "-nodes", "1").returncode, 137)
        self.assertEqual(run_graftd("demo", "-nodes", "1", "--", "no-such-program").returncode, 127)
        for arguments in (["-nodes", "0"], ["-nodes", "10"], ["5"]):
            self.assertEqual(run_graftd("demo", *arguments).returncode, 2, arguments)

    def test_the_settings_of_another_cluster_are_ignored(self):
        with Cluster(1) as other:
            other.start()
            inherited = {"GRAFTD_JOIN": other.endpoints(), "GRAFTD_ENDPOINTS": other.endpoints(),
                         "GRAFTD_CHAOS_ENDPOINTS": other.endpoints(), "GRAFTD_NODES": other.endpoints(),
                         "GRAFTD_CERTS": "/none", "GRAFTD_CONFIG": "/none", "ELECTION_TIMEOUT": "never"}
            run = run_script("graftd client put color blue; graftd chaos kill node0", environment=inherited)
            self.assertEqual(run.returncode, 0, run.stderr)
            self.assertEqual(len(other.members()), 1)
            self.assertEqual(other.nodes[0].status()["keys"], 0)

    @unittest.skipUnless(os.geteuid() == 0, "needs root to become another user")
    def test_the_binary_alone_suffices_for_a_user_without_privileges(self):
        with tempfile.TemporaryDirectory() as directory:
            os.chown(directory, NOBODY, NOBODY)
            script = "graftd chaos isolate node1; graftd chaos pause node2; graftd chaos clear; graftd client put a b"
            run = subprocess.run([shutil.copy(graftd(), directory), "demo", "--", "sh", "-ec", script], user=NOBODY,
                                 env={"TMPDIR": directory}, cwd="/", capture_output=True, timeout=60, check=False)
            self.assertEqual(run.returncode, 0, run.stderr)

    def test_no_node_outlives_the_demo(self):
        for number, code in ((signal.SIGTERM, 143), (signal.SIGKILL, -9)):
            with self.subTest(number), idle_demo() as demo:
                demo.shell("graftd chaos kill node0; graftd chaos restart node0; graftd chaos pause node1")
                self.assertEqual(len(processes_in(demo.directory)), 3)
                demo.process.send_signal(number)
                self.assertEqual(demo.process.wait(30), code)
                wait_until("the end of all nodes", lambda: not processes_in(demo.directory))

    def test_only_its_own_page_operates_the_demo_and_only_on_its_own_nodes(self):
        with idle_demo() as demo:
            for headers in ({"Origin": "http://evil.example"}, {"Origin": "http://127.0.0.1:1"},
                            {"Sec-Fetch-Site": "same-site"}, {"Host": "rebound.example"}):
                self.assertIn(demo.command(headers, action="kill", node="node0").status, (403, 421), headers)
            for name in ("node3", "../node0"):
                self.assertEqual(demo.command(action="restart", node=name).json()["exit"], 5)
            refusal = demo.command(action="restart", node="node0").json()
            self.assertEqual((refusal["exit"], len(processes_in(demo.directory))), (6, 3))
            demo.shell(re.search("`(.*)`", refusal["output"])[1])
            self.assertEqual(demo.command(action="restart", node="node0").json()["exit"], 0)

    def test_beyond_loopback_every_change_needs_the_token_of_the_link(self):
        with idle_demo("-addr", f"0.0.0.0:{Ports.allocate()}") as demo:
            token = {"X-Graftd-Startup-Token": re.search(r"Web UI: \S+/#token=(\S+)", demo.output)[1]}

            def use_store(headers, **body):
                return request(demo.port, "POST", "/api/store", json.dumps(body),
                               headers={"Content-Type": "application/json", **headers}).status

            write = {"method": "POST", "target": "/key", "body": '{"color":"blue"}'}
            for headers in ({}, {"X-Graftd-Startup-Token": "guess"}, {"X-Graftd-Startup-Token": ""}):
                self.assertEqual(demo.command(headers, action="kill", node="node1").status, 403, headers)
                self.assertEqual(use_store(headers, **write), 403, headers)
            self.assertEqual(use_store({}, method="GET", target="/v1/usage"), 200)
            self.assertEqual(use_store(token, **write), 200)
            result = demo.command({**token, "Host": "192.0.2.1"}, action="kill", node="node1").json()
            self.assertEqual((result["exit"], len(processes_in(demo.directory))), (0, 2), result)

            refusal = run_graftd("chaos", "restart", "node1", "-vizor", f"127.0.0.1:{demo.port}/#token=guess")
            self.assertEqual(refusal.returncode, 3)
            self.assertRegex(refusal.stderr.decode(), "pass a demo's link with -vizor")
            self.assertNotIn(b"guess", refusal.stderr)
            run_graftd("chaos", "restart", "node1", "-vizor", re.search(r"Web UI: (\S+)", demo.output)[1])
            self.assertEqual(len(processes_in(demo.directory)), 3)
            demo.shell("graftd chaos kill node2; graftd chaos restart node2; graftd chaos pause node1")
            wait_until("the pause", lambda: demo.faults() == ["node1 paused"])
            for endpoint in demo.endpoints():
                with socket.socket() as probe:
                    self.assertNotEqual(probe.connect_ex(("127.0.0.2", int(endpoint.split(":")[1]))), 0)

    @in_own_network
    def test_a_refused_host_name_gets_no_advice_about_a_flag_that_the_demo_lacks(self):
        with Demo("-nodes", "1") as demo:
            for headers, status in (({"Host": "lab.example"}, 421), ({"Origin": "http://lab.example"}, 403)):
                response = request(demo.port, "GET", "/api/status", headers=headers)
                self.assertEqual(response.status, status)
                self.assertNotIn(b"-host", response.body)
            self.assertEqual(request(demo.port, "GET", "/api/status", headers={"Host": "192.0.2.1"}).status, 200)

    @in_own_network
    def test_beyond_loopback_only_its_own_nodes_send_events(self):
        for address in ("192.0.2.1", "192.0.2.2"):
            subprocess.run(["ip", "address", "add", address, "dev", "lo"], check=True)
        for host in ("0.0.0.0", "[::]", "192.0.2.1"):
            script = """curl -s -w ' %{http_code}' --interface 192.0.2.2 -d '{}' 192.0.2.1:9000/ingest
                until curl -s 192.0.2.1:9000/api/events | grep -q role.change; do sleep 0.1; done"""
            result = run_script(script, "-nodes", "1", "-addr", f"{host}:9000")
            self.assertEqual((result.returncode, result.stdout[-4:]), (0, b" 403"), host)
        self.assertIn(b"use an IP address", run_script("true", "-addr", "example:9000").stderr)

    def test_an_address_on_loopback_needs_no_token_and_is_never_replaced_by_another(self):
        port = Ports.allocate()
        with idle_demo("-nodes", "1", "-addr", f":{port}") as demo:
            self.assertIn(f"Web UI: http://127.0.0.1:{port}/\n", demo.output)
            self.assertEqual(demo.command(action="pause", node="node0").json()["exit"], 0)
            second = run_script("true", "-addr", f":{port}")
            self.assertEqual(second.returncode, 1)
            self.assertIn(f"127.0.0.1:{port}", second.stderr.decode())

    def test_the_page_signals_the_nodes_of_the_demo_also_after_a_restart(self):
        with idle_demo("-nodes", "1") as demo:
            for action, name in (("pause", "leader"), ("resume", "node0"), ("kill", "node0"), ("restart", "node0"),
                                 ("pause", "node0"), ("heal", ""), ("pause", "node0"), ("kill", "node0")):
                result = demo.command(action=action, node=name).json()
                self.assertEqual(result["exit"], 0, result)
                self.assertIn("process fault", result["output"])
            self.assertEqual(demo.command(action="kill", node="node0").json()["exit"], 5)

    def test_an_impostor_at_the_address_of_a_killed_node_is_ignored(self):
        with idle_demo("-nodes", "2") as demo, Cluster(3) as other:
            victim = other.nodes[2].start()
            victim.wait_for("the election", victim.is_leader)
            demo.command(action="kill", node="node0")
            with impostor(int(demo.endpoints()[0].split(":")[1]), "node0", victim, victim.status()["cluster"]):
                for action in ("pause", "resume", "kill"):
                    self.assertEqual(demo.command(action=action, node="node1").json()["exit"], 0, action)
                for action in ("isolate", "pause", "kill"):
                    for name in (victim.id, "leader"):
                        self.assertEqual(demo.command(action=action, node=name).json()["exit"], 5, (action, name))
            self.assertTrue(victim.is_leader())

    def test_a_member_that_the_demo_did_not_start_is_not_signaled(self):
        with idle_demo("-nodes", "2") as demo, Cluster(3) as other:
            guest = other.nodes[2].start("-join", demo.endpoints()[0])
            wait_until("the guest's address", lambda: demo.command(action="clear", node=guest.id).json()["exit"] == 0)

            def assert_refused(*actions):
                for action in actions:
                    result = demo.command(action=action, node=guest.id).json()
                    self.assertNotEqual(result["exit"], 0, result)
                    self.assertIn("not a running node that the demo started", result["output"])

            assert_refused("pause", "kill")
            demo.shell(f"graftd chaos pause {guest.id}")
            wait_until("the pause", guest.is_stopped)
            assert_refused("resume", "clear", "heal", "kill")
            self.assertTrue(guest.is_stopped())

    def test_a_process_fault_is_shown_until_the_node_runs_again(self):
        with idle_demo() as demo:
            demo.shell("graftd chaos delay 1ms -on node1")
            wait_until("the delay", demo.faults)
            demo.shell("graftd chaos kill node1")
            wait_until("the kill, which ends the delay", lambda: demo.faults() == ["node1 killed"])
            output = demo.shell("graftd chaos restart node1; GRAFTD_CHAOS_VIZOR= graftd chaos pause node2")
            wait_until("the pause", lambda: demo.faults() == ["node2 paused"])
            os.kill(int(re.search(r"SIGSTOP to process (\d+)", output)[1]), signal.SIGCONT)
            wait_until("the end of the pause", lambda: not demo.faults())

    def test_a_node_that_cannot_restart_is_explained_by_its_log(self):
        with idle_demo() as demo:
            demo.shell("graftd chaos kill node1")
            data = next(pathlib.Path(demo.directory).glob("*/node1"))
            shutil.rmtree(data)
            data.touch()
            result = demo.command(action="restart", node="node1").json()
            self.assertEqual(result["exit"], 5)
            self.assertIn(str(data), result["output"].splitlines()[-1])


class UsualPorts(unittest.TestCase):
    @in_own_network
    def test_the_printed_commands_work_after_any_node_is_killed(self):
        with Demo(environment={"GRAFTD_CERTS": "/none"}) as demo:
            self.assertEqual(demo.port, 8090)
            self.assertIn(USUAL_ENDPOINTS, demo.output)
            commands = "\n".join(re.findall(r"(?m)^  graftd .*", demo.output))
            for node in ("node0", "node1", "node2"):
                self.assertIn("\nkj\n", demo.shell(f"graftd chaos kill {node}\n{commands}"))
                run_graftd("chaos", "restart", node).check_returncode()
            demo.process.send_signal(signal.SIGINT)
            self.assertEqual(demo.process.wait(30), 0)
            self.assertEqual((os.listdir(demo.directory), processes_in(demo.directory)), ([], []))
        with Demo() as again:
            self.assertEqual(again.port, 8090)

    @in_own_network
    def test_demos_share_a_machine_with_each_other_and_with_other_programs(self):
        with socket.create_server(("", 12001)), Demo() as demo:
            self.assertNotIn(":11000", demo.output)
        with contextlib.ExitStack() as stack:
            starting = [Demo("-nodes", "1") for _ in range(3)]
            demos = [stack.enter_context(demo) for demo in starting]
            for demo in demos:
                demo.shell(f"graftd client put port {demo.port}; graftd chaos kill node0")
            stack.enter_context(Demo("-nodes", "1"))  # It must not take the ports of a killed node.
            for demo in demos:
                self.assertEqual(demo.shell("graftd chaos restart node0 >&2; graftd client get port"), f"{demo.port}\n")

    @in_own_network
    def test_a_plain_vizor_shows_the_cluster_of_a_default_node_whichever_starts_first(self):
        with Cluster(2) as cluster, Vizor(cluster.directory) as early:
            cluster.nodes[0].http_port = 11000
            cluster.start()
            with Vizor(cluster.directory) as late:
                for vizor in (early, late):
                    wait_until("both nodes", lambda: len(vizor.get_json("/api/status")["state"]["nodes"]) == 2)
