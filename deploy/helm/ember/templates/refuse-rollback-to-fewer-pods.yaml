{{- /* Under `helm template` the lookup is empty, and kubectl would create the hook as an ordinary pod. */}}
{{- if lookup "apps/v1" "StatefulSet" .Release.Namespace "" }}
# A rollback applies an old manifest without rendering it again, so the StatefulSet's check does not
# run. This hook has the name of the first pod that this revision lacks. If that pod exists, Helm
# cannot create the hook, and stops with an error that names this file.
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "ember.name" . }}-{{ include "ember.runningPods" . }}
  namespace: {{ .Release.Namespace | quote }}
  annotations:
    helm.sh/hook: pre-rollback
    # The default policy would first delete the pod that has this name.
    helm.sh/hook-delete-policy: hook-succeeded
spec:
  {{- include "ember.pod" . | nindent 2 }}
  restartPolicy: Never
  containers:
    - name: ember
      {{- include "ember.image" . | nindent 6 }}
      args: [--version]
      resources:
        requests: {cpu: 10m, memory: 64Mi}
        limits: {memory: 64Mi}
{{- end }}
