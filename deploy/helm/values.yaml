# docs/operate/kubernetes.md is the manual of this chart.

image:
  # No image is published. Build deploy/Dockerfile, and push it to your own registry.
  repository: nokv
  tag: latest
  pullPolicy: IfNotPresent
  pullSecrets: []  # Names of secrets.

# The ID from `nokv status`, in quotes. Then no pod joins another cluster, and the chart has no job that
# creates one. Set it after the first start if you deploy with `helm template`, as Argo CD does.
expectClusterId: ""

# Environment variables of all pods, as in a container: each has `name`, and `value` or `valueFrom`.
# The `env` of pd, store, gateway, auth and backup adds variables, or replaces those of the same name.
env: []

# The placement driver. The stores and the gateways have most of these settings, too.
pd:
  replicas: 3  # 1, 3 or 5.
  storage: 4Gi  # Kubernetes refuses later changes of this and of storageClass.
  storageClass: ""  # Empty for the default class.
  resources:
    requests: {cpu: 250m, memory: 1Gi}
    limits: {memory: 1Gi}
  imageTag: ""  # Replaces image.tag, so that PD can be upgraded first.
  extraArgs: []  # For example [--gc-lag, 1h].
  env: []
  nodeSelector: {}
  tolerations: []
  podAnnotations: {}

store:
  replicas: 3  # Decommission the last store before you lower this.
  storage: 50Gi
  storageClass: ""
  resources:
    requests: {cpu: "1", memory: 4Gi}
    # Write buffers and caches (--memory) get half of this limit, which must be in Mi or Gi.
    limits: {memory: 4Gi}
  imageTag: ""
  extraArgs: []
  env: []
  nodeSelector: {}
  tolerations: []
  podAnnotations: {}

gateway:
  replicas: 2  # 0 if you have no Redis clients.
  serviceType: ClusterIP
  serviceAnnotations: {}
  # A secret with the key `password`, which Redis clients must send with AUTH. It doesn't protect
  # the ports of PD and the stores. The settings `tls` and `auth` do.
  passwordSecret: ""
  # A secret with tls.crt and tls.key, such as from a public CA. Redis clients get this certificate
  # instead of that in tls.secret.
  tlsSecret: ""
  # Adds the service NAME-sentinel, with port 26379, for clients of Redis Sentinel. The master is `nokv`.
  sentinel: false
  # A secret with the key `password` for that port. Without it, all pods can ask for the master.
  sentinelPasswordSecret: ""
  resources:
    requests: {cpu: 500m, memory: 1Gi}
    limits: {memory: 1Gi}
  imageTag: ""
  extraArgs: []
  env: []
  nodeSelector: {}
  tolerations: []
  podAnnotations: {}

# Both are `required` or `preferred`. Gateways always only prefer to spread.
spread:
  nodes: required  # No two members of PD, and no two stores, share a node.
  zones: preferred  # With `required`, pods run only on nodes that have a zone.

tls:
  # A secret with a node's certificate: the keys ca.crt, tls.crt and tls.key, as from cert-manager.
  secret: ""
  # A secret or a ConfigMap with the trusted CAs, instead of ca.crt above, and their key in it.
  caSecret: ""
  caConfigMap: ""
  caKey: ca.crt
  mode: require  # `accept` and then `prefer` are the steps that switch a running cluster.
  nodeNames: []  # Names that mark a certificate as a node's, instead of nokv-node.

# Secrets with the keys `username` and `password`. They need TLS. After each install and upgrade, a
# job sets these passwords and enables authentication.
auth:
  adminSecret: ""  # An administrator. Backups authenticate as this user.
  monitoringSecret: ""  # A user without permissions, for Prometheus.
  deadlineSeconds: 3600  # The job fails after this time.
  env: []

backup:
  claim: ""  # The name of your PersistentVolumeClaim for backups. Set this or bucket.
  folder: nokv  # The directory on that volume.
  bucket: ""  # s3://BUCKET/PREFIX. The AWS_* variables belong in env.
  keySecret: ""  # A secret whose entry `key` encrypts the backups.
  # Stores all changes continuously, and makes a full backup after each fullEvery. Replaces the schedule.
  follow: false
  fullEvery: 24h
  hold: 1h  # The cluster keeps old versions this long for a follower that lags.
  schedule: "0 3 * * *"  # In UTC.
  # A job fails after this time, even if its pod never starts. Until then no other backup begins.
  deadlineSeconds: 72000
  env: []
  keep: 7
  # Also keeps what restores this much of the past, such as 30d. For a daily schedule, the default is the
  # days that `keep` covers.
  keepFor: ""
  rate: ""  # Limits the bytes per second, for example 50MiB.
  # Pauses the backups, and runs a pod with the backups in which you can list and restore them.
  toolbox: false
  resources:
    requests: {cpu: 250m, memory: 512Mi}
    limits: {memory: 1Gi}

# Without podMonitor, the pods have the annotations prometheus.io/*.
monitoring:
  podMonitor: false  # For the Prometheus Operator.
  alerts: ""  # For the operator too: --set-file monitoring.alerts=deploy/prometheus/alerts.yml
  labels: {}  # The labels by which your Prometheus selects these two objects.

# PD's members keep their names for life, so this can't change later.
clusterDomain: cluster.local

# How long your cluster's DNS may keep the old IP address of a pod. PD and stores are ready no
# earlier than this after their start, so the next pod stops only when all clients can reach them.
dnsCacheSeconds: 30

# Allows `helm upgrade` while only some pods of PD or of the stores are ready. A change of the pods
# can then stop a second one, and cost the majority.
upgradeWhileDown: false

# Replaces settings of all pods. For example, OpenShift needs null for these three numbers.
podSecurityContext:
  runAsUser: 999
  runAsGroup: 999
  fsGroup: 999
