"""Runs the steps of docs/operate/security.md in one shell, on a cluster that the quick start has left.

usage: run security_manual_test FOLDER_OF_PROGRAMS MANUAL [--update]

manual_test.py explains the comparison and --update. The cluster has free ports, and the test waits
where a reader would wait.
"""

import json
import os
import re
import shlex
import signal
import subprocess
import sys

from harness import cluster_processes as processes, grpc_client, redis_server
from harness.daemons import free_port
from tools import manual_test

SCRIPT = "deploy/run_local_cluster.sh"
PRELUDE = """
exec 2>&1
start_cluster() {{
  rm -f started
  {script} >started 2>&1 &
  cluster=$!
  until grep -qs 'ready:' started; do kill -0 $cluster || {{ cat started; exit 1; }}; sleep 0.1; done
}}
stop_cluster() {{ kill $cluster; wait $cluster; }}
trap stop_cluster EXIT
start_cluster
redis-cli -p {port} SET shop:greeting hello >/dev/null
stop_cluster
"""


def as_tested(command, port, pd):
    command = command.replace("6380", str(port)).replace(SCRIPT + " &", "start_cluster")
    command = command.replace("127.0.0.1:2379", pd)
    if command.startswith("nokv auth enable"):  # PD must have heard from all processes.
        command = f"for i in $(seq 100); do {command} >enabled 2>&1 && break; sleep 0.2; done"
        command += f"; cat enabled; until redis-cli -p {port} --tls --cacert certs/ca.pem PING"
        command += " | grep -q NOAUTH; do sleep 0.1; done"
    if "get bank:" in command:  # The stores learn of checking within a second.
        command = f"for i in $(seq 100); do {command} >denied 2>&1 || break; sleep 0.2; done"
        command += "; cat denied"
    return command


def run_steps(commands, programs, scratch):
    topology = processes.topology(os.path.join(scratch, "data"), pds=3)
    with open(os.path.join(scratch, "topology.json"), "w", encoding="utf-8") as file:
        json.dump(topology, file)
    port = free_port()
    script = shlex.join([os.path.join(grpc_client.SOURCES, SCRIPT), "--bin", programs, "--config",
                         "topology.json", "--workdir", "data", "--metrics-port", "0",
                         "--redis-addr", f"127.0.0.1:{port}"])
    pd = processes.pd_places(topology)[0]["addr"]
    lines = [PRELUDE.format(script=script, port=port)]
    for command in commands:
        lines += [as_tested(command, port, pd), f"echo '{manual_test.MARK}'"]
    with subprocess.Popen(["bash", "-c", "\n".join(lines)], cwd=scratch, stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, text=True, start_new_session=True,
                          env={"PATH": f"{programs}:{os.defpath}"}) as shell:
        try:
            output = shell.communicate(timeout=2 * processes.PATIENCE_SECONDS)[0]
        except subprocess.TimeoutExpired:
            os.killpg(shell.pid, signal.SIGTERM)
            output = shell.communicate()[0]
    output = re.sub(r"127\.0\.0\.1:\d+", "127.0.0.1:2379", output.replace(scratch + "/", ""))
    parts = output.split(manual_test.MARK)[:-1]
    if len(parts) != len(commands):
        sys.exit(f"only {len(parts)} of {len(commands)} commands have run:\n{output}")
    return [part.strip("\n").split("\n") for part in parts]


def main():
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    programs, manual = os.path.abspath(sys.argv[1]), sys.argv[2]
    if reason := processes.missing(programs):
        redis_server.skip(reason)
    with open(manual, encoding="utf-8") as file:
        text = file.read()
    found = manual_test.examples(text)
    with redis_server.scratch() as scratch:
        printed = run_steps([command for command, _, _ in found], programs, scratch)
    manual_test.check_or_update(manual, text, found, printed)


if __name__ == "__main__":
    main()
