apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "ember.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "ember.labels" . | nindent 4 }}
spec:
  # Kubernetes does not know which pods form a shard, so any two may be its only copies.
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "ember.selector" . | nindent 6 }}
