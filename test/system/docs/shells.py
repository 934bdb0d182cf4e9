"""Runs the shell blocks of one page from top to bottom, as a reader would, and prints the Findings.

check.py starts this script in new network, mount and PID namespaces. The ports in the documentation are
therefore free, and `pkill` cannot reach other processes. pages.py describes the directives.
"""

import argparse
import fcntl
import json
import os
import re
import shutil
import signal
import socket
import ssl
import struct
import subprocess
import sys
import time
import urllib.error
import urllib.request

from system.docs.pages import Finding, Page
from harness import REPOSITORY

TUTORIAL = "docs/getting-started/tutorial.md"
SITUATIONS = REPOSITORY / "test/system/docs/machines/situations.sh"
ON = SITUATIONS.with_name("on")
BLOCK_TIMEOUT_S = 30.0
EXIT_SKIPPED = 77
OUTPUT_LINES_MAX = 12  # lines of output shown with a finding

# The script around each block. It passes exported variables and the working directory to the next block.
SHELL = """\
[ ! -f {state} ] || . {state}
trap 'code=$?; {{ export -p; printf "cd %q\\n" "$PWD"; }} >{next_state}; exit $code' EXIT
set -eE -o pipefail
exec {{diagnostics}}>&2
trap 'echo "(exit code $? of: $BASH_COMMAND)" >&$diagnostics' ERR
{text}
"""


def bring_up_loopback():
    """Brings up the loopback interface, which is down in a new network namespace."""
    siocsifflags, up_and_running = 0x8914, 0x41
    with socket.socket() as any_socket:
        fcntl.ioctl(any_socket, siocsifflags, struct.pack("16sh14x", b"lo", up_and_running))


def make_root_read_only(directory):
    """Makes the root file system read-only, except for `directory` and /run, where chaos records faults."""
    for arguments in (f"-t tmpfs tmpfs {directory}", "-t tmpfs tmpfs /run", "-o remount,bind,ro /"):
        subprocess.run(["mount", *arguments.split()], check=True)


def create_eth0():
    """Creates eth0 as one end of an otherwise unused veth pair. Returns False if that fails."""
    if not shutil.which("ip"):
        return False
    return all(subprocess.run(["ip", *arguments.split()], capture_output=True, check=False).returncode
               == 0 for arguments in ("link add eth0 type veth peer name eth1",
                                      "address add 192.168.0.10/16 dev eth0", "link set eth0 up"))


# Pages create their own CAs, and these requests only check that a server is up.
UNVERIFIED_TLS = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
UNVERIFIED_TLS.check_hostname = False
UNVERIFIED_TLS.verify_mode = ssl.CERT_NONE


def http_get(url):
    """Returns the response body of a GET request, or None unless the status is 2xx."""
    try:
        with urllib.request.urlopen(url, timeout=2, context=UNVERIFIED_TLS) as response:
            return response.read()
    except (OSError, urllib.error.URLError):
        return None


def is_ready(url):
    """Returns True if `url` responds with 2xx and, for a node, no member is waiting for promotion.

    A human reader is slow enough that a new member is a voter before the next command runs.
    """
    if http_get(url) is None:
        return False
    server = re.match(r"https?://[^/]+", url)[0]
    status = http_get(server + "/v1/status")
    if status is None:
        return True  # not a graftd node
    body = http_get(server + "/v1/members") if json.loads(status)["member"] else None
    return body is not None and all(member["role"] == "voter" or not member["promote"]
                                    for member in json.loads(body)["members"])


def responds_on(machine, url):
    return subprocess.run([ON, machine, "curl", "-fsk", url], capture_output=True, check=False).returncode == 0


def output_pattern(expected):
    """Compiles expected output lines to a regular expression, with "..." as a wildcard (see pages.py)."""
    lines = [r"(?:.*\n)*?" if line.strip() == "..." else
             ".*?".join(re.escape(part) for part in line.rstrip().split("...")) + r"[ ]*\n"
             for line in expected]
    return re.compile("".join(lines))


class PageRunner:
    """Simulates a reader with one shell, plus a further terminal for each server.

    The methods that run blocks are generators of Findings. Their `where` argument is "PAGE:LINE".
    """

    def __init__(self, root, program, directory):
        self.root = root
        self.directory = directory
        self.tree = os.path.join(directory, "graftd")
        self.make_tree(program)
        self.environment = {"HOME": self.directory, "PATH": os.environ["PATH"] + ":/usr/sbin", "LANG": "C.UTF-8",
                            "TERM": "dumb", "TMPDIR": self.directory, "USER": "reader"}
        self.outputs = 0
        self.lacks_situation = False
        self.has_skipped = False  # whether this machine could not set up some situation
        self.has_cluster = False
        self.has_eth0 = False

    def make_tree(self, program):
        """Mirrors the repository with symlinks, so that files created by a block stay out of it."""
        os.makedirs(os.path.join(self.tree, "build", "release"))
        os.symlink(program, os.path.join(self.tree, "build", "release", "graftd"))
        for name in os.listdir(self.root):
            if name not in ("build", ".git"):
                os.symlink(os.path.join(self.root, name), os.path.join(self.tree, name))

    def start(self, text, is_server=False, machine=None):
        """Starts a shell script, on `machine` if given. Returns the process and the path of its stdout.

        Its stderr is PATH.errors. A server does not pass on its variables and directory, because they are stale by the
        time it exits.
        """
        self.outputs += 1
        output = os.path.join(self.directory, f"{self.outputs}.out")
        state = os.path.join(self.directory, "state")
        script = SHELL.format(state=state, next_state=os.devnull if is_server else state, text=text)
        login = [ON, machine] if machine else []
        with open(output, "wb") as out, open(output + ".errors", "wb") as errors:
            process = subprocess.Popen([*login, "bash", "-c", script], cwd=self.tree, stdout=out,
                                       stderr=errors, stdin=subprocess.DEVNULL,
                                       env=self.environment, start_new_session=True)
        return process, output

    def run_server(self, block, where):
        """Starts a `server` or `once` block and waits until it is ready. Then stops a `once` block."""
        options = block.run_options()
        machine = options.get("on")
        process, output = self.start(block.text, is_server=True, machine=machine)
        deadline = time.monotonic() + BLOCK_TIMEOUT_S
        for address in (options.get("once") or options["server"]).split():
            url = address if address.startswith("https://") else "http://" + address
            while not (responds_on(machine, url) if machine else is_ready(url)):
                if process.poll() is not None:
                    yield Finding(f"{where}: this server exited early with {process.returncode}; "
                                  f"output:{last_lines(output)}")
                    return
                if time.monotonic() > deadline:
                    yield Finding(f"{where}: {url} did not respond within {BLOCK_TIMEOUT_S:.0f} s; "
                                  f"output:{last_lines(output)}")
                    return
                time.sleep(0.02)
        if "once" in options:
            os.killpg(process.pid, signal.SIGINT)
            yield from self.wait_for_exit(process, output, where, (0, 130, -signal.SIGINT))

    def set_up(self, situation, where):
        """Replaces the machines by new ones in this situation, and notes whether its blocks can run."""
        process, output = self.start(f". {SITUATIONS}\ngiven {situation}")
        yield from self.wait_for_exit(process, output, f"{where}: given {situation}", (0, EXIT_SKIPPED))
        if process.returncode == EXIT_SKIPPED:
            self.has_skipped = True
            print(f"SKIPPED: {where} and the following blocks:{last_lines(output)}", file=sys.stderr)
        self.lacks_situation = process.returncode != 0

    def start_cluster(self):
        """Starts the tutorial's server blocks."""
        self.has_cluster = True
        for block in Page(self.root, TUTORIAL).blocks:
            if "server" in block.run_options():
                yield from self.run_server(block, f"{TUTORIAL}:{block.line}")

    def wait_for_exit(self, process, output, where, expected_codes):
        """Waits for the process and checks that its exit code is in `expected_codes`."""
        try:
            code = process.wait(BLOCK_TIMEOUT_S)
        except subprocess.TimeoutExpired:
            os.killpg(process.pid, signal.SIGKILL)
            yield Finding(f"{where}: this block is still running after {BLOCK_TIMEOUT_S:.0f} s; if it "
                          "is a server, mark it with <!-- run: server HOST:PORT/PATH -->; output:"
                          f"{last_lines(output)}")
            return
        if code not in expected_codes:
            yield Finding(f"{where}: this block exited with {code}, expected {expected_codes[0]}; output:"
                          f"{last_lines(output)}")

    def run(self, block, where, expected, machine):
        """Calls run_once(), and for a `repeat` block does so until that has no finding or the time is up."""
        deadline = time.monotonic() + BLOCK_TIMEOUT_S
        found = list(self.run_once(block, where, expected, machine))
        while found and "repeat" in block.run_options() and time.monotonic() < deadline:
            time.sleep(0.2)
            found = list(self.run_once(block, where, expected, machine))
        yield from found

    def run_once(self, block, where, expected, machine):
        """Runs a block to completion. `expected` is the Block with its expected output, or None."""
        redirection = "exec 2>&1\n" if "errors" in block.run_options() else ""
        if "confirm" in block.run_options():
            redirection += "exec <<<y\n"
        process, output = self.start(redirection + block.text, machine=machine)
        found = list(self.wait_for_exit(process, output, where, [int(block.run_options().get("exit") or 0)]))
        yield from found
        if not found and expected and not output_pattern(expected.lines).fullmatch(read_output(output)):
            yield Finding(f"{where}: this block does not match the expected output at line "
                          f"{expected.line}; output:{last_lines(output)}")

    def run_page(self, page):
        if page.path not in ("README.md", TUTORIAL):  # these set PATH themselves
            self.environment["PATH"] = f"{self.tree}/build/release:{self.environment['PATH']}"
        for number, block in enumerate(page.blocks):
            if block.language != "shell" or block.directive_argument("excerpt") is not None:
                continue
            where = f"{page.path}:{block.line}"
            if situation := block.run_options().get("given"):
                yield from self.set_up(situation, where)
            if self.lacks_situation:
                continue
            if (program := block.run_options().get("needs")) and not shutil.which(program):
                print(f"SKIPPED: {where}: {program} is not installed", file=sys.stderr)
                continue
            if "eth0" in block.run_options() and not self.has_eth0:
                self.has_eth0 = create_eth0()
                if not self.has_eth0:
                    print(f"SKIPPED: {where} and the following blocks: `ip link` cannot create a veth pair",
                          file=sys.stderr)
                    return
            if "cluster" in block.run_options() and not self.has_cluster:
                yield from self.start_cluster()
            if {"server", "once"} & set(block.run_options()):
                yield from self.run_server(block, where)
                continue
            following = page.blocks[number + 1:number + 2]
            expected = [candidate for candidate in following if candidate.directive_argument("prints") is not None]
            for machine in block.run_options().get("on", "").split() or [None]:
                yield from self.run(block, where, expected[0] if expected else None, machine)


def read_output(output):
    """Returns the file's text without trailing spaces or carriage returns."""
    with open(output, encoding="utf-8", errors="replace") as file:
        text = re.sub(r"[ \t]+$", "", file.read(), flags=re.M).replace("\r", "")
    return text if text.endswith("\n") or not text else text + "\n"


def last_lines(output):
    """Returns the last lines of a block's stdout and stderr, indented for use in a Finding."""
    lines = (read_output(output) + read_output(output + ".errors")).splitlines()[-OUTPUT_LINES_MAX:]
    return "".join("\n    " + line[:300] for line in lines) or " (none)"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--root", default=REPOSITORY)
    parser.add_argument("--graftd", required=True)
    parser.add_argument("--directory", required=True, help="an empty directory for temporary files")
    parser.add_argument("page")
    options = parser.parse_args()
    bring_up_loopback()
    make_root_read_only(options.directory)
    runner = PageRunner(options.root, options.graftd, options.directory)
    for finding in runner.run_page(Page(options.root, options.page)):
        print(finding, flush=True)
    return EXIT_SKIPPED if runner.has_skipped else 0


if __name__ == "__main__":
    sys.exit(main())
