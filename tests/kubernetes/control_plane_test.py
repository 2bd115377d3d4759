"""A real control plane on the loopback installs the chart, and creates, admits and schedules its pods.

The nodes are only objects, so no pod starts.
"""

import json
import os
import secrets
import tempfile
import unittest

from chart import CHART, HELMS, PATIENCE_SECONDS, PROGRAMS, VARIANTS, run, wait_until
from harness.daemons import Daemon, free_port

ZONE = "topology.kubernetes.io/zone"
# Most nodes are in one zone, so pods that spread only over nodes would gather there.
ZONES = {f"node-{i}": zone for i, zone in enumerate("aaaaabc")}
CONTROLLERS = "statefulset,deployment,replicaset,job,serviceaccount,persistentvolume-binder"


def kubectl(*words, **options):
    return run("kubectl", *words, **options)


def create(kind, name, version="v1", labels=None, **fields):
    kubectl("create", "--filename=-", text=json.dumps(
        {"apiVersion": version, "kind": kind, "metadata": {"name": name, "labels": labels}, **fields}))


def start(folder, *command):
    daemon = Daemon(command[0], command, os.path.join(folder, f"{command[0]}.log"))
    daemon.start()
    unittest.addModuleCleanup(daemon.kill)
    return daemon


def start_control_plane(folder):
    for kind in ("ca", "node"):
        run(os.path.join(PROGRAMS, "nokv"), "certs", kind, "--dir", folder)
    token, port, config = secrets.token_hex(), free_port(), f"{folder}/config"
    etcd, peer = (f"http://127.0.0.1:{free_port()}" for _ in range(2))
    with open(f"{folder}/tokens", "w", encoding="utf-8") as file:
        file.write(f"{token},test,test,system:masters\n")
    # From here on, kubectl and Helm know no other cluster.
    for name in [name for name in os.environ if name.startswith(("HELM_", "KUBERNETES_"))]:
        del os.environ[name]
    os.environ.update(KUBECONFIG=config, KUBECACHEDIR=f"{folder}/cache")
    kubectl("config", "set-cluster", "test", f"--server=https://127.0.0.1:{port}",
            f"--certificate-authority={folder}/ca.pem")
    kubectl("config", "set-credentials", "test", f"--token={token}")
    kubectl("config", "set-context", "test", "--cluster=test", "--user=test")
    kubectl("config", "use-context", "test")

    start(folder, "etcd", f"--data-dir={folder}/etcd", f"--listen-client-urls={etcd}",
          f"--advertise-client-urls={etcd}", f"--listen-peer-urls={peer}")
    server = start(
        folder, "kube-apiserver", f"--etcd-servers={etcd}", "--bind-address=127.0.0.1",
        f"--secure-port={port}", "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none",
        f"--tls-cert-file={folder}/node.pem", f"--tls-private-key-file={folder}/node-key.pem",
        f"--token-auth-file={folder}/tokens", "--authorization-mode=RBAC",
        "--service-cluster-ip-range=10.96.0.0/16", "--service-account-issuer=test",
        f"--service-account-key-file={folder}/node.pem",
        f"--service-account-signing-key-file={folder}/node-key.pem",
        "--disable-admission-plugins=TaintNodesByCondition",
        "--feature-gates=PodTopologyLabelsAdmission=true")  # This is the default from 1.35 on.
    wait_until("the API server is ready", lambda: kubectl("get", "--raw=/readyz", check=False).returncode == 0,
               watched=[server])
    shared = [f"--kubeconfig={config}", "--leader-elect=false", "--secure-port=0"]
    start(folder, "kube-controller-manager", *shared, f"--controllers={CONTROLLERS}",
          f"--flex-volume-plugin-dir={folder}/plugins")
    start(folder, "kube-scheduler", *shared)


def setUpModule():
    folder = tempfile.TemporaryDirectory()
    unittest.addModuleCleanup(folder.cleanup)
    start_control_plane(folder.name)
    room = {"cpu": "1000", "memory": "4000Gi", "pods": "1000"}
    for name, zone in ZONES.items():
        create("Node", name, labels={"kubernetes.io/hostname": name, ZONE: zone},
               status={"capacity": room, "allocatable": room})
    # These stand for the kinds of the Prometheus Operator, and accept all fields.
    for kind in ("PodMonitor", "PrometheusRule"):
        plural = f"{kind.lower()}s"
        schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
        create("CustomResourceDefinition", f"{plural}.monitoring.coreos.com", "apiextensions.k8s.io/v1",
               spec={"group": "monitoring.coreos.com", "scope": "Namespaced",
                     "names": {"kind": kind, "plural": plural},
                     "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}]})
    kubectl("wait", "--for=condition=Established", "customresourcedefinitions", "--all")


class ControlPlaneTest(unittest.TestCase):
    def enter_namespace(self):
        self.namespace = f"test-{secrets.token_hex(4)}"
        create("Namespace", self.namespace, labels={
            f"pod-security.kubernetes.io/{mode}": "restricted" for mode in ("enforce", "warn")})

    def kubectl(self, *words, **options):
        return kubectl(f"--namespace={self.namespace}", *words, **options)

    def helm(self, helm, verb, *values, **options):
        return run(helm, verb, "nokv", CHART, f"--namespace={self.namespace}", *values, **options)

    def pods(self, component):
        return json.loads(self.kubectl("get", "pods", "--output=json",
                                       f"--selector=app.kubernetes.io/component={component}").stdout)["items"]

    def add_volumes(self, count):
        for _ in range(count):
            create("PersistentVolume", f"volume-{secrets.token_hex(4)}", spec={
                "capacity": {"storage": "50Gi"}, "accessModes": ["ReadWriteOnce"],
                "hostPath": {"path": "/never-mounted"}})

    def await_scheduled(self, component, count):
        def scheduled():
            pods = [pod for pod in self.pods(component) if "nodeName" in pod["spec"]]
            return pods if len(pods) == count else None
        return wait_until(f"{count} pods of {component} have nodes", scheduled)

    def test_all_variants_are_valid_and_restricted(self):
        for name, values in VARIANTS.items():
            with self.subTest(values=name):
                self.enter_namespace()
                objects = self.helm(HELMS[0], "template", *values).stdout
                self.kubectl("create", "--filename=-", "--dry-run=server", "--validate=strict",
                             "--warnings-as-errors", text=objects)

    def test_the_namespace_refuses_a_pod_that_is_not_restricted(self):
        self.enter_namespace()
        objects = self.helm(HELMS[0], "template", "--set=podSecurityContext.seccompProfile.type=Unconfined")
        done = self.kubectl("create", "--filename=-", "--dry-run=server", "--warnings-as-errors",
                            text=objects.stdout, check=False)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("PodSecurity", done.stderr)

    def test_pods_are_admitted_and_spread_and_upgrades_are_checked(self):
        for helm in HELMS:
            with self.subTest(helm=helm):
                self.enter_namespace()
                self.add_volumes(7)
                self.assertIn("port-forward service/nokv-pd 9100", self.helm(helm, "install").stdout)
                for component, count in (("pd", 3), ("store", 3), ("gateway", 2)):
                    pods = self.await_scheduled(component, count)
                    zones = [ZONES[pod["spec"]["nodeName"]] for pod in pods]
                    self.assertEqual(len(set(zones)), count, zones)
                    self.assertEqual([pod["metadata"]["labels"][ZONE] for pod in pods], zones)
                    self.assertNotIn("kube-api-access", json.dumps(pods))

                self.helm(helm, "upgrade", "--set=store.replicas=4,image.tag=next")
                nodes = {pod["spec"]["nodeName"] for pod in self.await_scheduled("store", 4)}
                self.assertEqual(len(nodes), 4)
                for values, words in (("store.replicas=2", "from 4 to 2"), ("pd.replicas=1", "from 3 to 1")):
                    refused = self.helm(helm, "upgrade", f"--set={values}", check=False)
                    self.assertIn(words, refused.stderr)
                self.helm(helm, "upgrade", "--set=store.replicas=3")
                self.kubectl("get", "persistentvolumeclaim", "data-nokv-store-3")

    def set_ready(self, owner, numbers):
        """Reports the pods as a kubelet does, and waits until their StatefulSet has counted them."""
        for number in range(3):
            status = {"phase": "Running", "conditions": [{"type": "Ready", "status": str(number in numbers)}]}
            self.kubectl("patch", "pod", f"{owner}-{number}", "--subresource=status",
                         f"--patch={json.dumps({'status': status})}")
        self.kubectl("wait", f"statefulset/{owner}", f"--timeout={PATIENCE_SECONDS}s",
                     f"--for=jsonpath={{.status.readyReplicas}}={len(numbers)}")

    def test_an_upgrade_stops_no_pod_while_another_is_down(self):
        for helm in HELMS:
            with self.subTest(helm=helm):
                self.enter_namespace()
                self.add_volumes(6)
                self.helm(helm, "install")
                for component in ("pd", "store"):
                    self.await_scheduled(component, 3)
                    self.set_ready(f"nokv-{component}", {1, 2})
                    refused = self.helm(helm, "upgrade", "--set=image.tag=next", check=False)
                    self.assertIn(f"only 2 of 3 pods of nokv-{component} are ready", refused.stderr)
                    self.helm(helm, "upgrade", "--set=upgradeWhileDown=true")
                    self.set_ready(f"nokv-{component}", {0, 1, 2})
                self.helm(helm, "upgrade", "--set=image.tag=next")

    def init_jobs(self):
        return self.kubectl("get", "jobs", "--output=name", "--selector=app.kubernetes.io/component=init").stdout.split()

    def test_the_job_that_creates_the_cluster_stays_only_until_it_has_succeeded(self):
        helm = HELMS[0]
        self.enter_namespace()
        self.add_volumes(6)
        self.helm(helm, "install")
        first, = self.init_jobs()
        self.helm(helm, "upgrade", "--set=image.tag=repaired")
        second, = self.init_jobs()
        self.assertNotEqual(first, second)
        pod, = wait_until("its pod", lambda: [
            each["metadata"]["name"] for each in self.pods("init") if second.split("/")[1] in each["metadata"]["name"]])
        self.kubectl("patch", "pod", pod, "--subresource=status", '--patch={"status": {"phase": "Succeeded"}}')
        self.kubectl("wait", second, "--for=condition=Complete", f"--timeout={PATIENCE_SECONDS}s")
        self.helm(helm, "upgrade")
        self.assertEqual(self.init_jobs(), [])

        self.await_scheduled("store", 3)
        run(helm, "uninstall", "nokv", f"--namespace={self.namespace}")
        claim = "persistentvolumeclaim/data-nokv-pd-0"
        self.kubectl("patch", claim, '--patch={"metadata": {"finalizers": null}}')
        self.kubectl("delete", claim)
        self.helm(helm, "install")
        self.assertEqual(self.init_jobs(), [])
        self.kubectl("delete", "statefulsets,persistentvolumeclaims", "--all", "--wait=false")

    def test_a_backup_whose_pod_never_starts_fails(self):
        self.enter_namespace()
        schedule = self.helm(HELMS[0], "template", "--set=backup.claim=absent,backup.deadlineSeconds=1",
                             "--show-only=templates/backup.yaml").stdout
        self.kubectl("create", "--filename=-", text=schedule)
        self.kubectl("create", "job", "--from=cronjob/nokv-backup", "stuck")
        self.kubectl("wait", "job/stuck", "--for=condition=Failed", f"--timeout={PATIENCE_SECONDS}s")

    def test_the_pods_of_the_jobs_and_the_toolbox_are_admitted(self):
        self.enter_namespace()
        values = VARIANTS["everything"]
        self.helm(HELMS[0], "install")
        # Helm would wait for the hook's pod, which never runs.
        self.helm(HELMS[0], "upgrade", "--no-hooks", *values, "--set=store.storageClass=")
        hook = self.helm(HELMS[0], "template", *values, "--show-only=templates/users.yaml").stdout
        self.kubectl("create", "--filename=-", text=hook)
        self.kubectl("create", "job", "--from=cronjob/nokv-backup", "backup-now")
        for component in ("users", "backup", "toolbox"):
            wait_until(f"there is a pod of {component}", lambda name=component: self.pods(name))
        # Its claims would take the volumes of other tests.
        self.kubectl("delete", "statefulsets,persistentvolumeclaims", "--all", "--wait=false")


if __name__ == "__main__":
    unittest.main()
