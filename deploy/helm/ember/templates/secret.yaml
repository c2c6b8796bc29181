{{- if not .Values.existingSecret }}
{{- $current := (lookup "v1" "Secret" .Release.Namespace (include "ember.name" .)).data | default dict }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "ember.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "ember.labels" . | nindent 4 }}
  annotations:
    # The volumes outlive the release, and clients should keep their password.
    helm.sh/resource-policy: keep
data:
  password: {{ get $current "password" | default (randAlphaNum 43 | b64enc) | quote }}
  cluster-secret: {{ get $current "cluster-secret" | default (randAlphaNum 64 | b64enc) | quote }}
{{- end }}
