{{- if .Values.auth.adminSecret }}
{{- $secrets := dict "admin" .Values.auth.adminSecret "monitoring" .Values.auth.monitoringSecret }}
# Adds the users and enables authentication, with a node's certificate. Each step can be repeated.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "nokv.metadata" (list . "users") | nindent 2 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 20
  activeDeadlineSeconds: {{ .Values.auth.deadlineSeconds | default 3600 | int }}
  template:
    metadata:
      labels:
        {{- include "nokv.labels" (list . "users") | nindent 8 }}
    spec:
      {{- include "nokv.pod" . | nindent 6 }}
      {{- include "nokv.nodes" (list . "pd") | nindent 6 }}
      restartPolicy: OnFailure
      initContainers:
        {{- range $role, $secret := $secrets }}
        {{- if $secret }}
        - name: {{ $role }}
          command: [nokv, user, add]
          args:
            - $(NAME)
            {{- if eq $role "admin" }}
            - --admin
            {{- end }}
            - --update
            - --new-password-file=/etc/nokv/user/password
            - --pd-addr={{ include "nokv.pds" $ }}
            - --timeout=1m
          env:
            - name: NAME
              valueFrom: {secretKeyRef: {name: {{ quote $secret }}, key: username}}
            {{- include "nokv.tlsEnv" $ | nindent 12 }}
            {{- include "nokv.env" (list $ "auth") | nindent 12 }}
          volumeMounts:
            - {name: {{ $role }}, mountPath: /etc/nokv/user, readOnly: true}
            {{- include "nokv.tlsMount" $ | nindent 12 }}
          {{- include "nokv.container" (list $ "pd") | nindent 10 }}
        {{- end }}
        {{- end }}
      containers:
        - name: enable
          command: [nokv, auth, enable]
          args:
            - --pd-addr={{ include "nokv.pds" . }}
          env:
            {{- include "nokv.tlsEnv" . | nindent 12 }}
            {{- include "nokv.env" (list . "auth") | nindent 12 }}
          volumeMounts:
            {{- include "nokv.tlsMount" . | nindent 12 }}
          {{- include "nokv.container" (list . "pd") | nindent 10 }}
      volumes:
        {{- range $role, $secret := $secrets }}
        {{- if $secret }}
        - name: {{ $role }}
          secret: {secretName: {{ quote $secret }}, defaultMode: 0440}
        {{- end }}
        {{- end }}
        {{- include "nokv.tlsVolume" . | nindent 8 }}
{{- end }}
