{{/* The prefix of all names: the release's name, with "-nokv" unless it has that word. */}}
{{- define "nokv.name" -}}
{{ .Release.Name }}{{ if not (contains "nokv" .Release.Name) }}-nokv{{ end }}
{{- end }}

{{/* The domain of the release's services. */}}
{{- define "nokv.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The domain of the pods of PD and the stores. */}}
{{- define "nokv.peers" -}}
{{ include "nokv.name" . }}-peers.{{ include "nokv.domain" . }}
{{- end }}

{{/* The addresses of all members of PD, with commas. */}}
{{- define "nokv.pds" -}}
{{- range $i := until (int .Values.pd.replicas) -}}
{{ if $i }},{{ end }}{{ include "nokv.name" $ }}-pd-{{ $i }}.{{ include "nokv.peers" $ }}:2379
{{- end -}}
{{- end }}

{{/*
Takes a list of the chart's context and a component. Selectors and the templates of claims can't
change, so these labels have no version.
*/}}
{{- define "nokv.labels" -}}
app.kubernetes.io/name: nokv
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* The name and the labels of a component's object. Takes the same list. */}}
{{- define "nokv.metadata" -}}
name: {{ include "nokv.name" (first .) }}-{{ last . }}
namespace: {{ (first .).Release.Namespace | quote }}
labels:
  {{- include "nokv.labels" . | nindent 2 }}
{{- end }}

{{/* The limit of a store's memory, in MiB. */}}
{{- define "nokv.storeMebibytes" -}}
{{- $limit := .Values.store.resources.limits.memory -}}
{{ mul (regexFind "^[0-9]+" $limit | atoi) (ternary 1024 1 (hasSuffix "Gi" $limit)) }}
{{- end }}
