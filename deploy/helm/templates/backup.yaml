{{- if .Values.backup.follow }}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "nokv.metadata" (list . "backup") | nindent 2 }}
spec:
  replicas: {{ ternary 0 1 .Values.backup.toolbox }}
  strategy: {type: Recreate}
  selector:
    matchLabels:
      {{- include "nokv.labels" (list . "backup") | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "nokv.labels" (list . "backup") | nindent 8 }}
    spec:
      {{- include "nokv.backupPod" . | nindent 6 }}
          command: [nokv, backup, follow]
          args:
            {{- include "nokv.backupArgs" . | nindent 12 }}
            - --full-every={{ .Values.backup.fullEvery | default "24h" }}
            - --hold={{ .Values.backup.hold | default "1h" }}
{{- else if or .Values.backup.claim .Values.backup.bucket }}
apiVersion: batch/v1
kind: CronJob
metadata:
  {{- include "nokv.metadata" (list . "backup") | nindent 2 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  timeZone: Etc/UTC
  suspend: {{ .Values.backup.toolbox }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      {{- /* A pod that never starts never fails, and Forbid would skip all later backups. */}}
      activeDeadlineSeconds: {{ .Values.backup.deadlineSeconds | default 72000 | int }}
      template:
        metadata:
          labels:
            {{- include "nokv.labels" (list . "backup") | nindent 12 }}
        spec:
          restartPolicy: Never
          {{- include "nokv.backupPod" . | nindent 10 }}
              command: [nokv, backup, create]
              args:
                {{- include "nokv.backupArgs" . | nindent 16 }}
{{- end }}
{{- if .Values.backup.toolbox }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "nokv.metadata" (list . "toolbox") | nindent 2 }}
spec:
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels:
      {{- include "nokv.labels" (list . "toolbox") | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "nokv.labels" (list . "toolbox") | nindent 8 }}
    spec:
      {{- /* As process 1, `sleep` ignores TERM. */}}
      terminationGracePeriodSeconds: 1
      {{- include "nokv.backupPod" . | nindent 6 }}
          command: [sleep, infinity]
{{- end }}
