# Gives each member of PD and each store its name. They must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  {{- include "nokv.metadata" (list . "peers") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: nokv
    app.kubernetes.io/instance: {{ quote .Release.Name }}
    nokv/peer: "true"
  ports:
    - {name: grpc, port: 20160, targetPort: grpc}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "nokv.metadata" (list . "pd") | nindent 2 }}
spec:
  selector:
    {{- include "nokv.labels" (list . "pd") | nindent 4 }}
  ports:
    - {name: grpc, port: 2379, targetPort: grpc}
    - {name: page, port: 9100, targetPort: http}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "nokv.metadata" (list . "store") | nindent 2 }}
spec:
  selector:
    {{- include "nokv.labels" (list . "store") | nindent 4 }}
  ports:
    - {name: grpc, port: 20160, targetPort: grpc}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "nokv.metadata" (list . "gateway") | nindent 2 }}
  annotations: {{ toJson .Values.gateway.serviceAnnotations }}
spec:
  type: {{ .Values.gateway.serviceType }}
  selector:
    {{- include "nokv.labels" (list . "gateway") | nindent 4 }}
  ports:
    - {name: redis, port: 6380, targetPort: redis}
{{- if .Values.gateway.sentinel }}
---
# Sentinels name the addresses of pods, so this service is only for clients inside Kubernetes.
apiVersion: v1
kind: Service
metadata:
  {{- include "nokv.metadata" (list . "sentinel") | nindent 2 }}
spec:
  selector:
    {{- include "nokv.labels" (list . "gateway") | nindent 4 }}
  ports:
    - {name: sentinel, port: 26379, targetPort: sentinel}
{{- end }}
