{{- $pd := list . "pd" }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "nokv.metadata" $pd | nindent 2 }}
spec:
  {{- include "nokv.statefulSet" $pd | nindent 2 }}
  template:
    metadata:
      {{- include "nokv.daemonMetadata" $pd | nindent 6 }}
    spec:
      {{- include "nokv.daemonPod" $pd | nindent 6 }}
      containers:
        - name: pd
          command: [nokv, pd]
          args:
            - --workdir=/var/lib/nokv/pd
            - --addr=0.0.0.0:2379
            - --advertise-addr=$(POD_NAME).{{ include "nokv.peers" . }}:2379
            {{- /* `nokv init` succeeds only if all members of the list answer that they have no cluster. */}}
            - --join={{ include "nokv.pds" . }}
            - --metrics-addr=0.0.0.0:9100
            {{- with .Values.expectClusterId }}
            - --expect-cluster-id={{ . }}
            {{- end }}
            {{- range .Values.pd.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            {{- include "nokv.tlsEnv" . | nindent 12 }}
            {{- include "nokv.env" $pd | nindent 12 }}
          ports:
            - {name: grpc, containerPort: 2379}
            - {name: http, containerPort: 9100}
          volumeMounts:
            - {name: data, mountPath: /var/lib/nokv}
            {{- include "nokv.tlsMount" . | nindent 12 }}
          {{- include "nokv.container" $pd | nindent 10 }}
          {{- include "nokv.probes" $pd | nindent 10 }}
      {{- with include "nokv.tlsVolume" . }}
      volumes:
        {{- . | nindent 8 }}
      {{- end }}
