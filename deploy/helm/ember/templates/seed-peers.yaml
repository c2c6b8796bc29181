# The list is not part of the pods' template, so that adding pods does not restart the others.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "ember.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "ember.labels" . | nindent 4 }}
data:
  seed-peers: {{ include "ember.seedPeers" . | quote }}
