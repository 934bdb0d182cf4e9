"""The base of every server that the harness runs in the background."""

import os
import pathlib
import subprocess

from harness.programs import clean_environment
from harness.waiting import DEADLINE_S, wait_until


class Process:
    """A program that can be started repeatedly, and whose output is appended to the file `log_stem`.err."""

    started = []  # Every Popen. test/conftest.py kills those that a test has left running.

    def __init__(self, name, log_stem):
        self.name = name
        self.log_stem = log_stem
        self.log_offset = 0
        self.environment = {}  # Additional variables. Tests share a process, so they must not change os.environ.
        self.process = None
        self.starts = 0

    def __repr__(self):
        return self.name

    def spawn(self, command, **options):
        """Starts `command` and returns self without waiting. The `options` are those of Popen."""
        self.starts += 1
        self.log_offset = len(self.log())
        with open(self.log_path("err"), "ab") as log:
            options = {"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log, **options}
            self.process = subprocess.Popen(command, env={**clean_environment(), **self.environment}, **options)
        Process.started.append(self.process)
        return self

    def log_path(self, kind="err"):
        """Returns the path of the log, or of a file beside it with the suffix `kind`."""
        return f"{self.log_stem}.{kind}"

    def log(self):
        """Returns everything that the program has logged, including in earlier runs."""
        try:
            return pathlib.Path(self.log_path("err")).read_text(encoding="utf-8", errors="replace")
        except FileNotFoundError:
            return ""

    def last_log(self):
        """Returns what the program has logged since its last start."""
        return self.log()[self.log_offset:]

    def wait_log(self, text):
        """Waits until the program has logged `text` since its last start, and returns that line."""
        return wait_until(f"the message {text!r} on {self}", lambda: next(
            (line for line in self.last_log().split("\n")[:-1] if text in line), None), interval_s=0.05)

    def wait_for(self, description, condition, deadline_s=2 * DEADLINE_S, interval_s=0.05):
        """Like wait_until(), but fails at once if the process has exited."""
        def check():
            assert self.alive(), f"{self} has exited with {self.process.returncode}"
            return condition()
        return wait_until(f"{description} ({self})", check, deadline_s, interval_s)

    def alive(self):
        return self.process is not None and self.process.poll() is None

    def is_stopped(self):
        """Returns True if a signal such as SIGSTOP has stopped the process."""
        return "State:\tT" in pathlib.Path(f"/proc/{self.process.pid}/status").read_text(encoding="ascii")

    def wait_exit(self, timeout=DEADLINE_S):
        """Waits for the process to exit and returns its exit code."""
        return self.process.wait(timeout)

    def kill(self):
        """Sends SIGKILL if the process runs, and waits for it to exit."""
        if self.alive():
            self.process.kill()
            self.wait_exit()

    def terminate(self, timeout=DEADLINE_S):
        """Sends SIGTERM, waits for the process to exit and returns its exit code."""
        self.process.terminate()
        return self.wait_exit(timeout)

    def proc_number(self, file_name, field):
        """Returns the number on the line `field` of a file in /proc/PID."""
        with open(f"/proc/{self.process.pid}/{file_name}", encoding="ascii") as file:
            return next(int(line.split()[1]) for line in file if line.startswith(field))

    def memory_bytes(self, field):
        """Returns a size from /proc/PID/status, such as "VmRSS" (resident) or "VmHWM" (peak resident)."""
        return self.proc_number("status", field) << 10

    def cpu_s(self, only_main_thread=False):
        """Returns the user and system CPU seconds."""
        directory = f"/proc/{self.process.pid}"
        if only_main_thread:
            directory += f"/task/{self.process.pid}"
        fields = pathlib.Path(directory, "stat").read_text(encoding="ascii").rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")
