"""Tests that the descendants of the program under `lock`, `elect` and `watch` end when they must, and only then."""

import contextlib
import os
import pathlib
import pty
import signal
import subprocess

import pytest

from harness import Cluster, Process, clean_environment, graftd, require_program, wait_until

TTL_S = 4
# Each worker writes its PID to the file of its name when it is ready.
WORKERS = {
    "plain": "sh -c 'echo $$ >plain; exec sleep 100' &",
    "deaf": "sh -c 'trap \"\" TERM HUP; echo $$ >deaf; exec sleep 100' &",
    "session": "setsid sh -c 'trap \"\" TERM; echo $$ >session; exec sleep 100' &",
    "daemon": "(setsid sh -c 'trap \"\" TERM; echo $$ >daemon; exec sleep 100' &);",
    "stopped": "sh -c 'trap \"\" HUP; echo $$ >stopped; kill -STOP $$; exec sleep 100' &",
    "odd": "sh -c 'trap \"\" TERM; printf \"a) S 1\\n(\" >/proc/$$/comm; echo $$ >odd; sleep 100; :' &",
}
# Every descendant inherits descriptor 9, so the flock on "busy" is held until the last one is gone.
HOLD = "exec 9>busy; flock 9; echo $PPID >watchdog; "
ALL_WORKERS = HOLD + " ".join(WORKERS.values())
IS_IDLE = ["flock", "--nonblock", "busy", "true"]


class Job:
    """Runs `graftd client` with a shell script, in a directory and against a node of its own."""

    def __init__(self, cluster, directory, stack):
        self.cluster = cluster
        self.directory = directory
        self.stack = stack
        self.client = Process("client", directory / "client")
        self.keyboard, self.terminal = pty.openpty()
        stack.callback(os.close, self.keyboard)
        stack.callback(os.close, self.terminal)

    def command(self, launcher, *program):
        words = ["watch", "-since", "1"] if launcher == "watch" else [launcher, "-ttl", f"{TTL_S}s"]
        return [graftd(), "client", "-endpoints", self.cluster.endpoints(), *words, "job", "--", *program]

    def start(self, launcher, script, on_terminal=False, wrapper=()):
        if launcher == "watch":
            self.cluster.client("put", "job", "1").check_returncode()
        self.client.spawn([*wrapper, *self.command(launcher, "sh", "-c", script)], cwd=self.directory,
                          start_new_session=True, stdin=self.terminal if on_terminal else subprocess.DEVNULL)

    def type_in_shell(self, script):
        """Runs `lock` as the foreground job of an interactive shell."""
        (self.directory / "script").write_text(script)
        self.client.environment = {"HISTFILE": os.devnull}
        self.client.spawn(["setsid", "--ctty", "bash", "--norc", "-i"], cwd=self.directory,
                          stdin=self.terminal, stdout=self.terminal, stderr=self.terminal)
        self.type(" ".join(self.command("lock", "sh", "script")) + "\n")

    def type(self, keys):
        os.write(self.keyboard, keys.encode())

    def text(self, name):
        path = self.directory / name
        return path.read_text() if path.exists() else ""

    def line(self, name):
        return wait_until(f"a line in {name}", lambda: self.text(name)).strip()

    def pid(self, name):
        """Waits for the process that writes its PID to the file `name`. It is killed after the test."""
        pid = int(self.line(name))
        self.stack.callback(kill_and_close, os.pidfd_open(pid))
        return pid

    def workers(self):
        pids = {name: self.pid(name) for name in WORKERS}
        wait_until("the stop of a worker", lambda: state(pids["stopped"]) == "T")
        return pids

    def is_idle(self):
        return subprocess.run(IS_IDLE, cwd=self.directory, check=False).returncode == 0

    def next_holder_is_alone(self):
        return subprocess.run(self.command("lock", *IS_IDLE), cwd=self.directory, env=clean_environment(),
                              stdin=subprocess.DEVNULL, timeout=30, check=False).returncode == 0


def kill_and_close(pidfd):
    with contextlib.suppress(ProcessLookupError):
        signal.pidfd_send_signal(pidfd, signal.SIGKILL)
    os.close(pidfd)


def state(pid):
    """Returns a process's state as ps shows it, or None if it has exited."""
    try:
        letter = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0]
    except (FileNotFoundError, ProcessLookupError):
        return None
    return None if letter == "Z" else letter


@pytest.fixture(name="job")
def new_job(tmp_path):
    with Cluster(1) as cluster, contextlib.ExitStack() as stack:
        yield Job(cluster.start(), tmp_path, stack)


on_both_inputs = pytest.mark.parametrize("on_terminal", [False, True], ids=["no terminal", "terminal"])


@on_both_inputs
@pytest.mark.parametrize("launcher, send, number", [
    ("lock", os.kill, signal.SIGSTOP), ("lock", os.kill, signal.SIGKILL), ("lock", os.kill, signal.SIGTERM),
    ("lock", os.killpg, signal.SIGSTOP), ("lock", os.killpg, signal.SIGKILL), ("lock", os.killpg, signal.SIGTERM),
    ("elect", os.kill, signal.SIGSTOP), ("elect", os.kill, signal.SIGTERM)])
def test_no_descendant_meets_the_next_holder(job, launcher, send, number, on_terminal):
    job.start(launcher, ALL_WORKERS + " wait", on_terminal)
    job.workers()
    send(job.client.process.pid, number)
    assert job.next_holder_is_alone()
    if number == signal.SIGTERM:
        assert job.client.wait_exit() == 128 + signal.SIGTERM


@on_both_inputs
def test_no_descendant_is_left_when_the_client_reports_an_outage(job, on_terminal):
    job.start("lock", ALL_WORKERS + " wait", on_terminal)
    job.workers()
    job.cluster.nodes[0].kill()
    assert job.client.wait_exit() == 1
    assert job.is_idle()
    assert "lost job" in job.client.log()


def test_a_revoked_lease_ends_the_descendants(job):
    job.start("lock", ALL_WORKERS + " echo $GRAFTD_LEASE >lease; wait")
    job.workers()
    job.cluster.client("lease", "revoke", job.line("lease")).check_returncode()
    assert job.client.wait_exit() == 1
    assert job.is_idle()


def test_a_worker_that_keeps_replacing_itself_is_ended(job):
    (job.directory / "hop").write_text("test -e hop && { sh hop & }\n")
    job.stack.callback((job.directory / "hop").unlink)
    job.start("lock", HOLD + "(trap '' TERM; setsid sh hop; echo >ready); sleep 100")
    job.line("ready")
    job.client.process.terminate()
    assert job.next_holder_is_alone()


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can start a process as another user")
def test_a_descendant_that_may_not_be_signaled_does_not_keep_the_lock(job):
    script = "setpriv --reuid 65534 sh -c 'echo $$; exec sleep 100' >foreign & " + ALL_WORKERS + " wait"
    job.start("lock", script, wrapper=["setpriv", "--bounding-set", "-kill", "--inh-caps", "-kill"])
    job.workers()
    foreign = job.pid("foreign")
    assert job.client.terminate() == 128 + signal.SIGTERM
    assert job.is_idle()
    assert state(foreign) == "S"


@pytest.mark.parametrize("launcher", ["lock", "elect", "watch"])
def test_no_program_runs_where_it_could_not_be_ended(job, launcher):
    job.start(launcher, "echo >ran", wrapper=[require_program("strace"), "-f", "-o", os.devnull,
                                              "-e", "inject=pidfd_send_signal:error=ENOSYS"])
    assert job.client.wait_exit() != 0
    assert "the program did not run" in job.client.log() and not job.text("ran")


def test_a_killed_watchdog_ends_the_descendants_and_no_other_child_of_the_client(job):
    job.start("lock", ALL_WORKERS + " wait", wrapper=["sh", "-c", 'sleep 100 & echo $! >other; exec "$@"', "sh"])
    job.workers()
    other = job.pid("other")
    os.kill(job.pid("watchdog"), signal.SIGKILL)
    assert job.next_holder_is_alone()
    assert job.client.wait_exit() == 128 + signal.SIGKILL
    assert state(other) == "S"


@on_both_inputs
@pytest.mark.parametrize("launcher", ["lock", "elect", "watch"])
def test_a_normal_exit_kills_nothing(job, launcher, on_terminal):
    job.start(launcher, ALL_WORKERS + " read word <go; exit 7", on_terminal,
              wrapper=["sh", "-c", 'mkfifo go; exec "$@"', "sh"])
    workers = job.workers()
    (job.directory / "go").write_text("\n")
    if launcher == "watch":
        job.client.wait_log("exited with code 7")
        assert job.client.terminate() == -signal.SIGTERM
    else:
        assert job.client.wait_exit() == 7
    assert [name for name, pid in workers.items() if state(pid) is None] == []


def test_a_normal_exit_kills_nothing_while_the_client_is_paused(job):
    os.mkfifo(job.directory / "go")
    job.start("lock", HOLD + WORKERS["plain"] + " read word <go")
    worker = job.pid("plain")
    job.client.process.send_signal(signal.SIGSTOP)
    (job.directory / "go").write_text("\n")
    assert not job.next_holder_is_alone()
    job.client.process.send_signal(signal.SIGCONT)
    assert job.client.wait_exit() == 0
    assert state(worker) == "S"


@on_both_inputs
@pytest.mark.parametrize("script", [
    f"trap 'sleep {TTL_S + 1}; echo >done; exit' TERM; echo $$ >ready; sleep 100 & wait",
    "sh -c 'trap \"sleep 1.2; echo >done; exit\" TERM; echo $$ >ready; sleep 100 & wait'; :",
    "trap 'echo >done; exit' TERM; echo $$ >ready; kill -STOP $$; sleep 100 & wait",
], ids=["slow program", "slow worker", "stopped program"])
def test_a_shutdown_finishes_under_the_lock(job, script, on_terminal):
    job.start("lock", HOLD + script, on_terminal)
    pid = job.pid("ready")
    wait_until("the wait of the script", lambda: state(pid) == "T" or pathlib.Path(
        f"/proc/{pid}/task/{pid}/children").read_text())
    job.client.process.terminate()
    assert job.next_holder_is_alone()
    assert job.text("done")


RECORD_SIGNALS = "trap 'echo >term' TERM; trap 'echo >hup' HUP; echo $$ >>runs; while :; do sleep 0.1; done"


def test_elect_remembers_sigterm_through_an_outage_and_a_later_sighup(job):
    job.start("elect", RECORD_SIGNALS)
    job.pid("runs")
    for number, name in ((signal.SIGTERM, "term"), (signal.SIGHUP, "hup")):
        job.client.process.send_signal(number)
        job.line(name)
    job.cluster.nodes[0].kill()
    assert job.client.wait_exit() == 128 + signal.SIGTERM
    assert "rejoined" not in job.client.log()


def test_elect_rejoins_after_a_sighup_that_only_reloads(job):
    job.start("elect", RECORD_SIGNALS)
    job.pid("runs")
    job.client.process.send_signal(signal.SIGHUP)
    job.line("hup")
    job.cluster.nodes[0].kill()
    job.client.wait_log("rejoined the election")
    job.cluster.nodes[0].start()
    wait_until("a second run", lambda: len(job.text("runs").split()) == 2, 30)
    os.kill(int(job.text("runs").split()[1]), signal.SIGKILL)
    assert job.client.wait_exit() == 128 + signal.SIGKILL


def test_the_program_reads_the_terminal_and_ctrl_c_spares_a_background_worker(job):
    job.type_in_shell(WORKERS["plain"] + ' read word; echo "$word" >typed; exec sleep 100')
    worker = job.pid("plain")
    job.type("hello\n")
    assert job.line("typed") == "hello"
    job.type("\x03echo $? >code\n")
    assert job.line("code") == "130"
    assert job.cluster.client("ls").stdout == b""
    assert state(worker) == "S"


def test_ctrl_z_stops_the_program_and_fg_resumes_it(job):
    job.type_in_shell("echo $$ >program; read word; exit 7")
    program = job.pid("program")
    job.type("\x1a")
    wait_until("the stop", lambda: state(program) == "T")
    job.type("fg; echo $? >code\n")
    wait_until("the resumption", lambda: state(program) == "S")
    job.type("\n")
    assert job.line("code") == "7"


def test_a_job_that_stays_stopped_after_ctrl_z_ends_with_its_lease(job):
    job.type_in_shell(ALL_WORKERS + " wait")
    job.workers()
    job.type("\x1a")
    assert job.next_holder_is_alone()
    job.type("fg; echo $? >code\n")
    assert job.line("code") == "1"


@on_both_inputs
@pytest.mark.parametrize("ending", ["wait", "trap '' TERM; sleep 100"])
def test_watch_ends_its_program_on_sigterm(job, ending, on_terminal):
    job.start("watch", f"{ALL_WORKERS} {ending}", on_terminal)
    job.workers()
    assert job.client.terminate() == -signal.SIGTERM
    assert job.is_idle()


def test_a_program_can_end_watch_by_signaling_its_parent(job):
    job.start("watch", "kill $PPID")
    assert job.client.wait_exit() == -signal.SIGTERM


@pytest.mark.parametrize("value, reason", [
    (b"x" * 131057, None), (b"x" * 131058, "131058 bytes"), (b"a\0b", "a NUL byte"), (b"", None),
], ids=["largest", "too large", "NUL", "empty"])
def test_watch_reports_a_value_that_no_variable_can_hold_and_continues(job, value, reason):
    job.client.environment = {"GRAFTD_VALUE": "inherited"}
    assert job.cluster.nodes[0].request("PUT", "/v1/kv/job", value).status // 100 == 2
    job.start("watch", 'cat >>input; echo "${GRAFTD_VALUE-unset}" >>variable')
    wait_until("the second change", lambda: job.text("variable").endswith("\n1\n"))
    assert (job.directory / "input").read_bytes() == value + b"1"
    assert job.text("variable") == ("unset" if reason else value.decode()) + "\n1\n"
    assert job.client.log() == (
        f"graftd client: GRAFTD_VALUE is not set for the change to job, because a variable cannot hold {reason}; "
        "read the value from standard input\n" if reason else "")
