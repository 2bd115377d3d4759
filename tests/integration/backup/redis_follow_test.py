"""`nokv import --from` gives the data of a running Redis, under writes, broken connections and kills.

NOKV_TEST_REDIS_SERVERS names other programs than redis-server. NOKV_TEST_SCALE=long writes and kills
more.

Usage: run redis_follow_test PROGRAMS [unittest arguments]
"""

import json
import os
import re
import signal
import subprocess
import time
import unittest.mock

from harness import cluster_case, cluster_processes as processes
from harness.cluster_case import FAILURE
from harness.daemons import free_port
from harness.follow_case import PATIENCE, SEED, Case, read, redis, redis_data, wait_until

IS_LONG = os.environ.get("NOKV_TEST_SCALE") == "long"
ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "..")


def servers(is_old=False):
    """The programs of version 7 and later, or else the older ones."""
    def version(program):
        return int(re.search(rb"v=(\d+)", subprocess.check_output([program, "--version"]))[1])
    return [program for program in redis_data.servers() if (version(program) < 7) == is_old]


def newer_stream_write(rng):
    key, group = f"newer:stream{rng.randrange(2)}", f"group{rng.randrange(2)}"
    references = rng.choice(["KEEPREF", "DELREF", "ACKED"])
    ids = ["IDS", 2, *(f"1-{number}" for number in rng.sample(range(1, 20), 2))]
    trim = rng.choice([["MAXLEN", rng.randrange(3, 20)], ["MINID", f"1-{rng.randrange(12)}"]])
    return rng.choice([
        *[["XADD", key, "1-*", "a", 1]] * 4, ["XADD", key, references, *trim, "1-*", "a", 1],
        ["XADD", key, "MAXLEN", "~", 30, "LIMIT", 50, "1-*", "a", 1], ["XTRIM", key, *trim, references],
        *[["XREADGROUP", "GROUP", group, "consumer", "COUNT", 2, "STREAMS", key, ">"]] * 2,
        ["XGROUP", "CREATE", key, group, 0], ["XACK", key, group, *ids[2:]],
        ["XDELEX", key, references, *ids], ["XACKDEL", key, group, references, *ids],
        ["XNACK", key, group, rng.choice(["SILENT", "FAIL", "FATAL"]), *ids,
         *rng.choice([[], ["FORCE"], ["RETRYCOUNT", 7]])],
        ["EVAL", "local id = redis.call('XREVRANGE', KEYS[1], '+', '-', 'COUNT', 1)[1][1] "
         "if #id > 3 and id >= '1-25' then redis.call('DEL', KEYS[1]) end", 1, key]])


def field_write(rng):
    key, other = (f"fields:{rng.randrange(4)}" for _ in range(2))
    a, b = (f"name{rng.randrange(6)}" for _ in range(2))
    seconds = 10 ** 8 + rng.randrange(1000)
    condition = rng.choice([[], ["NX"], ["XX"], ["GT"], ["LT"]])
    expiry = rng.choice([["EX", seconds], ["EX", seconds], ["PXAT", 5], ["KEEPTTL"], ["PERSIST"], []])
    return rng.choice([
        ["HSET", key, a, 1, b, rng.choice([2, "x" * 5000])], ["HINCRBY", key, a, 1],
        ["HINCRBYFLOAT", key, a, 0.5], ["HPERSIST", key, "FIELDS", 1, a],
        ["HEXPIRE", key, seconds, *condition, "FIELDS", 2, a, b],
        ["HEXPIRE", key, seconds, "FIELDS", 2, a, b, *condition], ["HGETEX", key, *expiry, "FIELDS", 2, a, b],
        ["HSETEX", key, *rng.choice([[], ["FNX"], ["FXX"]]), *expiry, "FIELDS", 2, a, 3, b, 4],
        ["HSETEX", key, "FIELDS", 1, a, 5, *expiry], ["COPY", key, other, "REPLACE"], ["EXPIRE", key, seconds],
        ["EVAL", "redis.call('RESTORE', KEYS[2], 0, redis.call('DUMP', KEYS[1]), 'REPLACE')", 2, key, other]])


def newer_write(rng):
    """A write that a server may send to its replicas in a form that Redis 7.0 doesn't accept."""
    a, b, c = (f"newer:{rng.randrange(6)}" for _ in range(3))
    value, other = (rng.choice(["1", "22", "text"]) for _ in range(2))
    sources = [2, f"zset:{rng.randrange(10)}", f"{rng.choice(['set', 'zset'])}:{rng.randrange(10)}"]
    expiry = rng.choice([[], ["KEEPTTL"], ["EX", 10 ** 8]])
    return rng.choice([
        ["SET", a, value, rng.choice(["IFEQ", "IFNE"]), other, *expiry], ["SET", a, value],
        ["DELEX", a], ["DELEX", a, "IFEQ", value], ["DELIFEQ", a, value], ["INCREX", a],
        ["MSETEX", 2, a, value, b, other, *rng.choice([[], ["NX"], ["XX"]]), *expiry],
        ["BITOP", rng.choice(["DIFF", "DIFF1", "ANDOR", "ONE"]), f"bits:{value}", a, b, c],
        ["HSETEX", f"hash:{a}", *rng.choice([[], ["FNX"], ["FXX"]]), "FIELDS", 2, value, 1, b, other],
        ["HGETDEL", f"hash:{a}", "FIELDS", 1, value], ["HINCRBYFLOAT", f"hash:{a}", value, 0.5],
        [rng.choice(["ZUNIONSTORE", "ZINTERSTORE"]), f"counts:{a}", *sources,
         *rng.choice([[], ["WEIGHTS", 2, 0.5]]), "AGGREGATE", "COUNT"],
        ["XADD", "newer:once", "IDMP", "producer", value, "*", "a", 1],
        ["EVAL", "redis.call('RESTORE', KEYS[2], 1e11, redis.call('DUMP', KEYS[1]), 'REPLACE')",
         2, f"{rng.choice(redis_data.TYPES)}:{rng.randrange(10)}", f"restored:{a}"],
        ["PFADD", "newer:count", rng.random()], ["PFCOUNT", "newer:count"], ["PUBLISH", a, value],
        ["SORT", f"set:{rng.randrange(10)}", "ALPHA", "STORE", f"sorted:{a}"],
        *[newer_stream_write(rng)] * 20, *[field_write(rng)] * 12])


def any_write(client, rng):
    redis_data.mutate(client, rng)
    try:
        client.execute_command(*newer_write(rng))
    except redis.ResponseError:
        pass


def without_unused_consumers(content):
    """NoKV has a consumer without a name for the entries that XNACK has released. Some servers
    don't tell replicas of a consumer whose first read has found nothing."""
    for entry in content.values():
        if isinstance(entry, dict) and entry["type"] == "stream":
            for group in entry["value"]["groups"].values():
                group["consumers"] = {name: pending for name, pending in group["consumers"].items()
                                      if name and (pending or not name.startswith(b"consumer"))}
    return content


class Copies(Case):
    def test_under_writes_the_target_equals_the_source(self):
        for program, is_cluster in [(p, mode) for p in servers() for mode in (False, True)]:
            with self.subTest(program=program, is_cluster=is_cluster):
                self.workdir = self.new_path()
                self.start_source(program, "--repl-diskless-sync", self.rng.choice(["yes", "no"]))
                redis_data.fill(self.client, SEED, 300, large=IS_LONG or not is_cluster)
                redis_data.expire_fields(self.client, SEED)
                flags = self.cluster_flags() if is_cluster else []
                with self.writes(any_write):
                    running = self.follow(*flags, "--skip-unsupported")
                    running.wait_for("caught_up")
                    self.change_whole_databases()
                    for _ in range(20_000 if IS_LONG else 500):
                        any_write(self.client, self.rng)
                if is_cluster:
                    self.assertRegex(self.cluster.ask("GET", "a"), b"^-LOADING")
                lost = [kind["what"] for kind in running.finish()["unsupported"]]
                self.assertEqual([what for what in lost if not re.search("IDMP|ACKED", what)], [])
                self.assertEqual(self.full_copies(), 1)
                self.assert_equals_source(flags, without_unused_consumers)

    def change_whole_databases(self):
        with self.client.pipeline(transaction=False) as pipeline:
            for words in (["SELECT", 7], ["SADD", "many", *range(3000)], ["FLUSHDB"],
                          ["RPUSH", "long", *range(3000)], ["SET", "huge", "x" * 7_000_000],
                          ["SWAPDB", 7, 8], ["SELECT", 0], ["WAIT", 1, 1]):
                pipeline.execute_command(*words)
            self.assertEqual(pipeline.execute()[-1], 0)  # WAIT doesn't count the import.

    def test_without_follow_it_copies_once(self):
        for program in servers():
            self.start_source(program)
            redis_data.fill(self.client, SEED, 100, large=False)
            for mode in ("yes", "no", "cluster") if IS_LONG else ("yes", "no"):
                self.workdir = self.new_path()
                self.client.config_set("repl-diskless-sync", "no" if mode == "no" else "yes")
                flags = self.cluster_flags() if mode == "cluster" else []
                result = self.run_program(*self.command(*flags))
                self.assertIn("imported 100 keys", result.stdout, result.stderr)
                self.assert_equals_source(flags)
                self.refused(self.command(*flags), "not empty")

    def test_redis_6_sends_relative_expiries(self):
        for program in servers(is_old=True):
            self.workdir = self.new_path()
            # Some releases of 6.2 crash if ZRANGESTORE begins with a member above this size.
            self.start_source(program, "--zset-max-ziplist-value", "10000")
            with self.writes():
                running = self.follow()
                running.wait_for("caught_up")
                for _ in range(2000):
                    redis_data.mutate(self.client, self.rng)
            running.finish()
            old_port = self.port  # Redis 7 reads the content for us.
            self.start_source("redis-server", "--replicaof", "127.0.0.1", str(old_port))
            wait_until("it is read", lambda: self.client.info()["master_link_status"] == "up")
            theirs, ours = redis_data.content(self.port), redis_data.content(self.target_port())
            for key in theirs.keys() & ours.keys():
                self.assertAlmostEqual(theirs[key].pop("expiry"), ours[key].pop("expiry"),
                                       delta=PATIENCE * 1000)
            self.assertEqual(redis_data.differences(theirs, ours), [])

    def test_sessions_that_are_refreshed_survive_a_lag(self):
        self.start_source()
        flags = self.cluster_flags() if IS_LONG else []
        running = self.follow(*flags)
        running.wait_for("caught_up")
        processes.pause(running.process)
        # The source runs these at once. The import gets them after the first expiry has passed.
        with self.client.pipeline() as block:
            block.hset("session", "user", "a").pexpire("session", 100).set("short", 1, px=100)
            block.hset("session", "page", "b").pexpire("session", 10 ** 9).execute()
        wait_until("the key expires", lambda: not self.client.exists("short"))
        running.process.send_signal(signal.SIGCONT)
        running.finish()
        self.assert_equals_source(flags)


class Interruptions(Case):
    def interrupt(self, *flags):
        self.start_source()
        redis_data.fill(self.client, SEED, 300, large=IS_LONG)
        with self.writes():
            running = self.follow(*flags)
            for _ in range(60 if IS_LONG else 4):
                time.sleep(self.rng.uniform(0, 0.5))
                self.assertIsNone(running.process.poll(), running.errors())
                running.kill()
                running = self.follow(*flags)
            running.wait_for("caught_up")
            copies = self.full_copies()
            running.kill()
            running = self.follow(*flags)
            running.wait_for("caught_up")
            self.client.client_kill_filter(_type="slave")
            running.wait_until("it continues", lambda: running.errors().count("continuing at") >= 2)
            self.assertEqual(self.full_copies(), copies)

            processes.pause(running.process)
            self.client.config_set("repl-backlog-size", 16384)
            self.client.client_kill_filter(_type="slave")
            for _ in range(100):
                self.client.set("filler", "x" * 20_000)
            self.client.flushall()
            self.client.config_set("repl-backlog-size", "64mb")
            old = len(running.lines())
            running.process.send_signal(signal.SIGCONT)
            running.wait_until("it copies again", lambda: {"state": "copying"} in running.lines()[old:])
            self.assertIn("repl-backlog-size", running.errors())
        running.finish()
        self.assertEqual(self.full_copies(), copies + 1)
        self.assert_equals_source(flags)

    def test_a_directory_outlasts_kills_and_broken_connections(self):
        self.interrupt()

    def test_a_cluster_outlasts_kills_and_broken_connections(self):
        self.interrupt(*self.cluster_flags())

    def test_an_end_under_writes_opens_the_target_but_fails(self):
        self.start_source()
        running = self.follow()
        running.wait_for("caught_up")
        times = [time.monotonic()]
        running.process.send_signal(signal.SIGTERM)
        while running.process.poll() is None:
            self.client.incr("counter")
            times.append(time.monotonic())
        if max(later - earlier for earlier, later in zip(times, times[2:])) > 0.9:
            self.skipTest("this machine is too busy to write in each second")
        self.assertEqual(running.lines()[-1]["state"], "finished_early")
        self.assertEqual(running.process.returncode, FAILURE)
        self.assertIn("still being written", running.errors())
        self.assertRegex(processes.ask(self.target_port(), "EXISTS", "counter"), b"^:1")

    def test_a_swap_that_cannot_be_applied_causes_a_new_full_copy(self):
        self.start_source("redis-server", "--databases", "20")
        self.client.mset({"a": 1, "b": 2})
        flags = self.cluster_flags() if IS_LONG else []
        running = self.follow(*flags, "--skip-unsupported")
        # The first swap names a database that NoKV lacks. The second one moves skipped keys.
        for copies, databases in (2, (0, 17)), (3, (17, 1)):
            running.wait_for("caught_up")
            self.client.swapdb(*databases)
            running.wait_until("it copies again",
                               lambda count=copies: running.lines().count({"state": "copying"}) == count)
        self.client.set("later", 3)
        self.assertEqual(running.finish()["unsupported"], [])
        self.assertEqual(self.full_copies(), 3)
        self.assert_equals_source(flags)

    def test_without_its_source_a_copy_is_finished_only_on_request(self):
        self.start_source()
        self.client.set("kept", "yes")
        running = self.follow()
        running.wait_for("caught_up")
        self.server.kill()
        running.wait_for("disconnected")
        self.assertEqual(running.stop(), FAILURE)
        self.assertIn("--finish", running.errors())
        self.assert_is_closed()
        self.assertIn("WARNING", self.run_program(*self.command("--finish")).stderr)
        self.assertEqual(processes.ask(self.target_port(), "GET", "kept"), b"$3\r\nyes\r\n")

    def test_after_a_full_disk_a_second_run_finishes(self):
        os.mkdir(self.workdir)
        mount = ["unshare", "--mount", "mount", "-t", "tmpfs", "none", self.workdir]
        if subprocess.run(mount, capture_output=True, check=False).returncode != 0:
            self.skipTest("this user may not mount a small disk")
        self.start_source("redis-server", "--repl-backlog-size", "200mb")
        small, states = self.workdir, os.path.join(self.new_folder(), "states")
        command, self.workdir = self.command(), self.new_path()
        script = ('mount -t tmpfs -o size=50m none "$0" && ! "$@" --follow --json >"$STATES" && '
                  'mount -o remount,size=500m "$0" && "$@" && cp -r "$0" "$COPY"')
        shell = self.enter(subprocess.Popen(
            ["unshare", "--mount", "sh", "-c", script, small, *command], text=True,
            env={**os.environ, "STATES": states, "COPY": self.workdir}, stderr=subprocess.PIPE,
            stdout=subprocess.DEVNULL, start_new_session=True))
        self.addCleanup(lambda: shell.poll() is None and os.killpg(shell.pid, signal.SIGKILL))
        wait_until("it has caught up", lambda: os.path.exists(states) and "caught_up" in read(states))
        with self.client.pipeline() as block:
            for number in range(60):
                block.set(number, self.rng.randbytes(1_000_000))
            block.execute()
        errors = shell.communicate(timeout=PATIENCE)[1]
        self.assertEqual(shell.returncode, 0, errors)
        self.assertIn("more disk space", errors)
        self.assertEqual(self.full_copies(), 1)
        self.assert_equals_source()


class Refusals(Case):
    def test_unsupported_content_is_named_with_its_keys(self):
        for program in servers():
            self.workdir = self.new_path()
            self.start_source(program, "--databases", "20")
            running = self.follow()
            running.wait_for("caught_up")
            self.client.mset({"kept": 1, "far\n": 2})
            self.client.move("far\n", 17)
            self.assertEqual(running.process.wait(PATIENCE), FAILURE)
            self.assertIn('"far\\x0a" in database 17', running.errors())
            self.assert_is_closed()
            lost = {"far\\x0a"}
            has_arrays = self.write_array("in file")
            running = self.follow("--skip-unsupported", "--start-over")
            running.wait_for("caught_up")
            if has_arrays:
                self.write_array("in commands")
                self.client.expire("in file", 10 ** 6)
                lost |= {"in file", "in commands"}
            found = running.finish()["unsupported"]
            self.assertEqual({key["key"] for kind in found for key in kind["first_keys"]}, lost)
            self.assertEqual(list(redis_data.content(self.target_port())), [(0, b"kept")])

    def test_a_stream_with_producers_is_named_and_followed(self):
        for program in servers():
            self.workdir = self.new_path()
            self.start_source(program)
            try:
                self.client.execute_command("XADD", "in file", "IDMP", "p", 1, "*", "a", 1)
            except redis.ResponseError:
                continue
            running = self.follow("--skip-unsupported")
            running.wait_for("caught_up")
            self.client.xadd("in file", {"a": 2})
            self.client.execute_command("XADD", "in commands", "IDMPAUTO", "p", "*", "a", 1)
            [kind] = running.finish()["unsupported"]
            self.assertEqual([key["key"] for key in kind["first_keys"]], ["in commands", "in file"])
            self.assert_equals_source()

    def write_array(self, key):
        try:
            self.client.execute_command("ARSET", key, 0, "element")
        except redis.ResponseError:
            return False
        return True

    def test_passwords_are_used_and_never_printed(self):
        self.start_source()
        self.client.execute_command("ACL", "SETUSER", "copier", "on", ">sec/ret", "+psync", "+replconf")
        self.client.config_set("requirepass", "secret")
        self.refused(self.command(), "needs a password", "REDISCLI_AUTH")
        self.refused(self.command(login=":secretive@"), "refused", unwanted="secret")
        self.refused(self.command("--follow", login="copier:sec%2Fret@"), "+info", unwanted="sec/")
        self.assertFalse(os.path.exists(self.workdir))
        self.assertEqual(self.run_program(*self.command(login="copier:sec%2Fret@")).returncode, 0)
        self.workdir = self.new_path()
        with unittest.mock.patch.dict(os.environ, REDISCLI_AUTH="secret"):
            result = self.run_program(*self.command("--json"))
        self.assertEqual(json.loads(result.stdout)["state"], "complete")

    def test_other_sources_get_a_clear_error(self):
        self.start_source("redis-server", "--cluster-enabled", "yes",
                          "--cluster-port", str(free_port()))
        self.refused(self.command(), "Redis Cluster")
        self.port = free_port()
        self.refused(self.command(), "refused", "check the address")
        self.assertFalse(os.path.exists(self.workdir))


class Manual(Case):
    def test_the_recipe_works(self):
        page = read(os.path.join(ROOT, "docs/develop/from-redis.md"))
        script = re.search(r"```sh\n(nokv import --from.*?)```", page, re.DOTALL)[1]
        self.start_source()
        redis_data.fill(self.client, SEED, 20, large=False)
        folder = self.new_folder()
        shell = self.enter(subprocess.Popen(
            ["sh", "-e", "-c", script.replace("6379", str(self.port))], cwd=folder,
            env={**os.environ, "PATH": cluster_case.PROGRAMS + ":" + os.environ["PATH"]},
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, start_new_session=True))
        self.addCleanup(lambda: shell.poll() is None and os.killpg(shell.pid, signal.SIGKILL))
        self.assertEqual(shell.wait(PATIENCE), 0)
        self.workdir = os.path.join(folder, "nokv-data")
        self.assert_equals_source()


if __name__ == "__main__":
    cluster_case.main(__doc__)
