"""Presence without Django: who of the processes in one place tells, and what happens to them."""

import os
import signal
import subprocess
import sys
import tempfile
import threading
import time
import types
import unittest
from typing import Any, Callable, Dict, List, Tuple
from unittest import mock

from syzygy_client.daemon import presence
from syzygy_client.daemon.presence import Place, Presence
from syzygy_client.settings import load_rounds

from .scripted import Asked, Reply, ScriptedServer, unused_url


def until(what: Callable[[], Any]) -> None:
    end = time.monotonic() + 30
    while not what():
        assert time.monotonic() < end
        time.sleep(0.01)


@unittest.skipIf(os.name == "nt", "each process is an instance of its own there")
class PlaceTest(unittest.TestCase):
    def setUp(self) -> None:
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.path = os.path.join(directory.name, "orders-")

    def place(self, release: str = "v42") -> Place:
        place = Place(self.path, release, ours_only=True)
        place.enter()
        return place

    def test_one_release_is_one_instance_and_one_of_it_tells(self) -> None:
        first, second, other = self.place(), self.place(), self.place("v43")
        self.assertEqual(first.instance, second.instance)
        self.assertNotEqual(first.instance, other.instance)
        self.assertEqual((first.others_tell_for(), second.others_tell_for() > 0), (0.0, True))
        first.promise(-1)  # it has not kept its promise
        self.assertLessEqual(second.others_tell_for(), 0)
        second.promise(20)
        self.assertGreater(first.others_tell_for(), 10)

    def test_the_last_one_says_the_end(self) -> None:
        first, second = self.place(), self.place()
        self.assertFalse(first.leave(0))
        first.close(told=False)
        self.assertTrue(second.leave(0))
        self.assertNotEqual(self.place().instance, second.instance)  # who comes meanwhile is another
        second.close(told=True)
        self.assertEqual(self.place("v43").gone, [])

    def test_who_ended_without_a_word_is_named_by_the_next(self) -> None:
        killed = self.place()
        killed.leave(0)
        killed.close(told=False)
        following = self.place("v43")
        self.assertEqual(following.gone, [killed.instance])
        following.forget(killed.instance)
        self.assertEqual(self.place("v44").gone, [])


class PresenceTest(unittest.TestCase):
    def setUp(self) -> None:
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.asked: List[Asked] = []
        self.answer: Dict[str, Any] = {"renewAfter": "0.1s"}
        self.server = ScriptedServer(self.reply)
        self.addCleanup(self.server.close)
        self.options = {
            "url": self.server.url, "target": "orders", "party": "eu", "release": "v42", "presence": True, "instance_file": os.path.join(directory.name, "place"),
        }  # fmt: skip

    def reply(self, asked: Asked) -> Reply:
        self.asked.append(asked)
        return Reply(200, self.answer)

    def begin(self, **options: Any) -> Presence:
        presence = Presence(load_rounds({**self.options, **options}, {}))
        presence.start()
        return presence

    def test_it_tells_again_and_again_and_then_the_end(self) -> None:
        presence = self.begin()
        until(lambda: len(self.asked) > 3)
        presence.leave()
        first, last = self.asked[0], self.asked[-1]
        self.assertEqual(
            (first.path, first.body["party"], first.body["release"], first.body["ended"]),
            ("/v1/targets/orders/presences", "eu", "v42", False),
        )
        self.assertEqual((last.body["instance"], last.body["ended"]), (first.body["instance"], True))

    @unittest.skipIf(os.name == "nt", "each process is an instance of its own there")
    @mock.patch.object(presence, "SHOW_SECONDS", (0.01, 0.02))
    def test_a_process_shows_the_release_until_it_is_accepted_also_if_another_takes_over(self) -> None:
        is_up, fallback = threading.Event(), mock.Mock(spec=presence.Fallback)
        server = ScriptedServer(lambda asked: self.reply(asked) if is_up.is_set() else Reply(503, {}))
        self.addCleanup(server.close)
        fallback.is_shown.side_effect = lambda: fallback.show.called
        holder = Presence(load_rounds({**self.options, "url": server.url}, {}), fallback=lambda _: fallback)
        with mock.patch.object(Place, "others_tell_for", lambda _: 60.0 if fallback.show.called else 0.0):
            holder.start()
            self.addCleanup(holder.leave)
            until(lambda: fallback.show.call_count > 2 or fallback.hide.called)
            fallback.hide.assert_not_called()
            is_up.set()
            until(lambda: fallback.hide.called)

    @mock.patch.object(presence, "PAUSE_SECONDS", (0.01, 0.02))
    def test_silent_addresses_share_the_timeout_while_the_release_is_shown(self) -> None:
        options = {**self.options, "url": ",".join([self.server.url] * 2)}
        holder = Presence(load_rounds(options, {}), fallback=lambda _: mock.Mock(spec=presence.Fallback))
        with mock.patch.object(presence.Daemon, "ask", side_effect=presence.Trouble("timed out")) as ask:
            holder.start()
            until(lambda: ask.call_count > 1)
            holder.leave()
        self.assertEqual([call.kwargs["patience"] for call in ask.call_args_list[:2]], [5.0, 2.5])

    def test_the_last_one_tells_the_end_also_where_another_one_told_all_before(self) -> None:
        self.answer["renewAfter"] = "60s"
        first = self.begin()
        until(lambda: self.asked)
        last = self.begin()
        until(lambda: last._instance)
        first.leave()
        self.assertEqual([asked.body["ended"] for asked in self.asked], [False])
        last.leave()
        self.assertEqual([asked.body["ended"] for asked in self.asked], [False, True])

    def test_a_notice_is_logged_once(self) -> None:
        self.answer.update(holdBack=True, notice="round 1 applies what v42 does not survive")
        with self.assertLogs("syzygy_client", "WARNING") as logs:
            presence = self.begin()
            until(lambda: len(self.asked) > 3)
            presence.leave()
        self.assertEqual([record.getMessage() for record in logs.records], ["orders: round 1 applies what v42 does not survive"])

    def test_without_a_daemon_it_says_so_once_and_ends_at_once(self) -> None:
        with self.assertLogs("syzygy_client", "WARNING") as logs:
            presence = self.begin(url=unused_url(), connect_timeout=0)
            until(lambda: logs.records)
            with mock.patch.object(presence, "_attend") as attend:
                presence.leave()
        attend.assert_not_called()
        self.assertEqual(len(logs.records), 1)

    def test_where_nobody_can_meet_a_child_is_part_of_its_parent(self) -> None:
        """One that is killed would else be an instance that never ends."""
        with self.assertLogs("syzygy_client", "WARNING") as logs:
            presence = self.begin(instance_file="/nowhere/place")
            until(lambda: self.asked)
        self.assertIn("SYZYGY_INSTANCE_FILE", logs.output[0])
        presence.before_fork()
        presence.after_fork_in_child()
        self.assertNotIn("syzygy presence", [thread.name for thread in threading.enumerate()])

    @unittest.skipUnless(hasattr(os, "fork"), "needs fork()")
    def test_children_go_on_for_a_parent_that_is_killed(self) -> None:
        script = (
            "import os, sys, time\nfrom syzygy_client.daemon import presence; from syzygy_client import settings\n"
            f"presence.begin(lambda: settings.load_rounds({self.options!r}, {{}}))\n"
            "time.sleep(0.3)\nif os.fork() == 0:\n    sys.stdin.read()\n    sys.exit()\n"
            "print('forked', flush=True)\ntime.sleep(60)\n"
        )
        parent = subprocess.Popen([sys.executable, "-W", "error", "-c", script], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert parent.stdin and parent.stdout
        self.addCleanup(parent.stdout.close)
        self.assertEqual(parent.stdout.readline(), b"forked\n")
        parent.send_signal(signal.SIGKILL)
        parent.wait()
        told = len(self.asked)
        until(lambda: len(self.asked) > told + 2)  # the child
        parent.stdin.close()
        until(lambda: self.asked[-1].body["ended"])
        self.assertEqual(len({asked.body["instance"] for asked in self.asked}), 1)


class UwsgiTest(unittest.TestCase):
    """What it has of the module that uWSGI offers; the end-to-end tests run the server itself."""

    def begin(self, **uwsgi: Any) -> Tuple[Any, List[str]]:
        server = types.SimpleNamespace(**{"version_info": (2, 0, 30, 0, ""), "opt": {}, "worker_id": lambda: 0, **uwsgi})
        asked: List[str] = []
        with mock.patch.dict(sys.modules, uwsgi=server):
            presence.begin(lambda: asked.append("for the settings"))  # type: ignore[func-returns-value]
        return server, asked

    def test_each_worker_begins_and_not_the_master(self) -> None:
        server, asked = self.begin(post_fork_hook=lambda: asked.append("the hook that was there"))
        self.assertEqual(asked, [])
        server.post_fork_hook()
        self.assertEqual(asked, ["the hook that was there", "for the settings"])
        self.assertEqual(self.begin(worker_id=lambda: 2)[1], ["for the settings"])

    def test_without_threads_nobody_is_told_and_that_is_logged(self) -> None:
        with self.assertLogs("syzygy_client", "WARNING") as logs:
            server, asked = self.begin(version_info=(2, 0, 26, 0, ""), worker_id=lambda: 1)
        self.assertEqual(asked, [])
        self.assertIn("enable-threads", logs.output[0])
        for option in ("threads", b"enable-threads"):
            self.assertEqual(self.begin(version_info=(2, 0, 26, 0, ""), worker_id=lambda: 1, opt={option: b"2"})[1], ["for the settings"])


if __name__ == "__main__":
    unittest.main()
