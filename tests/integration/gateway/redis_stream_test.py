"""Long streams in a real nokv-redis process.

Usage: run redis_stream_test NOKV_REDIS_BINARY
"""

import re
import sys
import unittest

from harness import redis_server
from harness.redis_server import Nokv

BINARY = sys.argv[1] if len(sys.argv) > 1 else ""
FILL = "for i = ARGV[1], ARGV[2] do redis.call('XADD', KEYS[1], i .. '-0', 'f', 'value' .. i) end"


class LongStream(unittest.TestCase):
    def setUp(self):
        scratch = redis_server.scratch()
        self.addCleanup(scratch.cleanup)
        self.server = Nokv(BINARY, redis_server.workdir(scratch.name))
        self.addCleanup(self.server.kill)
        self.client = self.server.connect()
        self.addCleanup(self.client.close)

    def fill(self, entries, step=50_000):
        for first in range(1, entries, step):
            self.assertEqual(self.client.ask("EVAL", FILL, 1, "s", first, first + step - 1), b"$-1\r\n")

    def peak_bytes(self):
        with open("/proc/%d/status" % self.server.process.pid, encoding="ascii") as status:
            return 1024 * int(re.search(r"VmHWM:\s+(\d+) kB", status.read()).group(1))

    def test_a_dump_needs_little_more_memory_than_its_size(self):
        self.fill(500_000)
        self.assertGreater(len(self.client.ask("DUMP", "s")), 8 << 20)
        # The database works in the background, which can add memory but not save any.
        self.assertLess(min(self.memory_for_dump() for _ in range(5)), 6)

    def memory_for_dump(self):
        """How many times the size of the dump the process needed for it."""
        self.assertEqual(self.client.ask("MEMORY", "PURGE"), b"+OK\r\n")
        with open("/proc/%d/clear_refs" % self.server.process.pid, "w", encoding="ascii") as peak:
            peak.write("5")  # The peak begins again at the current size.
        before = self.peak_bytes()
        size = len(self.client.ask("DUMP", "s"))
        return (self.peak_bytes() - before) / size


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
