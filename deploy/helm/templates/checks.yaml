{{- /* Refuses the mistakes that values.schema.json can't see, or can't explain. */}}
{{- $name := include "nokv.name" . }}
{{- if or (gt (len $name) 44) (not (regexMatch "^[a-z][-a-z0-9]*$" $name)) }}
{{- fail (printf "the names of services and jobs can't begin with %s: choose a release name of at most 39 characters that begins with a letter and has no dot" $name) }}
{{- end }}
{{- with .Values }}
{{- if and .auth.adminSecret (or (not .tls.secret) (ne .tls.mode "require")) }}
{{- fail "auth.adminSecret needs TLS: set tls.secret, and leave tls.mode at require" }}
{{- end }}
{{- if and (or .tls.caSecret .tls.caConfigMap .gateway.tlsSecret) (not .tls.secret) }}
{{- fail "tls.caSecret, tls.caConfigMap and gateway.tlsSecret need the nodes' certificate: set tls.secret" }}
{{- end }}
{{- if and .tls.caSecret .tls.caConfigMap }}
{{- fail "tls.caSecret and tls.caConfigMap both name the CAs: remove one of them" }}
{{- end }}
{{- if and (ne (.tls.caKey | default "ca.crt") "ca.crt") (not (include "nokv.separateCa" $)) }}
{{- fail "tls.caKey needs the object that has this key: set tls.caSecret or tls.caConfigMap" }}
{{- end }}
{{- if and .auth.monitoringSecret (not .auth.adminSecret) }}
{{- fail "auth.monitoringSecret has no effect without authentication: set auth.adminSecret too" }}
{{- end }}
{{- if and .monitoring.podMonitor .auth.adminSecret (not .auth.monitoringSecret) }}
{{- fail "Prometheus must authenticate: set auth.monitoringSecret" }}
{{- end }}
{{- if and .auth.adminSecret .gateway.passwordSecret }}
{{- fail "gateway.passwordSecret would open all keys beside the users of auth.adminSecret: remove one of them" }}
{{- end }}
{{- if and (ne .gateway.serviceType "ClusterIP") (not .auth.adminSecret) (not .gateway.passwordSecret) }}
{{- fail (printf "gateway.serviceType %s would let everybody in: set auth.adminSecret or gateway.passwordSecret" .gateway.serviceType) }}
{{- end }}
{{- if and (or .backup.toolbox .backup.follow .backup.keySecret) (not .backup.claim) (not .backup.bucket) }}
{{- fail "backup.toolbox, follow and keySecret need a place for the backups: set backup.claim or backup.bucket" }}
{{- end }}
{{- if and .backup.claim .backup.bucket }}
{{- fail "backup.claim and backup.bucket both name the place of the backups: remove one of them" }}
{{- end }}
{{- end }}
{{- if lt (include "nokv.storeMebibytes" . | atoi) 512 }}
{{- fail "store.resources.limits.memory is too small: give a store at least 512Mi" }}
{{- end }}

{{- /* `lookup` finds nothing without a cluster, as in `helm template`. */}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (print $name "-store") }}
{{- if lt (add1 $.Values.store.replicas) (int64 .spec.replicas) }}
{{- fail (printf "store.replicas would fall from %v to %v, and regions could lose their majority: decommission and remove one store at a time (docs/operate/kubernetes.md)" .spec.replicas $.Values.store.replicas) }}
{{- end }}
{{- end }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (print $name "-pd") }}
{{- if lt (int64 $.Values.pd.replicas) (int64 .spec.replicas) }}
{{- fail (printf "pd.replicas would fall from %v to %v, and PD could lose its majority: remove the members first (docs/operate/kubernetes.md)" .spec.replicas $.Values.pd.replicas) }}
{{- end }}
{{- end }}

{{- /*
Kubernetes may replace a ready pod while one with a lower number is down. If no pod is ready, it
stops after the first one, and an upgrade may be the repair.
*/}}
{{- range $component := ternary list (list "pd" "store") .Values.upgradeWhileDown }}
{{- with lookup "apps/v1" "StatefulSet" $.Release.Namespace (print $name "-" $component) }}
{{- $ready := dig "status" "readyReplicas" 0 . | int }}
{{- if and $ready (lt $ready (int .spec.replicas)) }}
{{- fail (printf "only %v of %v pods of %s are ready, and an upgrade could stop another one: wait for them, or add --set upgradeWhileDown=true (docs/operate/kubernetes.md)" $ready .spec.replicas .metadata.name) }}
{{- end }}
{{- end }}
{{- end }}
{{- if and .Values.gateway.sentinelPasswordSecret (not .Values.gateway.sentinel) }}
{{- fail "gateway.sentinelPasswordSecret is for the sentinel port: set gateway.sentinel" }}
{{- end }}
