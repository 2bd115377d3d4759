"""All packages give the answers of scenarios.txt through a faulty proxy, and encode tuples alike.

usage: run packages_scenario_test FOLDER_OF_PROGRAMS FOLDER_OF_PACKAGES [unittest arguments]
"""

import fnmatch
import math
import re
import string
import urllib.parse

from clients import packages
from clients.proxy import Proxy
from harness import cluster_case, cluster_processes as processes, redis_server

NUMBERS = {"times", "count", "take", "limit", "ttl", "timeout", "cancel", "time"}
# In ascending order, encoded by hand from FoundationDB's specification.
TUPLES = [
    ((), ""), ((None,), "00"), ((b"",), "0100"), ((b"\0\xff",), "0100ffff00"), (("a",), "026100"),
    (("a", None), "02610000"), (("a", 1), "0261001501"), (("a\0b",), "026100ff6200"), (("é😀",), "02c3a9f09f988000"),
    (((),), "0500"), (((None, ("a", None)), None), "0500ff0502610000ff000000"), ((-2**63,), "0c7fffffffffffffff"),
    ((-256,), "12feff"), ((-255,), "1300"), ((-1,), "13fe"), ((0,), "14"), ((255,), "15ff"), ((256,), "160100"),
    ((2**53 + 1,), "1b20000000000001"), ((2**63 - 1,), "1c7fffffffffffffff"), ((-math.inf,), "21000fffffffffffff"),
    ((-1.5,), "214007ffffffffffff"), ((-0.0,), "217fffffffffffffff"), ((0.0,), "218000000000000000"),
    ((1.0,), "21bff0000000000000"), ((False,), "26"), ((True,), "27")]


def typed(part):
    match part:
        case None: return "null", None
        case bool(): return "bool", part
        case str(): return "string", part
        case bytes(): return "bytes", part.hex()
        case tuple(): return "tuple", [typed(each) for each in part]
    return type(part).__name__, str(part).replace("inf", "Infinity")


def arguments_of(words):
    return {name: True if not has_value else int(value) if name in NUMBERS else urllib.parse.unquote(value)
            for name, has_value, value in (word.partition("=") for word in words)}


class Tuples(packages.Case):
    def test_all_encode_the_same_bytes(self):
        self.assertEqual(TUPLES, sorted(TUPLES, key=lambda pair: pair[1]))
        for agent in self.agents():
            for parts, encoded in TUPLES:
                agent.expect(encoded, "pack", parts=typed(parts)[1])
                agent.expect(encoded, "repack", key=encoded)
            for damaged in ("0261", "026100ff", "05", "0500ff", "1601", "2100", "61", "03" + "00" * 20):
                agent.expect("INVALID_ARGUMENT: *not a tuple", "repack", key=damaged)

    def test_parts_that_would_make_different_keys_equal_are_refused(self):
        for agent in self.agents():
            agent.expect("INVALID_ARGUMENT: *NaN", "pack", parts=[("float", "NaN")])
            is_python = agent.language in ("python", "asyncio")
            agent.expect("OTHER: *surrogates*" if is_python else "INVALID_ARGUMENT: *Unicode*", "pack", parts=[("cut", "😀")])
            agent.expect("INVALID_ARGUMENT: *", "repack", key="02f09f00")


class Scenarios(packages.Case):
    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(redis_server.scratch())
        borders = [f"{name}/{language}/k3" for name in ("own_writes", "watch") for language in packages.LANGUAGES]
        cls.cluster = cls.enterClassContext(processes.Cluster(cluster_case.PROGRAMS, folder, borders=sorted(borders)))
        cls.cluster.start()

    def play(self, language, name, lines):
        with (Proxy(self.cluster.addresses.values(), loss=0.07) as proxy, packages.Agent(language) as a,
              packages.Agent(language) as b):
            agents = {who: agent.connect(proxy.address, prefix=f"{name}/{language}/") for who, agent in zip("AB", (a, b))}
            variables = {}
            for line in lines:
                call, has_answer, wanted = string.Template(line).safe_substitute(variables).partition("=>")
                wanted = wanted.strip() if has_answer else "ok"
                match call.split():
                    case ["proxy", "calm"]: proxy.loss = 0
                    case ["proxy", "plan", *words]: proxy.plan(*words)
                    case ["proxy", "hold"]: proxy.hold()
                    case ["proxy", "release"]: proxy.release()
                    case ["proxy", "saw", kind]: self.wait_for(line, lambda: proxy.seen[kind])
                    case [who, op, *words, "&"]: agents[who].send(op, **arguments_of(words))
                    case [who, op, *words] if wanted.startswith("eventually "):
                        self.wait_for(line, lambda: wanted == "eventually " + agents[who].ask(op, **arguments_of(words)))
                    case [who, op, *words]:
                        answer = agents[who].answer() if op == "answer" else agents[who].ask(op, **arguments_of(words))
                        if new := re.match(r"\$(\w+)", wanted):
                            variables[new[1]] = answer.split()[0]
                            wanted = string.Template(wanted).substitute(variables)
                        self.assertTrue(fnmatch.fnmatchcase(answer, wanted), f"{line}\nbut: {answer[:1000]}")


def add_scenario(title, *lines):
    name, steps = title.replace(" ", "_"), [line for line in lines if not line.startswith("#")]
    setattr(Scenarios, "test_" + name, lambda self: self.for_all(lambda language: self.play(language, name, steps)))


if __name__ == "__main__":
    for text in (packages.HERE / "scenarios.txt").read_text(encoding="utf-8").split("\n== ")[1:]:
        add_scenario(*text.splitlines())
    packages.main(__doc__)
