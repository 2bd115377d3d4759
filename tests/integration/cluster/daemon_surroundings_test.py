"""PD, stores and the gateway under shells, scripts and service managers: a terminal that is closed
later, closed standard descriptors, few file descriptors, a limit of the file size.

usage: run daemon_surroundings_test FOLDER_OF_PROGRAMS [unittest arguments]
"""

import resource
import signal

from harness import cluster_case
from harness.cluster_case import FAILURE, Case


class Surroundings(Case):
    def start_in(self, surroundings):
        """Starts all daemons from a shell, after the commands in `surroundings`."""
        for daemon in self.cluster.daemons():
            daemon.command = ["sh", "-c", surroundings, "sh", *daemon.command]
        self.cluster.start()

    def test_the_terminal_is_closed(self):
        self.cluster.start()
        for daemon in self.cluster.daemons():
            daemon.process.send_signal(signal.SIGHUP)
        self.write()
        self.stop_and_start_again()

    def test_closed_standard_descriptors(self):
        self.start_in('exec "$@" <&- >&- 2>&-')
        self.write()
        self.stop_and_start_again()

    def test_the_soft_limit_of_descriptors_is_raised(self):
        self.start_in('ulimit -S -n 256; exec "$@"')
        for daemon in self.cluster.daemons():
            soft, hard = resource.prlimit(daemon.process.pid, resource.RLIMIT_NOFILE)
            self.assertEqual(soft, hard, daemon.name)

    def test_files_may_not_grow(self):
        """SIGXFSZ must not kill a daemon: it goes on, or ends and says why."""
        self.cluster.start()
        self.write()
        limited = [self.cluster.pd, self.cluster.stores[1]]
        for daemon in limited:
            resource.prlimit(daemon.process.pid, resource.RLIMIT_FSIZE, (1, 1))
        self.cluster.ask("SET", "more", "x" * 100_000)
        for daemon in limited:
            self.assertIn(daemon.stop(), (0, FAILURE), daemon.end_of_log())
        self.cluster.stores[1].start()
        self.cluster.pd.start()
        self.cluster.wait_until_it_serves()
        self.check_written()


if __name__ == "__main__":
    cluster_case.main(__doc__)
