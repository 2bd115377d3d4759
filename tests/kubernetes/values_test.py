"""Each Helm accepts good values, and refuses bad ones with a message that names them."""

import unittest

import yaml

from chart import ALERTS, CHART, HELMS, OPERATOR, VARIANTS, render, run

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
    ("backup.schedule=daily", "schedule"),
    ("backup.rate=fast", "rate"),
    ("backup.toolbox=true", "set backup.claim"),
    ("podSecurityContext.runAsUser=0", "runAsUser"),
    ("auth.adminSecret=a", "set tls.secret"),
    ("auth.adminSecret=a,tls.secret=t,tls.mode=accept", "leave tls.mode at require"),
    ("auth.monitoringSecret=m", "set auth.adminSecret"),
    ("auth.adminSecret=a,tls.secret=t,monitoring.podMonitor=true", "set auth.monitoringSecret"),
    ("auth.adminSecret=a,tls.secret=t,gateway.passwordSecret=p", "remove one of them"),
    ("gateway.serviceType=LoadBalancer", "would let everybody in"),
    ("monitoring.alerts=alerts.yml", "--set-file"),
]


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

    def test_the_rules_are_those_of_the_file(self):
        with open(ALERTS, encoding="utf-8") as file:
            self.assertEqual(render(*OPERATOR)["PrometheusRule", "nokv-monitoring"]["spec"],
                             yaml.safe_load(file))


if __name__ == "__main__":
    unittest.main()
