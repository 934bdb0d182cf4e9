"""Tests `graftd vizor lessons`, and the limits on the scripts that it replays."""

import concurrent.futures
import contextlib
import pathlib
import socket
import tempfile
import unittest

import pytest

from harness import Vizor, request, run_graftd, wait_until

ELECTED = "cluster S1 S2 S3\ntimeout S1\nstabilize\n"
IDS_OF_0_2_0 = set("election split-vote election-restriction pre-vote write figure-7 figure-8-overwritten "
                   "figure-8-committed cut-off-leader timeout-overwritten timeout-committed snapshot membership "
                   "free-play".split())
ENDLESS = ELECTED + "wait S2 1000000000000\n"


def replay(vizor, script):
    return request(vizor.port, "POST", "/api/lessons/replay", script, timeout=60)


def children(vizor):
    tasks = pathlib.Path(f"/proc/{vizor.process.pid}/task")
    return [pid for path in tasks.glob("*/children") for pid in path.read_text().split()]


class Lessons(unittest.TestCase):
    def setUp(self):
        self.directory = self.enterContext(tempfile.TemporaryDirectory(prefix="graftd-lessons-"))

    def test_only_a_lesson_without_a_rule_breaks_an_invariant(self):
        for arguments in (["lessons"], []):
            with Vizor(self.directory, *arguments) as vizor:
                course = vizor.get_json("/api/lessons")["course"]
                self.assertGreater(len(course), 10)
                for lesson in course:
                    result = replay(vizor, lesson["text"].encode()).json()
                    # The checker has not seen the history of the logs that a lesson makes up.
                    bad = ["violated"] if "\nlog " in lesson["text"] else ["violated", "unknown"]
                    self.assertTrue(result["title"] and result["chapter"] and result["source"], lesson["id"])
                    if "\nwithout " in lesson["text"]:
                        self.assertEqual(result["exercise"]["goal"], [result["broken"]["title"] + " is broken"])
                        self.assertTrue(result["missing_rule"] and result["damage"], lesson["id"])
                        continue
                    self.assertEqual([check for check in result["checks"] if check["verdict"] in bad], [], lesson["id"])

    def test_each_exercise_is_unsolved_at_its_start_and_has_a_solution_or_a_right_reason(self):
        with Vizor(self.directory, "lessons") as vizor:
            exercises = [each for each in vizor.get_json("/api/lessons")["course"] if "\nGoal: " in each["text"]]
            self.assertGreaterEqual(len(exercises), 6)
            for each in exercises:
                with self.subTest(each["id"]):
                    solved = replay(vizor, each["text"].encode()).json()
                    setup = "\n".join(each["text"].split("\n")[:solved["steps"][0]["last_line"]])
                    self.assertFalse(replay(vizor, setup.encode()).json()["is_goal_met"])
                    is_impossible = any(reason["is_right"] for reason in solved["exercise"]["reasons"])
                    self.assertEqual(solved["is_goal_met"], not is_impossible)
                    self.assertTrue(solved["exercise"]["hint"] and solved["steps"][1]["text"])

    def test_the_course_keeps_its_ids_and_has_no_safe_guess(self):
        with Vizor(self.directory, "lessons") as vizor:
            course = vizor.get_json("/api/lessons")["course"]
        self.assertLessEqual(IDS_OF_0_2_0, {each["id"] for each in course})
        self.assertEqual(course[-1]["id"], "free-play")
        answers = [line for each in course for line in each["text"].split("\n") if line in ("Right: Yes", "Right: No")]
        self.assertTrue(1 / 3 <= answers.count("Right: No") / len(answers) <= 2 / 3, answers)

    def test_a_lesson_that_is_replaced_by_a_link_reveals_no_other_file(self):
        lesson, private = pathlib.Path(self.directory, "homework.scenario"), pathlib.Path(self.directory, "private")
        lesson.write_text(ELECTED, encoding="ascii")
        private.write_text("secret", encoding="ascii")
        with Vizor(self.directory, "lessons", str(lesson)) as vizor:
            lesson.unlink()
            lesson.symlink_to(private)
            self.assertEqual(vizor.get_json("/api/lessons")["file"], ELECTED)

    @pytest.mark.serial  # With a sanitizer on shared cores, the last script times out before it reaches 4 MiB.
    def test_a_harmful_script_ends_only_its_own_replay(self):
        with Vizor(self.directory, "lessons") as vizor:
            for script, line, message in (
                    (ELECTED + "\nfly S1\n", "5", 'there is no command "fly"'),
                    ("members a b\nlog a 3 3 2\n", "2", "Raft never reaches this state"),
                    ("members a\nlog a 1 5\ntimeout a\n", "3", "a server has stopped.*broken invariant"),
                    (ELECTED + "tick_and_stabilize S1 1000000000\n", "4", "takes longer than 5 s|128 MiB of memory"),
                    (ELECTED + "timeout S1\n" + "duplicate *>*\n" * 30, r"\d\d", "128 MiB of memory|longer than 5 s"),
                    (ELECTED + "put S1 x=1\n" + "duplicate *>*\n" * 13, r"\d\d", "exceed 4 MiB")):
                with self.subTest(message):
                    response = replay(vizor, script)
                    self.assertEqual(response.status, 422, response.body[:200])
                    self.assertRegex(response.json()["message"], message)
                    self.assertRegex(str(response.json()["line"]), f"^{line}$")
            title = "\x1b\x9b\u202e"
            self.assertEqual(replay(vizor, f"Title: {title}\ncluster a".encode()).json()["title"], title)
            self.assertEqual(replay(vizor, "#" * (300 << 10)).status, 413)
            self.assertEqual(replay(vizor, ELECTED).json()["servers"][0]["role"], "leader")
            self.assertEqual(children(vizor), [])

    def test_two_scripts_run_at_a_time_and_the_server_stays_responsive(self):
        with Vizor(self.directory, "lessons") as vizor, concurrent.futures.ThreadPoolExecutor(4) as pool:
            replays = [pool.submit(replay, vizor, ENDLESS) for _ in range(4)]
            counts = []

            def are_done():
                counts.append(len(children(vizor)))
                self.assertEqual(request(vizor.port, "GET", "/livez").status, 200)
                return all(each.done() for each in replays)
            wait_until("the errors", are_done)
            self.assertEqual(max(counts), 2)
            self.assertEqual([each.result().status for each in replays], [422] * 4)

    def test_an_abandoned_replay_ends_with_its_request(self):
        post = ("POST /api/lessons/replay HTTP/1.1\r\nHost: localhost\r\n"
                f"Content-Length: {len(ENDLESS)}\r\n\r\n{ENDLESS}")
        with Vizor(self.directory, "lessons") as vizor:
            with contextlib.ExitStack() as stack:
                for _ in range(12):
                    stack.enter_context(socket.create_connection(("127.0.0.1", vizor.port))).sendall(post.encode())
                wait_until("two replays", lambda: len(children(vizor)) == 2)
            # The two that run and the ten that wait would delay this one by 30 s.
            response = request(vizor.port, "POST", "/api/lessons/replay", ELECTED, timeout=4)
            self.assertEqual(response.status, 200)
            wait_until("the end of all replays", lambda: not children(vizor), deadline_s=2)

    def test_bad_arguments_are_explained(self):
        path = pathlib.Path(self.directory, "own.scenario")
        path.write_text(ELECTED + "crash S4\n")
        for arguments, code, message in (
                (["-addr", "0.0.0.0:8095"], 2, "loopback only"),
                ([path], 1, f'{path}:4: there is no server "S4"; the servers are S1 S2 S3'),
                ([f"{path}.missing"], 1, "No such file"), ([self.directory], 1, "Is a directory")):
            result = run_graftd("vizor", "lessons", *arguments)
            self.assertEqual(result.returncode, code)
            self.assertIn(message, result.stderr.decode())
