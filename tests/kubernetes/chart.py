"""The chart, Helm, and what the tests of this folder share."""

import functools
import os
import subprocess
import sys

import yaml

SOURCES = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.append(os.path.join(SOURCES, "tests", "integration"))  # For all modules of this folder.
from harness import daemons  # noqa: E402

CHART = os.path.join(SOURCES, "deploy", "helm")
ALERTS = os.path.join(SOURCES, "deploy", "prometheus", "alerts.yml")
HELMS = os.environ.get("NOKV_TEST_HELMS", "helm").split(":")
PROGRAMS = os.environ.get("NOKV_TEST_PROGRAMS", os.path.join(SOURCES, "build", "release", "bin"))
NAMESPACE = "data"
PATIENCE_SECONDS = 180
wait_until = functools.partial(daemons.wait_until, seconds=PATIENCE_SECONDS, poll_seconds=0.2)

SECURE = ["--set=tls.secret=nokv-tls,auth.adminSecret=nokv-admin,auth.monitoringSecret=nokv-metrics"]
BACKUPS = ["--set=backup.claim=nokv-backups,backup.keep=2,backup.rate=50MiB"]
OPERATOR = ["--set=monitoring.podMonitor=true,monitoring.labels.team=a",
            f"--set-file=monitoring.alerts={ALERTS}"]
OTHER_CAS = ["--set=tls.caConfigMap=trust,tls.caKey=bundle.pem,gateway.tlsSecret=public"]
VARIABLES = ["--set=env[0].name=TZ,env[0].value=UTC,store.env[0].name=TZ",
             "--set=store.env[0].valueFrom.secretKeyRef.name=a,store.env[0].valueFrom.secretKeyRef.key=b"]
VARIANTS = {
    "defaults": [],
    "everything": [*SECURE, *BACKUPS, *OPERATOR, *OTHER_CAS, *VARIABLES,
                   "--set=backup.toolbox=true,spread.zones=required,pd.replicas=5,store.replicas=7",
                   "--set=gateway.serviceType=LoadBalancer,gateway.serviceAnnotations.a=b",
                   "--set=gateway.sentinel=true,gateway.sentinelPasswordSecret=sentinel",
                   "--set=image.pullSecrets={registry},pd.imageTag=new,store.storageClass=fast",
                   "--set=store.nodeSelector.disk=ssd,store.tolerations[0].operator=Exists",
                   "--set=store.extraArgs={--lease-reads},pd.podAnnotations.a=b"],
    "smallest": ["--set=pd.replicas=1,store.replicas=1,gateway.replicas=0,spread.nodes=preferred"],
    "follower": [*SECURE, "--set=backup.follow=true,backup.bucket=s3://b/p,backup.keySecret=nokv-backup"],
    "password": [*BACKUPS, *VARIABLES, "--set=gateway.passwordSecret=nokv-redis,gateway.serviceType=NodePort"],
    "switch to TLS": [*BACKUPS, *OPERATOR, "--set=tls.secret=nokv-tls,tls.mode=accept",
                      "--set=tls.nodeNames={*.example.com,db},tls.caSecret=trust"],
    "OpenShift": ["--set=podSecurityContext.runAsUser=null,podSecurityContext.runAsGroup=null",
                  "--set=podSecurityContext.fsGroup=null"],
}


def run(*command, text=None, check=True):
    done = subprocess.run(command, input=text, capture_output=True, errors="replace", check=False,
                          timeout=PATIENCE_SECONDS)
    if check and done.returncode != 0:
        raise AssertionError(f"{' '.join(command)}:\n{done.stdout}{done.stderr}")
    return done


def render(*values, helm=HELMS[0]):
    """Returns the objects of the release nokv, by kind and name."""
    text = run(helm, "template", "nokv", CHART, f"--namespace={NAMESPACE}", *values).stdout
    return {(each["kind"], each["metadata"]["name"]): each
            for each in yaml.safe_load_all(text) if each}


def init_jobs(objects):
    """Returns the specifications of the jobs that create a cluster, by name."""
    return {name: each["spec"] for (_, name), each in objects.items() if name.startswith("nokv-init-")}
