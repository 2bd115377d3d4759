{{/*
The parts that pods share. Those that depend on the component take a list of the chart's context and
the component. The others take the context.
*/}}

{{/* Settings of every pod. With those of nokv.container, they meet the standard "restricted". */}}
{{- define "nokv.pod" -}}
automountServiceAccountToken: false
{{- /* The variables of a service named nokv could be mistaken for settings. */}}
enableServiceLinks: false
securityContext:
  {{- $context := dict "runAsNonRoot" true "seccompProfile" (dict "type" "RuntimeDefault") }}
  {{- /* Otherwise each start would visit all files of a volume. */}}
  {{- $_ := set $context "fsGroupChangePolicy" "OnRootMismatch" }}
  {{- toYaml (mergeOverwrite $context (.Values.podSecurityContext | default dict)) | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Settings of every container. It gets the image and the resources of the component. */}}
{{- define "nokv.container" -}}
{{- $image := (first .).Values.image -}}
{{- $own := get (first .).Values (last .) -}}
image: "{{ $image.repository }}:{{ $own.imageTag | default $image.tag }}"
imagePullPolicy: {{ $image.pullPolicy }}
resources:
  {{- toYaml $own.resources | nindent 2 }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
terminationMessagePolicy: FallbackToLogsOnError
{{- end }}

{{/* The nodes on which the pods of a component may run. */}}
{{- define "nokv.nodes" -}}
{{- $own := get (first .).Values (last .) -}}
nodeSelector: {{ toJson ($own.nodeSelector | default dict) }}
tolerations: {{ toJson ($own.tolerations | default list) }}
{{- end }}

{{/* The metadata of a daemon's pod. */}}
{{- define "nokv.daemonMetadata" -}}
{{- $values := (first .).Values -}}
labels:
  {{- include "nokv.labels" . | nindent 2 }}
  {{- if ne (last .) "gateway" }}
  nokv/peer: "true"
  {{- end }}
{{- $annotations := deepCopy ((get $values (last .)).podAnnotations | default dict) }}
{{- /* Otherwise the Cluster Autoscaler would never remove the node of a gateway. */}}
{{- if eq (last .) "gateway" }}
{{- $_ := merge $annotations (dict "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes" "scratch") }}
{{- end }}
{{- if not $values.monitoring.podMonitor }}
{{- $scheme := $values.tls.secret | empty | ternary "http" "https" }}
{{- $_ := merge $annotations (dict "prometheus.io/scrape" "true" "prometheus.io/port" "9100" "prometheus.io/scheme" $scheme) }}
{{- end }}
annotations:
  {{- toYaml $annotations | nindent 2 }}
{{- end }}

{{/* Settings of a daemon's pod. */}}
{{- define "nokv.daemonPod" -}}
{{- $spread := (first .).Values.spread -}}
{{- $isGateway := eq (last .) "gateway" -}}
{{ include "nokv.pod" (first .) }}
{{ include "nokv.nodes" . }}
terminationGracePeriodSeconds: 60
affinity:
  podAntiAffinity:
    {{- if and (eq $spread.nodes "required") (not $isGateway) }}
    requiredDuringSchedulingIgnoredDuringExecution:
      - topologyKey: kubernetes.io/hostname
        labelSelector:
          matchLabels:
            {{- include "nokv.labels" . | nindent 12 }}
    {{- else }}
    preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 100
        podAffinityTerm:
          topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels:
              {{- include "nokv.labels" . | nindent 14 }}
    {{- end }}
topologySpreadConstraints:
  - topologyKey: topology.kubernetes.io/zone
    maxSkew: 1
    whenUnsatisfiable: {{ and (eq $spread.zones "required") (not $isGateway) | ternary "DoNotSchedule" "ScheduleAnyway" }}
    nodeTaintsPolicy: Honor
    labelSelector:
      matchLabels:
        {{- include "nokv.labels" . | nindent 8 }}
{{- end }}

{{/* The probes and the hook of a daemon. README.md gives the reasons. */}}
{{- define "nokv.probes" -}}
{{- $isGateway := eq (last .) "gateway" -}}
startupProbe:
  httpGet: {path: {{ $isGateway | ternary "/readyz" "/healthz" }}, port: http}
  periodSeconds: 2
  timeoutSeconds: 2
  failureThreshold: 1000000000
livenessProbe:
  httpGet: {path: /healthz, port: http}
  periodSeconds: 10
  timeoutSeconds: 5
  failureThreshold: 6
readinessProbe:
  httpGet: {path: {{ $isGateway | ternary "/healthz" "/readyz" }}, port: http}
  periodSeconds: 2
  timeoutSeconds: 2
  {{- if not $isGateway }}
  initialDelaySeconds: {{ int (first .).Values.dnsCacheSeconds }}
  successThreshold: 4
  {{- end }}
  failureThreshold: 3
lifecycle:
  preStop:
    sleep: {seconds: 5}
{{- end }}

{{/* The user's variables. One of the component replaces one for all pods with the same name. */}}
{{- define "nokv.env" -}}
{{- $values := (first .).Values -}}
{{- $all := concat ($values.env | default list) ((get $values (last .)).env | default list) -}}
{{- $byName := dict -}}
{{- $names := list -}}
{{- range $all }}
{{- if regexMatch "^(POD_NAME|POD_IP|NODE_NAME|ZONE|NAME|NOKV_(USER|PASSWORD_FILE|(REDIS_)?TLS_.*))$" .name }}
{{- fail (printf "env can't set %s, which belongs to the chart: use the settings tls, auth or extraArgs" .name) }}
{{- end }}
{{- $_ := set $byName .name . }}
{{- $names = append $names .name }}
{{- end }}
{{- /* The order stays, because a value may refer to earlier variables. */}}
{{- range uniq $names }}
- {{ get $byName . | toJson }}
{{- end }}
{{- end }}

{{/* Not empty if the CAs don't come from tls.secret. */}}
{{- define "nokv.separateCa" -}}
{{ .Values.tls.caSecret | default .Values.tls.caConfigMap | default "" }}
{{- end }}

{{/* A volume that has only the CAs, as ca.crt. */}}
{{- define "nokv.caVolume" -}}
- name: authority
  {{- with .Values.tls.caConfigMap }}
  configMap:
    name: {{ quote . }}
  {{- else }}
  secret:
    secretName: {{ .Values.tls.caSecret | default .Values.tls.secret | quote }}
  {{- end }}
    items: [{key: {{ .Values.tls.caKey | default "ca.crt" | quote }}, path: ca.crt}]
{{- end }}

{{/* Variables for a node's certificate. `nokv` uses them too, so `kubectl exec` needs no flags. */}}
{{- define "nokv.tlsEnv" -}}
{{- if .Values.tls.secret -}}
- {name: NOKV_TLS_CA, value: /etc/nokv/{{ include "nokv.separateCa" . | empty | ternary "tls" "ca" }}/ca.crt}
- {name: NOKV_TLS_CERT, value: /etc/nokv/tls/tls.crt}
- {name: NOKV_TLS_KEY, value: /etc/nokv/tls/tls.key}
- {name: NOKV_TLS_MODE, value: {{ .Values.tls.mode }}}
{{- with .Values.tls.nodeNames }}
- {name: NOKV_TLS_NODE_NAME, value: {{ join "," . | quote }}}
{{- end }}
{{- end }}
{{- end }}

{{/* The whole secret is mounted, because Kubernetes doesn't renew a file with subPath. */}}
{{- define "nokv.tlsMount" -}}
{{- if .Values.tls.secret -}}
- {name: tls, mountPath: /etc/nokv/tls, readOnly: true}
{{- end }}
{{- if include "nokv.separateCa" . }}
- {name: authority, mountPath: /etc/nokv/ca, readOnly: true}
{{- end }}
{{- end }}

{{- define "nokv.tlsVolume" -}}
{{- with .Values.tls.secret -}}
- name: tls
  secret: {secretName: {{ quote . }}, defaultMode: 0440}
{{- end }}
{{- if include "nokv.separateCa" . }}
{{ include "nokv.caVolume" . }}
{{- end }}
{{- end }}

{{/* The settings that the StatefulSets share. */}}
{{- define "nokv.statefulSet" -}}
{{- $own := get (first .).Values (last .) -}}
replicas: {{ int $own.replicas }}
serviceName: {{ include "nokv.name" (first .) }}-peers
{{- /* A pod is ready only with a majority, so pods that start in order would wait for ever. */}}
podManagementPolicy: Parallel
selector:
  matchLabels:
    {{- include "nokv.labels" . | nindent 4 }}
volumeClaimTemplates:
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata:
      name: data
    spec:
      accessModes: [ReadWriteOnce]
      {{- with $own.storageClass }}
      storageClassName: {{ quote . }}
      {{- end }}
      resources:
        requests: {storage: {{ $own.storage }}}
{{- end }}
