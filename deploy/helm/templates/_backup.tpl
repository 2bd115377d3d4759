{{/*
The pod of the CronJob, the follower and the toolbox, without its command. It authenticates as the
administrator, so it gets the CA, but not the nodes' key.
*/}}
{{- define "nokv.backupPod" -}}
{{- $tls := .Values.tls.secret -}}
{{- $admin := .Values.auth.adminSecret -}}
{{ include "nokv.pod" . }}
{{ include "nokv.nodes" (list . "store") }}
volumes:
  {{- /* A restore sorts the changes here. */}}
  - {name: scratch, emptyDir: {}}
  {{- with .Values.backup.claim }}
  - name: backups
    persistentVolumeClaim: {claimName: {{ quote . }}}
  {{- end }}
  {{- with .Values.backup.keySecret }}
  - name: key
    secret: {secretName: {{ quote . }}, defaultMode: 0440}
  {{- end }}
  {{- if $tls }}
  {{- include "nokv.caVolume" . | nindent 2 }}
  {{- end }}
  {{- if $admin }}
  - name: admin
    secret: {secretName: {{ quote $admin }}, defaultMode: 0440}
  {{- end }}
containers:
  - name: backup
    {{- include "nokv.container" (list . "backup") | nindent 4 }}
    workingDir: /staging
    volumeMounts:
      - {name: scratch, mountPath: /staging}
      {{- if .Values.backup.claim }}
      - {name: backups, mountPath: /backups}
      {{- end }}
      {{- if .Values.backup.keySecret }}
      - {name: key, mountPath: /etc/nokv/backup, readOnly: true}
      {{- end }}
      {{- if $tls }}
      - {name: authority, mountPath: /etc/nokv/tls, readOnly: true}
      {{- end }}
      {{- if $admin }}
      - {name: admin, mountPath: /etc/nokv/user, readOnly: true}
      {{- end }}
    {{- $env := include "nokv.env" (list . "backup") }}
    {{- if or $tls $env }}
    env:
      {{- if $tls }}
      - {name: NOKV_TLS_CA, value: /etc/nokv/tls/ca.crt}
      {{- end }}
      {{- if $admin }}
      - name: NOKV_USER
        valueFrom: {secretKeyRef: {name: {{ quote $admin }}, key: username}}
      - {name: NOKV_PASSWORD_FILE, value: /etc/nokv/user/password}
      {{- end }}
      {{- $env | nindent 6 }}
    {{- end }}
{{- end }}

{{/* The flags that `nokv backup create` and `follow` share. */}}
{{- define "nokv.backupArgs" -}}
- --pd-addr={{ include "nokv.pds" . }}
{{- with .Values.backup }}
- --backups={{ .bucket | default (print "/backups/" (.folder | default "nokv")) }}
- --keep={{ int .keep }}
{{- if .keepFor }}
- --keep-for={{ .keepFor }}
{{- else if and (not .follow) (gt (int .keep) 1) (regexMatch `^(@daily|@midnight|\d+ +\d+( +\*){3})$` .schedule) }}
{{- /* Jobs that somebody starts by hand must not push out nightly backups. A job may be an hour late. */}}
- --keep-for={{ sub (mul (sub (int .keep) 1) 24) 1 }}h
{{- end }}
{{- with .rate }}
- --rate={{ . }}
{{- end }}
{{- if .keySecret }}
- --key-file=/etc/nokv/backup/key
{{- end }}
{{- end }}
{{- end }}
