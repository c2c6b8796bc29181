{{- $pods := include "ember.pods" . | int }}
{{- $running := dig "spec" "replicas" 0 (lookup "apps/v1" "StatefulSet" .Release.Namespace (include "ember.name" .)) | int }}
{{- if and (lt $pods $running) (not .Values.allowFewerPods) }}
{{- fail (printf "this would remove %d pods: move their slots away first, and then set allowFewerPods" (sub $running $pods)) }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "ember.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "ember.labels" . | nindent 4 }}
spec:
  replicas: {{ $pods }}
  serviceName: {{ include "ember.name" . }}-nodes
  # No node is ready until the others run. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  # Gives clients time to learn a pod's new address before the next one stops.
  minReadySeconds: 5
  selector:
    matchLabels: {{- include "ember.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "ember.labels" . | nindent 8 }}
      annotations: {{- toYaml .Values.podAnnotations | nindent 8 }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # A primary hands over and syncs its logs before it exits.
      terminationGracePeriodSeconds: 60
      imagePullSecrets: {{- toYaml .Values.imagePullSecrets | nindent 8 }}
      nodeSelector: {{- toYaml .Values.nodeSelector | nindent 8 }}
      tolerations: {{- toYaml .Values.tolerations | nindent 8 }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "ember.selector" . | nindent 18 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "ember.selector" . | nindent 20 }}
          {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ eq .Values.failureDomain "zone" | ternary "DoNotSchedule" "ScheduleAnyway" }}
          labelSelector:
            matchLabels: {{- include "ember.selector" . | nindent 14 }}
      containers:
        - name: ember
          image: {{ required "set image to the image that you have built from deploy/Dockerfile" .Values.image | quote }}
          imagePullPolicy: {{ .Values.imagePullPolicy }}
          args:
            - --dir=/data
            - --http-address=:9121
            - --cluster-announce-ip=$(POD_IP)
            - --cluster-announce-hostname=$(POD_NAME).{{ include "ember.domain" . }}
            - --cluster-secret-file=/etc/ember/cluster-secret
            - --cluster-init
            - --seed-peers={{ include "ember.seedPeers" . }}
            - --cluster-shards={{ include "ember.shards" . }}
            - --cluster-replicas={{ .Values.replicas }}
            {{- range $name, $value := .Values.settings }}
            - {{ printf "--%s=%s" $name (include "ember.value" $value) | quote }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: EMBER_AVAILABILITY_ZONE
              valueFrom:
                fieldRef:
                  fieldPath: {{ eq .Values.failureDomain "zone" | ternary "metadata.labels['topology.kubernetes.io/zone']" "spec.nodeName" }}
            - name: EMBER_REQUIREPASS
              valueFrom: {secretKeyRef: {name: {{ include "ember.secret" . | quote }}, key: password}}
            # For `kubectl exec POD -- embernode status`.
            - name: REDISCLI_AUTH
              valueFrom: {secretKeyRef: {name: {{ include "ember.secret" . | quote }}, key: password}}
          ports:
            - {name: client, containerPort: 6379}
            - {name: bus, containerPort: 16379}
            - {name: bus-udp, containerPort: 16379, protocol: UDP}
            - {name: http, containerPort: 9121}
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
            timeoutSeconds: 6
          # A long command also blocks the event loop, so a restart needs two minutes of silence.
          livenessProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 10
            timeoutSeconds: 6
            failureThreshold: 12
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: secret, mountPath: /etc/ember, readOnly: true}
      volumes:
        - name: secret
          secret:
            secretName: {{ include "ember.secret" . | quote }}
            defaultMode: 288 # 0440
            items:
              - {key: cluster-secret, path: cluster-secret}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size | quote }}
