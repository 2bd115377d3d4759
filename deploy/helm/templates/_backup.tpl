{{/*
The pod of the CronJob and of the toolbox, without its command. It authenticates as the administrator, so
it gets the CA, but not the nodes' key.
*/}}
{{- define "nokv.backupPod" -}}
{{- $tls := .Values.tls.secret -}}
{{- $admin := .Values.auth.adminSecret -}}
{{ include "nokv.pod" . }}
{{ include "nokv.nodes" (list . "store") }}
volumes:
  - name: backups
    persistentVolumeClaim: {claimName: {{ quote .Values.backup.claim }}}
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
    volumeMounts:
      - {name: backups, mountPath: /backups}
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
