"""A real Prometheus for a test, on a free port of the loopback."""

import json
import os
import re

from harness.cluster_processes import page
from harness.daemons import Group, free_port


def project_config(scripts, targets):
    """The project's configuration with its alerts. Only the addresses differ: `targets` has the
    ports of each job."""
    with open(os.path.join(scripts, "prometheus", "prometheus.yml"), encoding="utf-8") as file:
        config = file.read()
    for job, ports in targets.items():
        addresses = json.dumps([f"127.0.0.1:{port}" for port in ports])
        config, count = re.subn(rf"(job_name: {job}\n.*\n.*targets: )\[.*\]", rf"\1{addresses}",
                                config)
        assert count == 1, job
    alerts = os.path.join(scripts, "prometheus", "alerts.yml")
    return config.replace("- alerts.yml", "- " + json.dumps(alerts))


class Prometheus(Group):
    """A context manager for the process. `config` is the text of its configuration."""

    def __init__(self, folder, config):
        self.port = free_port()
        super().__init__(folder)
        with open(os.path.join(folder, "prometheus.yml"), "w", encoding="utf-8") as file:
            file.write(config)
        self.add(self.daemon("prometheus", [
            "prometheus", f"--config.file={folder}/prometheus.yml", f"--storage.tsdb.path={folder}/data",
            f"--web.listen-address=127.0.0.1:{self.port}"]))

    def ask(self, path):
        status, text = page(self.port, "/api/v1/" + path)
        return json.loads(text)["data"] if status == 200 else {}

    def is_scraping(self):
        targets = self.ask("targets").get("activeTargets", [])
        return bool(targets) and all(target["health"] == "up" for target in targets)

    def firing(self):
        """Names of the firing alerts, with the region or store of each."""
        return {(alert["labels"]["alertname"],
                 alert["labels"].get("region") or alert["labels"].get("store"))
                for alert in self.ask("alerts").get("alerts", []) if alert["state"] == "firing"}
