# The address from which cluster clients learn the nodes.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "ember.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "ember.labels" . | nindent 4 }}
spec:
  selector: {{- include "ember.selector" . | nindent 4 }}
  ports:
    {{- if or (not (.Values.tls).secret) (.Values.tls).plainPort }}
    - {name: client, port: 6379, targetPort: {{ if .Values.standalone }}6381{{ else }}client{{ end }}}
    {{- end }}
    {{- if (.Values.tls).secret }}
    - {name: tls, port: 6380, targetPort: {{ if .Values.standalone }}6382{{ else }}tls{{ end }}}
    {{- end }}
---
# The names of the pods. They must resolve before the pods are ready, because the nodes need each
# other to become ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "ember.name" . }}-nodes
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "ember.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "ember.selector" . | nindent 4 }}
  ports:
    - {name: client, port: 6379, targetPort: client}
    - {name: http, port: 9121, targetPort: http}
