"""Runs the blocks of one page, in their order, as somebody does who reads it from top to bottom.

Called by run.py, in namespaces of its own: no other process, an empty network, so that the ports
of the documents are free and `pkill` meets nobody else. Prints its findings, one a line.
"""

import argparse
import fcntl
import json
import os
import re
import shutil
import signal
import socket
import struct
import ssl
import subprocess
import sys
import time
import urllib.error
import urllib.request

from pages import REPOSITORY, Finding, Page

BLOCK_S_MAX = 30.0
OUTPUT_LINES_MAX = 12  # of a finding

# What a block exports, and where it goes, the next one finds again.
SHELL = """\
[ ! -f {state} ] || . {state}
trap 'code=$?; {{ export -p; printf "cd %q\\n" "$PWD"; }} >{state}; exit $code' EXIT
set -eE -o pipefail
trap 'echo "(exit code $? of: $BASH_COMMAND)" >&2' ERR
{text}
"""


def open_loopback():
    """A new network has it, but down."""
    siocsifflags, up_and_running = 0x8914, 0x41
    with socket.socket() as any_socket:
        fcntl.ioctl(any_socket, siocsifflags, struct.pack("16sh14x", b"lo", up_and_running))


def shut_in(directory):
    """Nothing outside of `directory` can be changed, whatever a page says; faults have records in
    /run."""
    for words in (f"-t tmpfs tmpfs {directory}", "-t tmpfs tmpfs /run", "-o remount,bind,ro /"):
        subprocess.run(["mount", *words.split()], check=True)


def add_card():
    """eth0 with an address, whose other end nobody holds; whether that is possible here."""
    return all(subprocess.run(["ip", *words.split()], capture_output=True, check=False).returncode
               == 0 for words in ("link add eth0 type veth peer name eth1",
                                  "address add 192.168.0.10/16 dev eth0", "link set eth0 up"))


# Pages make their own, and this only asks whether a server is there.
ANY_AUTHORITY = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
ANY_AUTHORITY.check_hostname = False
ANY_AUTHORITY.verify_mode = ssl.CERT_NONE


def ask(url):
    """The body of a 2xx; nothing otherwise."""
    try:
        with urllib.request.urlopen(url, timeout=2, context=ANY_AUTHORITY) as response:
            return response.read()
    except (OSError, urllib.error.URLError):
        return None


def is_settled(url):
    """A person has a breath between two terminals; by then a new member has become a voter."""
    if ask(url) is None:
        return False
    server = re.match(r"https?://[^/]+", url)[0]
    status = ask(server + "/v1/status")
    if status is None:
        return True  # no node
    body = ask(server + "/v1/members") if json.loads(status)["member"] else None
    return body is not None and all(member["role"] == "voter" or not member["promote"]
                                    for member in json.loads(body)["members"])


def pattern_of(expected):
    """A line "..." stands for any lines, "..." in a line for anything in it."""
    lines = [r"(?:.*\n)*?" if line.strip() == "..." else
             ".*?".join(re.escape(part) for part in line.rstrip().split("...")) + r"[ ]*\n"
             for line in expected]
    return re.compile("".join(lines))


class Reader:
    """Somebody with one shell, and more terminals for what does not end."""

    def __init__(self, root, program, directory):
        self.root = root
        self.directory = directory
        self.tree = os.path.join(directory, "graftd")
        self.make_tree(program)
        self.environment = {"HOME": self.directory, "PATH": os.environ["PATH"], "LANG": "C.UTF-8",
                            "TERM": "dumb", "USER": "reader"}
        self.outputs = 0
        self.has_cluster = False
        self.has_card = False

    def make_tree(self, program):
        """What is built and written here does not get into the repository."""
        os.makedirs(os.path.join(self.tree, "build", "release"))
        os.symlink(program, os.path.join(self.tree, "build", "release", "graftd"))
        for name in os.listdir(self.root):
            if name not in ("build", ".git"):
                os.symlink(os.path.join(self.root, name), os.path.join(self.tree, name))

    def start(self, text):
        self.outputs += 1
        output = os.path.join(self.directory, f"{self.outputs}.out")
        script = SHELL.format(state=os.path.join(self.directory, "state"), text=text)
        with open(output, "wb") as out, open(output + ".errors", "wb") as errors:
            process = subprocess.Popen(["bash", "-c", script], cwd=self.tree, stdout=out,
                                       stderr=errors, stdin=subprocess.DEVNULL,
                                       env=self.environment, start_new_session=True)
        return process, output

    def serve(self, block, where):
        """Starts it and waits until it answers; what shall run only once is ended then."""
        process, output = self.start(block.text)
        orders = block.orders()
        url = orders.get("once") or orders["server"]
        url = url if url.startswith("https://") else "http://" + url
        end = time.monotonic() + BLOCK_S_MAX
        while not is_settled(url):
            if process.poll() is not None:
                yield Finding(f"{where}: this has to go on, but ended with {process.returncode}; "
                              f"it said:{last_lines(output)}")
                return
            if time.monotonic() > end:
                yield Finding(f"{where}: {url} did not answer within {BLOCK_S_MAX:.0f} s; the "
                              f"block said:{last_lines(output)}")
                return
            time.sleep(0.02)
        if "once" in orders:
            os.killpg(process.pid, signal.SIGINT)
            yield from self.await_end(process, output, where, (0, 130))

    def start_cluster(self):
        """The terminals of the README."""
        self.has_cluster = True
        readme = Page(self.root, "README.md")
        for block in readme.blocks:
            if "server" in block.orders():
                yield from self.serve(block, f"README.md:{block.line}")

    def await_end(self, process, output, where, wanted):
        try:
            code = process.wait(BLOCK_S_MAX)
        except subprocess.TimeoutExpired:
            os.killpg(process.pid, signal.SIGKILL)
            yield Finding(f"{where}: this block has not ended after {BLOCK_S_MAX:.0f} s; when it "
                          "shall go on, mark it with <!-- run: server HOST:PORT/PATH -->; it said:"
                          f"{last_lines(output)}")
            return
        if code not in wanted:
            yield Finding(f"{where}: this block ends with {code}, not with {wanted[0]}; it said:"
                          f"{last_lines(output)}")

    def run(self, block, where, expected):
        process, output = self.start(block.text)
        found = list(self.await_end(process, output, where, [int(block.orders().get("exit") or 0)]))
        yield from found
        if not found and expected and not pattern_of(expected.lines).fullmatch(text_of(output)):
            yield Finding(f"{where}: this block does not print what line {expected.line} says; it "
                          f"said:{last_lines(output)}")

    def read(self, page):
        if page.path != "README.md":  # which tells how the shell finds the program
            self.environment["PATH"] = f"{self.tree}/build/release:{self.environment['PATH']}"
        for number, block in enumerate(page.blocks):
            if block.language != "shell" or block.marked("excerpt") is not None:
                continue
            where = f"{page.path}:{block.line}"
            if (program := block.orders().get("needs")) and not shutil.which(program):
                print(f"SKIPPED: {where}: {program} is not installed", file=sys.stderr)
                continue
            if "card" in block.orders() and not self.has_card:
                self.has_card = add_card()
                if not self.has_card:
                    print(f"SKIPPED: {where} and what follows: `ip link` can make no veth here",
                          file=sys.stderr)
                    return
            if "cluster" in block.orders() and not self.has_cluster:
                yield from self.start_cluster()
            if {"server", "once"} & set(block.orders()):
                yield from self.serve(block, where)
                continue
            following = page.blocks[number + 1:number + 2]
            expected = [after for after in following if after.marked("prints") is not None]
            yield from self.run(block, where, expected[0] if expected else None)


def text_of(output):
    with open(output, encoding="utf-8", errors="replace") as file:
        text = re.sub(r"[ \t]+$", "", file.read(), flags=re.M).replace("\r", "")
    return text if text.endswith("\n") or not text else text + "\n"


def last_lines(output):
    lines = (text_of(output) + text_of(output + ".errors")).splitlines()[-OUTPUT_LINES_MAX:]
    return "".join("\n    " + line[:300] for line in lines) or " nothing"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--root", default=REPOSITORY)
    parser.add_argument("--graftd", required=True)
    parser.add_argument("--directory", required=True, help="an empty one")
    parser.add_argument("page")
    options = parser.parse_args()
    open_loopback()
    shut_in(options.directory)
    reader = Reader(options.root, options.graftd, options.directory)
    for finding in reader.read(Page(options.root, options.page)):
        print(finding, flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
