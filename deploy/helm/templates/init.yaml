{{- define "nokv.initPod" -}}
metadata:
  labels:
    {{- include "nokv.labels" (list . "init") | nindent 4 }}
spec:
  {{- include "nokv.pod" . | nindent 2 }}
  {{- include "nokv.nodes" (list . "pd") | nindent 2 }}
  restartPolicy: OnFailure
  containers:
    - name: init
      command: [nokv, init]
      args:
        - --if-not-exists
        - --pd-addr={{ include "nokv.pds" . }}
        - --timeout=1h
      env:
        {{- include "nokv.tlsEnv" . | nindent 8 }}
        {{- include "nokv.env" (list . "pd") | nindent 8 }}
      volumeMounts:
        {{- include "nokv.tlsMount" . | nindent 8 }}
      {{- include "nokv.container" (list . "pd") | nindent 6 }}
  {{- with include "nokv.tlsVolume" . }}
  volumes:
    {{- . | nindent 4 }}
  {{- end }}
{{- end }}

{{- $name := include "nokv.name" . }}
{{- $isNew := .Release.IsInstall }}
{{- if .Release.IsInstall }}
{{- /* An earlier release has left a store's volume, but that of the first PD is gone. */}}
{{- if not (lookup "v1" "PersistentVolumeClaim" .Release.Namespace (print "data-" $name "-pd-0")) }}
{{- range until (int .Values.store.replicas) }}
{{- if lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (print "data-" $name "-store-" .) }}
{{- $isNew = false }}
{{- end }}
{{- end }}
{{- end }}
{{- else }}
{{- /* This upgrade may repair an install that never got as far as the cluster. */}}
{{- range (lookup "batch/v1" "Job" .Release.Namespace "").items }}
{{- if and (regexMatch (print "^" $name "-init-[0-9a-f]{6}$") .metadata.name) (not (dig "status" "succeeded" 0 .)) }}
{{- $isNew = true }}
{{- end }}
{{- end }}
{{- end }}

{{- if and $isNew (not .Values.expectClusterId) }}
{{- $pod := include "nokv.initPod" . }}
# Creates the cluster. A job can neither change nor run again, so each version gets another name.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-init-{{ print .Release.Revision $pod | sha256sum | trunc 6 }}
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "nokv.labels" (list . "init") | nindent 4 }}
spec:
  backoffLimit: 20
  activeDeadlineSeconds: 86400
  template:
    {{- $pod | nindent 4 }}
{{- end }}
