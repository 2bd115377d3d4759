{{- range list "pd" "store" "gateway" }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "nokv.metadata" (list $ .) | nindent 2 }}
spec:
  maxUnavailable: 1
  {{- /* A store or a member of PD may vote while it is not ready. Such a gateway serves nobody. */}}
  {{- if eq . "gateway" }}
  unhealthyPodEvictionPolicy: AlwaysAllow
  {{- end }}
  selector:
    matchLabels:
      {{- include "nokv.labels" (list $ .) | nindent 6 }}
{{- end }}
