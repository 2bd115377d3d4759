{{- $store := list . "store" }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "nokv.metadata" $store | nindent 2 }}
spec:
  {{- include "nokv.statefulSet" $store | nindent 2 }}
  template:
    metadata:
      {{- include "nokv.daemonMetadata" $store | nindent 6 }}
    spec:
      {{- include "nokv.daemonPod" $store | nindent 6 }}
      containers:
        - name: store
          command: [nokv, serve]
          args:
            {{- /* The top folder of a volume may have lost+found, and a store needs an empty one. */}}
            - --workdir=/var/lib/nokv/store
            - --addr=0.0.0.0:20160
            - --advertise-addr=$(POD_NAME).{{ include "nokv.peers" . }}:20160
            - --pd-addr={{ include "nokv.pds" . }}
            - --metrics-addr=0.0.0.0:9100
            - --memory={{ div (include "nokv.storeMebibytes" .) 2 }}MiB
            - --host-name=$(NODE_NAME)
            {{- /* The zone may be empty, so it is an argument of its own. */}}
            - --zone
            - $(ZONE)
            {{- with .Values.expectClusterId }}
            - --expect-cluster-id={{ . }}
            {{- end }}
            {{- range .Values.store.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NODE_NAME
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
            {{- /* From 1.35 on, Kubernetes copies this label from the node to the pod. */}}
            - name: ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            {{- include "nokv.tlsEnv" . | nindent 12 }}
            {{- include "nokv.env" $store | nindent 12 }}
          ports:
            - {name: grpc, containerPort: 20160}
            - {name: http, containerPort: 9100}
          volumeMounts:
            - {name: data, mountPath: /var/lib/nokv}
            {{- include "nokv.tlsMount" . | nindent 12 }}
          {{- include "nokv.container" $store | nindent 10 }}
          {{- include "nokv.probes" $store | nindent 10 }}
      {{- with include "nokv.tlsVolume" . }}
      volumes:
        {{- . | nindent 8 }}
      {{- end }}
