{{- define "nokv.monitoringMetadata" -}}
{{ include "nokv.metadata" (list . "monitoring") }}
  {{- with .Values.monitoring.labels }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end }}
{{- if .Values.monitoring.podMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "nokv.monitoringMetadata" . | nindent 2 }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: nokv
      app.kubernetes.io/instance: {{ quote .Release.Name }}
  podMetricsEndpoints:
    - port: http
      interval: 5s
      scrapeTimeout: 4s
      {{- with .Values.tls.secret }}
      scheme: https
      tlsConfig:
        ca:
          {{ $.Values.tls.caConfigMap | empty | ternary "secret" "configMap" }}:
            name: {{ include "nokv.separateCa" $ | default . | quote }}
            key: {{ $.Values.tls.caKey | default "ca.crt" | quote }}
        {{- /* Prometheus calls IP addresses. All pods have the same certificate, with this name. */}}
        serverName: {{ include "nokv.name" $ }}-pd-0.{{ include "nokv.peers" $ }}
      {{- end }}
      {{- with .Values.auth.monitoringSecret }}
      basicAuth:
        username: {name: {{ quote . }}, key: username}
        password: {name: {{ quote . }}, key: password}
      {{- end }}
      {{- /* The alerts expect these jobs, and that the targets of a job differ only in `instance`. */}}
      relabelings:
        - action: replace
          sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_component]
          targetLabel: job
          replacement: nokv-$1
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
        - {action: replace, targetLabel: release, replacement: {{ quote .Release.Name }}}
        - {action: labeldrop, regex: pod}
      {{- if and (or .Values.backup.claim .Values.backup.bucket) (not .Values.backup.toolbox) }}
      {{- /* NokvBackupMissing needs this label. */}}
      metricRelabelings:
        - action: replace
          sourceLabels: [__name__]
          regex: nokv_pd_last_backup_timestamp_seconds
          targetLabel: backups
          replacement: scheduled
      {{- end }}
{{- end }}
{{- with .Values.monitoring.alerts }}
{{- $groups := (fromYaml .).groups }}
{{- if not $groups }}
{{- fail "monitoring.alerts has no groups of rules: use --set-file monitoring.alerts=deploy/prometheus/alerts.yml" }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "nokv.monitoringMetadata" $ | nindent 2 }}
spec:
  groups:
    {{- toYaml $groups | nindent 4 }}
{{- end }}
