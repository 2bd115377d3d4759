"""Each Helm accepts good values, and refuses bad ones with a message that names them."""

import unittest

import yaml

from chart import ALERTS, CHART, HELMS, OPERATOR, VARIANTS, init_jobs, render, run

MISTAKES = [
    ("stores.replicas=4", "stores"),
    ("store.replica=4", "replica"),
    ("store.replicas=0", "replicas"),
    ("pd.replicas=2", "1, 3, 5"),
    ("store.storage=50", "storage"),
    ("store.resources.limits=null", "limits"),
    ("store.resources.limits.memory=4G", "Mi|Gi"),
    ("store.resources.limits.memory=64Mi", "at least 512Mi"),
    ("expectClusterId=production", "expectClusterId"),
    ("store.extraArgs=--lease-reads", "array"),
    ("image.tag=1", "string"),
    ("spread.nodes=yes", "preferred"),
    ("tls.mode=off", "require"),
    ("backup.keep=0", "keep"),
    ("backup.keepFor=week", "keepFor"),
    ("backup.schedule=daily", "schedule"),
    ("backup.rate=fast", "rate"),
    ("backup.toolbox=true", "set backup.claim"),
    ("backup.follow=true", "set backup.claim or backup.bucket"),
    ("backup.bucket=backups", "bucket"),
    ("backup.bucket=s3://b/p,backup.claim=c", "remove one of them"),
    ("podSecurityContext.runAsUser=0", "runAsUser"),
    ("auth.adminSecret=a", "set tls.secret"),
    ("auth.adminSecret=a,tls.secret=t,tls.mode=accept", "leave tls.mode at require"),
    ("auth.monitoringSecret=m", "set auth.adminSecret"),
    ("auth.adminSecret=a,tls.secret=t,monitoring.podMonitor=true", "set auth.monitoringSecret"),
    ("auth.adminSecret=a,tls.secret=t,gateway.passwordSecret=p", "remove one of them"),
    ("gateway.serviceType=LoadBalancer", "would let everybody in"),
    ("monitoring.alerts=alerts.yml", "--set-file"),
    ("gateway.tlsSecret=p", "set tls.secret"),
    ("gateway.sentinelPasswordSecret=p", "set gateway.sentinel"),
    ("tls.secret=t,tls.caSecret=a,tls.caConfigMap=b", "remove one of them"),
    ("tls.secret=t,tls.caKey=a", "set tls.caSecret"),
    ("backup.deadlineSeconds=0", "deadlineSeconds"),
    ("env.TZ=UTC", "array"),
    ("env[0].name=A", "value"),
    ("env[0].name=A,env[0].value=1", "string"),
    ("pd.env[0].name=POD_NAME,pd.env[0].value=a", "belongs to the chart"),
]


def workloads(objects):
    """Yields the kind, the name and the specification of each object that makes pods."""
    for (kind, name), each in objects.items():
        spec = each["spec"].get("jobTemplate", each)["spec"]
        if "template" in spec:
            yield kind, name, spec


def containers(objects):
    """Yields each container with the name of its owner, and its pod."""
    for _, name, spec in workloads(objects):
        pod = spec["template"]["spec"]
        for container in pod.get("initContainers", []) + pod["containers"]:
            yield name, pod, container


def volume_at(path, pod, container):
    name, = (mount["name"] for mount in container["volumeMounts"] if path.startswith(mount["mountPath"] + "/"))
    return next(volume for volume in pod["volumes"] if volume["name"] == name)


class ValuesTest(unittest.TestCase):
    def test_all_helms_accept_good_values_and_render_the_same(self):
        for name, values in VARIANTS.items():
            expected = render(*values)
            for helm in HELMS:
                with self.subTest(helm=helm, values=name):
                    run(helm, "lint", "--strict", CHART, *values)
                    self.assertEqual(render(*values, helm=helm), expected)

    def test_mistakes_are_refused(self):
        cases = [(["nokv", f"--set={values}"], words) for values, words in MISTAKES]
        cases += [([name], "choose a release name") for name in ("a" * 40, "1st", "a.b")]
        for helm in HELMS:
            for (release, *values), words in cases:
                with self.subTest(helm=helm, release=release, values=values):
                    done = run(helm, "template", release, CHART, *values, check=False)
                    self.assertNotEqual(done.returncode, 0)
                    self.assertIn(words, done.stderr)

    def test_a_store_gets_half_of_its_limit(self):
        for limit, flag in (("3Gi", "--memory=1536MiB"), ("1000Mi", "--memory=500MiB")):
            stores = render(f"--set=store.resources.limits.memory={limit}")["StatefulSet", "nokv-store"]
            self.assertIn(flag, stores["spec"]["template"]["spec"]["containers"][0]["args"])

    def test_more_stores_restart_no_pod(self):
        before, after = render(), render("--set=store.replicas=4")
        after["StatefulSet", "nokv-store"]["spec"]["replicas"] = 3
        self.assertEqual(before, after)

    def test_all_containers_get_variables_and_those_of_a_component_win(self):
        for variant in ("everything", "password"):
            for name, _, container in containers(render(*VARIANTS[variant])):
                variable, = (each for each in container["env"] if each["name"] == "TZ")
                self.assertIn("valueFrom" if name == "nokv-store" else "value", variable)

    def test_all_containers_and_prometheus_trust_the_chosen_cas(self):
        for variant, kind, field, key in (("everything", "configMap", "name", "bundle.pem"),
                                          ("switch to TLS", "secret", "secretName", "ca.crt")):
            objects = render(*VARIANTS[variant])
            for _, pod, container in containers(objects):
                path, = (each["value"] for each in container["env"] if each["name"] == "NOKV_TLS_CA")
                self.assertEqual(volume_at(path, pod, container)[kind],
                                 {field: "trust", "items": [{"key": key, "path": path.split("/")[-1]}]})
            endpoint, = objects["PodMonitor", "nokv-monitoring"]["spec"]["podMetricsEndpoints"]
            self.assertEqual(endpoint["tlsConfig"]["ca"], {kind: {"name": "trust", "key": key}})

    def test_only_gateways_get_the_certificate_for_redis_clients(self):
        found = [(name, volume_at(flag.split("=")[1], pod, container)["secret"]["secretName"])
                 for name, pod, container in containers(render(*VARIANTS["everything"]))
                 for flag in container.get("args", []) if flag.startswith("--redis-tls-")]
        self.assertEqual(found, [("nokv-gateway", "public")] * 2)

    def test_the_sentinel_port_gets_its_password_and_no_load_balancer(self):
        objects = render(*VARIANTS["everything"])
        found = [volume_at(flag.split("=")[1], pod, container)["secret"]["secretName"]
                 for _, pod, container in containers(objects)
                 for flag in container.get("args", []) if flag.startswith("--sentinel-pass-file")]
        self.assertEqual(found, ["sentinel"])
        self.assertEqual(objects["Service", "nokv-sentinel"]["spec"], {
            "selector": objects["Service", "nokv-gateway"]["spec"]["selector"],
            "ports": [{"name": "sentinel", "port": 26379, "targetPort": "sentinel"}]})

    def test_only_an_install_creates_a_cluster(self):
        first, = init_jobs(render())
        changed, = init_jobs(render("--set=image.tag=next"))
        self.assertNotEqual(first, changed)  # Kubernetes refuses a change of a job's pod.
        self.assertFalse(init_jobs(render("--is-upgrade")))
        self.assertFalse(init_jobs(render("--set=expectClusterId=abc")))

    def test_each_job_has_a_deadline(self):
        jobs = [spec for kind, _, spec in workloads(render(*VARIANTS["everything"])) if "Job" in kind]
        self.assertEqual(sorted(job["activeDeadlineSeconds"] for job in jobs), [3600, 72000, 86400])

    def test_jobs_by_hand_push_out_no_nightly_backup(self):
        for value, expected in [("keep=7", ["--keep-for=143h"]), ("keepFor=30d", ["--keep-for=30d"]),
                                ("keep=1", []), ("schedule=@hourly", [])]:
            job = render(f"--set=backup.claim=backups,backup.{value}")["CronJob", "nokv-backup"]["spec"]["jobTemplate"]
            container, = job["spec"]["template"]["spec"]["containers"]
            self.assertEqual([flag for flag in container["args"] if "--keep-for" in flag], expected)

    def test_prometheus_learns_whether_backups_are_scheduled(self):
        for claim in ("", "backups"):
            monitor = render(*OPERATOR, f"--set=backup.claim={claim}")["PodMonitor", "nokv-monitoring"]
            self.assertEqual("scheduled" in str(monitor), bool(claim))

    def test_the_rules_are_those_of_the_file(self):
        with open(ALERTS, encoding="utf-8") as file:
            self.assertEqual(render(*OPERATOR)["PrometheusRule", "nokv-monitoring"]["spec"],
                             yaml.safe_load(file))


if __name__ == "__main__":
    unittest.main()
