{{- $gateway := list . "gateway" }}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "nokv.metadata" $gateway | nindent 2 }}
spec:
  replicas: {{ int .Values.gateway.replicas }}
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels:
      {{- include "nokv.labels" $gateway | nindent 6 }}
  template:
    metadata:
      {{- include "nokv.daemonMetadata" $gateway | nindent 6 }}
    spec:
      {{- include "nokv.daemonPod" $gateway | nindent 6 }}
      containers:
        - name: gateway
          command: [nokv-redis]
          args:
            - --addr=0.0.0.0:6380
            - --advertise-addr=$(POD_IP):6380
            - --pd-addr={{ include "nokv.pds" . }}
            - --metrics-addr=0.0.0.0:9100
            {{- /* With users, the gateway lets nobody in until authentication is enabled. */}}
            {{- if .Values.gateway.passwordSecret }}
            - --requirepass-file=/etc/nokv/password/password
            {{- else if not .Values.auth.adminSecret }}
            - --insecure
            {{- end }}
            {{- if .Values.gateway.tlsSecret }}
            - --redis-tls-cert=/etc/nokv/redis-tls/tls.crt
            - --redis-tls-key=/etc/nokv/redis-tls/tls.key
            {{- end }}
            {{- if .Values.gateway.sentinel }}
            - --sentinel-addr=0.0.0.0:26379
            - --replica-port=6390
            {{- end }}
            {{- if .Values.gateway.sentinelPasswordSecret }}
            - --sentinel-pass-file=/etc/nokv/sentinel/password
            {{- end }}
            {{- with .Values.expectClusterId }}
            - --expect-cluster-id={{ . }}
            {{- end }}
            {{- range .Values.gateway.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            {{- include "nokv.tlsEnv" . | nindent 12 }}
            {{- include "nokv.env" $gateway | nindent 12 }}
          ports:
            - {name: redis, containerPort: 6380}
            - {name: http, containerPort: 9100}
            {{- if .Values.gateway.sentinel }}
            - {name: sentinel, containerPort: 26379}
            - {name: replica, containerPort: 6390}
            {{- end }}
          volumeMounts:
            {{- /* SAVE writes its file there. */}}
            - {name: scratch, mountPath: /var/lib/nokv}
            {{- if .Values.gateway.passwordSecret }}
            - {name: password, mountPath: /etc/nokv/password, readOnly: true}
            {{- end }}
            {{- if .Values.gateway.tlsSecret }}
            - {name: redis-tls, mountPath: /etc/nokv/redis-tls, readOnly: true}
            {{- end }}
            {{- if .Values.gateway.sentinelPasswordSecret }}
            - {name: sentinel, mountPath: /etc/nokv/sentinel, readOnly: true}
            {{- end }}
            {{- include "nokv.tlsMount" . | nindent 12 }}
          {{- include "nokv.container" $gateway | nindent 10 }}
          {{- include "nokv.probes" $gateway | nindent 10 }}
      volumes:
        - {name: scratch, emptyDir: {}}
        {{- with .Values.gateway.passwordSecret }}
        - name: password
          secret: {secretName: {{ quote . }}, defaultMode: 0440}
        {{- end }}
        {{- with .Values.gateway.tlsSecret }}
        - name: redis-tls
          secret: {secretName: {{ quote . }}, defaultMode: 0440}
        {{- end }}
        {{- with .Values.gateway.sentinelPasswordSecret }}
        - name: sentinel
          secret: {secretName: {{ quote . }}, defaultMode: 0440}
        {{- end }}
        {{- include "nokv.tlsVolume" . | nindent 8 }}
