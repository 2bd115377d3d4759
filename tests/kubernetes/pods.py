"""Runs the rendered objects as processes. Pod stands for the kubelet, and Cluster for the controllers
and the DNS. README.md says how they differ from the real ones.
"""

import http.client
import itertools
import os
import random
import re
import shutil
import signal
import subprocess
import threading
import time

from chart import PATIENCE_SECONDS, PROGRAMS, wait_until
from pod_network import DOMAIN, RESOLV_CONF

CONTAINER = os.path.join(os.path.dirname(os.path.abspath(__file__)), "container.sh")
# After a pod has started, its name first keeps the old address, as in a cache. Then it is unknown.
STALE_SECONDS = 30 if os.environ.get("NOKV_TEST_SCALE") == "long" else 4
UNKNOWN_SECONDS = 2
SERVICE_LAG_SECONDS = 2  # A service still leads to a pod for this long after its deletion.
BACKOFF_SECONDS = 2


class Probe:
    """Counts equal results in a row, as the kubelet does."""

    def __init__(self, pod, spec):
        self.pod, self.spec = pod, spec
        self.due = time.monotonic() + spec.get("initialDelaySeconds", 0)
        self.successes = self.failures = 0

    def verdict(self):
        """Returns True or False if a threshold is reached now, otherwise None."""
        if time.monotonic() < self.due:
            return None
        self.due = time.monotonic() + self.spec["periodSeconds"]
        get = self.spec["httpGet"]
        status, _ = self.pod.get(get["port"], get["path"], self.spec["timeoutSeconds"])
        if status == 200:
            self.successes, self.failures = self.successes + 1, 0
            return self.successes >= self.spec.get("successThreshold", 1) or None
        self.successes, self.failures = 0, self.failures + 1
        return False if self.failures >= self.spec["failureThreshold"] else None


class Pod:
    def __init__(self, cluster, name, template, claims=None):
        self.cluster, self.name, self.template = cluster, name, template
        self.spec, self.labels = template["spec"], template["metadata"]["labels"]
        self.container = self.spec["containers"][0]
        self.address = cluster.network.add()
        self.folder = os.path.join(cluster.folder, "pods", f"{name}-{self.address}")
        self.log_path = os.path.join(self.folder, "log")
        self.created, self.deleted = time.monotonic(), None
        self.is_ready, self.restarts = False, 0
        self._process = self._thread = None
        self._is_ending = threading.Event()
        os.makedirs(os.path.join(self.folder, "root"))
        write_files(self.folder, {"hosts": f"127.0.0.1 localhost\n{self.address} {name}\n",
                                  "resolv.conf": RESOLV_CONF, "log": ""})
        self._volumes = {volume["name"]: self._source_of(volume) for volume in self.spec.get("volumes", [])}
        self._volumes.update(claims or {})

    def _source_of(self, volume):
        if "persistentVolumeClaim" in volume:
            return self.cluster.volume(volume["persistentVolumeClaim"]["claimName"])
        own = os.path.join(self.folder, volume["name"])
        os.mkdir(own)
        if "emptyDir" in volume:
            return own
        secret = self.cluster.secret_folder(volume["secret"]["secretName"])
        for item in volume["secret"].get("items", []):
            shutil.copy(os.path.join(secret, item["key"]), os.path.join(own, item["path"]))
        return own if "items" in volume["secret"] else secret

    def _value_of(self, variable):
        if "value" in variable:
            return variable["value"]
        if key := variable["valueFrom"].get("secretKeyRef"):
            return read_file(os.path.join(self.cluster.secret_folder(key["name"]), key["key"]))
        number = self.name.rpartition("-")[2]
        return {"metadata.name": self.name, "status.podIP": self.address, "spec.nodeName": f"node-{number}",
                "metadata.labels['topology.kubernetes.io/zone']":
                    f"zone-{int(number) % 3}" if self.cluster.has_zones else "",
                }[variable["valueFrom"]["fieldRef"]["fieldPath"]]

    def spawn(self, container, command=None, **streams):
        variables = {each["name"]: self._value_of(each) for each in container.get("env") or []}
        command = command or [re.sub(r"\$\((\w+)\)", lambda found: variables[found[1]], word)
                              for word in container["command"] + container.get("args", [])]
        mounts = [f"{self._volumes[each['name']]}:{each['mountPath']}:{'ro' if each.get('readOnly') else 'rw'}"
                  for each in container["volumeMounts"] or []]
        context = self.spec["securityContext"]
        return subprocess.Popen(
            [*self.cluster.network.at(self.address), "unshare", "--mount", "--uts", "--pid", "--fork",
             "--kill-child", CONTAINER, self.folder, self.name, str(context["runAsUser"]),
             str(context["runAsGroup"]), f"{PROGRAMS}:/programs:ro", *mounts, "--", *command],
            env={"PATH": "/programs:/usr/bin:/usr/sbin", **variables}, text=True, **streams)

    def exec(self, *command, text="", check=True, container=None):
        """Stands for `kubectl exec`. Without a command it runs the container's own."""
        process = self.spawn(container or self.container, command, stdin=subprocess.PIPE,
                             stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        out, errors = process.communicate(text, timeout=PATIENCE_SECONDS)
        if check and process.returncode != 0:
            raise AssertionError(f"{self.name}: {' '.join(command)}:\n{out}{errors}")
        return subprocess.CompletedProcess(command, process.returncode, out, errors)

    def port(self, name):
        return next(port["containerPort"] for port in self.container["ports"] if port["name"] == name)

    def get(self, port, path, seconds=10):
        connection = http.client.HTTPConnection(self.address, self.port(port), timeout=seconds)
        try:
            connection.request("GET", path)
            response = connection.getresponse()
            return response.status, response.read().decode()
        except (OSError, http.client.HTTPException) as error:
            return None, str(error)
        finally:
            connection.close()

    def log(self):
        return read_file(self.log_path)

    def start(self):
        self._thread = threading.Thread(target=self._keep_running, daemon=True)
        self._thread.start()
        return self

    def _keep_running(self):
        while not self._is_ending.is_set():
            with open(self.log_path, "a", encoding="utf-8") as log:
                self._process = self.spawn(self.container, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
            self._probe()
            self.is_ready = False
            if not self._is_ending.wait(BACKOFF_SECONDS):
                self.restarts += 1

    def _probe(self):
        startup, liveness, readiness = (Probe(self, self.container[f"{kind}Probe"])
                                        for kind in ("startup", "liveness", "readiness"))
        has_started = False
        while self._process.poll() is None and not self._is_ending.wait(0.1):
            verdict = (liveness if has_started else startup).verdict()
            if verdict is False:
                self.cluster.complaints.append(f"a probe would have killed {self.name}")
            has_started |= verdict is True
            if has_started and (verdict := readiness.verdict()) is not None:
                self.is_ready = verdict

    def process_id(self):
        """Returns the ID of the container's process 1, which is the only child of unshare."""
        return int(read_file(f"/proc/{self._process.pid}/task/{self._process.pid}/children"))

    def delete(self, is_graceful=True):
        self.deleted = time.monotonic()
        if is_graceful:
            time.sleep(self.container["lifecycle"]["preStop"]["sleep"]["seconds"])
        self._is_ending.set()
        self._thread.join()
        if self._process.poll() is None:
            if is_graceful:
                os.kill(self.process_id(), signal.SIGTERM)
            else:
                self.cluster.network.drop(self.address, "output")  # Not even its connections close.
                self._process.kill()
            left = self.deleted + self.spec["terminationGracePeriodSeconds"] - time.monotonic()
            if self._process.wait(left) != 0 and is_graceful:
                self.cluster.complaints.append(f"{self.name} ended with {self._process.returncode}")
        self.cluster.network.drop(self.address, "input")

    def await_ready(self):
        wait_until(f"{self.name} is ready", lambda: self.is_ready)


def read_file(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


def write_files(folder, files):
    os.makedirs(folder, exist_ok=True)
    for name, text in files.items():
        with open(os.path.join(folder, name), "w", encoding="utf-8") as file:
            file.write(text)


class Cluster:
    def __init__(self, network, folder, has_zones):
        self.network, self.folder, self.has_zones = network, folder, has_zones
        self.objects, self.pods, self.complaints = {}, {}, []
        self.history = []  # All pods that ever ran as daemons.
        self._numbers = itertools.count()
        network.resolve = self.resolve

    def secret_folder(self, name):
        return os.path.join(self.folder, "secrets", name)

    def put_secret(self, name, files):
        """Replaces all keys at once by swapping a link, as the kubelet does."""
        folder, version = self.secret_folder(name), f"..{next(self._numbers)}"
        write_files(os.path.join(folder, version), files)
        os.symlink(version, f"{folder}/..new")
        os.replace(f"{folder}/..new", f"{folder}/..data")
        for key in files:
            if not os.path.islink(f"{folder}/{key}"):
                os.symlink(f"..data/{key}", f"{folder}/{key}")

    def volume(self, claim):
        folder = os.path.join(self.folder, "volumes", claim)
        os.makedirs(os.path.join(folder, "lost+found"), exist_ok=True)
        return folder

    def delete_claim(self, claim):
        shutil.rmtree(self.volume(claim))

    def resolve(self, name):
        """The name of a service leads to one of its ready pods, as its cluster IP would."""
        if not name.endswith(f".{DOMAIN}"):
            return None
        host, _, service_name = name.removesuffix(f".{DOMAIN}").rpartition(".")
        service = self.objects.get(("Service", service_name), {}).get("spec")
        if service is None:
            return None
        now = time.monotonic()
        pods = [pod for pod in list(self.history) if service["selector"].items() <= pod.labels.items()]
        if not host:
            ready = [pod.address for pod in pods if
                     (pod.is_ready if pod.deleted is None else now < pod.deleted + SERVICE_LAG_SECONDS)]
            return random.choice(ready) if ready else None
        owner = self.objects.get(("StatefulSet", host.rpartition("-")[0]))
        pods = [pod for pod in pods if pod.name == host]
        if not pods or owner["spec"]["serviceName"] != service_name or service["clusterIP"] != "None":
            return None
        if len(pods) > 1 and now < pods[-1].created + STALE_SECONDS:
            return pods[-2].address
        is_known = now >= pods[-1].created + UNKNOWN_SECONDS + (STALE_SECONDS if len(pods) > 1 else 0)
        is_published = pods[-1].is_ready or service.get("publishNotReadyAddresses")
        return pods[-1].address if is_known and is_published else None

    def pods_of(self, owner):
        return [pod for name, pod in list(self.pods.items()) if name.rpartition("-")[0] == owner]

    def create(self, kind, owner, name=None):
        spec = self.objects[kind, owner]["spec"]
        name = name or f"{owner}-{next(self._numbers)}"
        claims = {each["metadata"]["name"]: self.volume(f"{each['metadata']['name']}-{name}")
                  for each in spec.get("volumeClaimTemplates", [])}
        pod = self.pods[name] = Pod(self, name, spec["template"], claims)
        self.history.append(pod)
        return pod.start()

    def delete(self, name, is_graceful=True):
        self.pods[name].delete(is_graceful)
        del self.pods[name]

    def apply(self, objects):
        """Creates and deletes pods until their numbers are right. It replaces none."""
        self.objects = objects
        for owner in ("nokv-pd", "nokv-store"):
            spec = objects["StatefulSet", owner]["spec"]
            assert spec["podManagementPolicy"] == "Parallel"
            for number in range(len(self.pods_of(owner)), spec["replicas"]):
                self.create("StatefulSet", owner, f"{owner}-{number}")
            for number in range(spec["replicas"], len(self.pods_of(owner))):
                self.delete(f"{owner}-{number}")
        for _ in range(len(self.pods_of("nokv-gateway")), objects["Deployment", "nokv-gateway"]["spec"]["replicas"]):
            self.create("Deployment", "nokv-gateway")

    def await_ready(self):
        for pod in list(self.pods.values()):
            pod.await_ready()

    def roll(self, owner):
        """Replaces the pods of a StatefulSet or of the Deployment, as `kubectl rollout restart` does."""
        for pod in sorted(self.pods_of(owner), key=lambda pod: pod.name, reverse=True):
            if ("Deployment", owner) in self.objects:
                self.create("Deployment", owner).await_ready()
                self.delete(pod.name)
            else:
                self.delete(pod.name)
                self.create("StatefulSet", owner, pod.name).await_ready()

    def pod(self, name, template):
        """Returns a pod whose containers the caller runs."""
        return Pod(self, f"{name}-{next(self._numbers)}", template)

    def run_job(self, spec):
        """Returns the output of all containers of a job."""
        pod, output = self.pod("job", spec["template"]), ""
        for container in pod.spec.get("initContainers", []) + pod.spec["containers"]:
            for attempts_left in reversed(range(spec["backoffLimit"] + 1)):
                done = pod.exec(container=container, check=attempts_left == 0)
                if done.returncode == 0:
                    break
                time.sleep(BACKOFF_SECONDS)
            output += done.stdout
        return output

    def end(self):
        for name in list(self.pods):
            self.delete(name, is_graceful=False)
