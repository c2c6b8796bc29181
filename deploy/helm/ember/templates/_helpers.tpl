{{/* A StatefulSet's name must leave room for the suffix of its revision label. */}}
{{- define "ember.name" -}}
{{ ternary .Release.Name (printf "%s-ember" .Release.Name) (contains "ember" .Release.Name) | trunc 52 | trimSuffix "-" }}
{{- end }}

{{- define "ember.selector" -}}
app.kubernetes.io/name: ember
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "ember.labels" -}}
{{ include "ember.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{- define "ember.secret" -}}
{{ .Values.existingSecret | default (include "ember.name" .) }}
{{- end }}

{{- define "ember.pods" -}}
{{ add (mul .Values.shards (add1 .Values.replicas)) .Values.spares }}
{{- end }}

{{/* Without spares, the nodes make as many shards as there are pods for. */}}
{{- define "ember.shards" -}}
{{ if .Values.spares }}{{ .Values.shards }}{{ else }}auto{{ end }}
{{- end }}

{{/* The domain in which each pod has its own name. */}}
{{- define "ember.domain" -}}
{{ include "ember.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "ember.seedPeers" -}}
{{- range $i := until (include "ember.pods" . | int) }}
{{- if $i }},{{ end }}{{ include "ember.name" $ }}-{{ $i }}.{{ include "ember.domain" $ }}:6379
{{- end }}
{{- end }}

{{/* YAML reads yes and no as booleans, and Helm prints large numbers with an exponent. */}}
{{- define "ember.value" -}}
{{- if kindIs "bool" . }}{{ ternary "yes" "no" . }}{{ else if kindIs "float64" . }}{{ int64 . }}{{ else }}{{ . }}{{ end }}
{{- end }}
