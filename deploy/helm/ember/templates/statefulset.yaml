{{- if eq (toString .Values.enabled) "false" }}
{{- fail "enabled=false works only as the condition of a dependency: to stop the pods, set stopped=true" }}
{{- end }}
{{- $current := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "ember.name" .) }}
{{- if $current }}
{{- /* An update replaces the first pod last, so that pod has the right mode even if an update with the wrong one is stuck. */}}
{{- $first := lookup "v1" "Pod" .Release.Namespace (printf "%s-0" (include "ember.name" .)) | default $current.spec.template }}
{{- $standalone := false }}
{{- range $first.spec.containers }}
{{- if eq .name "ember" }}{{ $standalone = has "--standalone" .args }}{{ end }}
{{- end }}
{{- if ne $standalone (.Values.standalone | default false) }}
{{- fail (printf "the release has standalone=%t, which cannot change: upgrade with --reset-then-reuse-values, or repeat all its values" $standalone) }}
{{- end }}
{{- end }}
{{- $running := dig "spec" "replicas" 0 $current | int }}
{{- $excess := sub $running (include "ember.neededPods" .) }}
{{- $last := printf "%s-%d" (include "ember.name" .) (sub $running 1) }}
{{- $drained := .Values.drained | default list }}
{{- $removed := list }}
{{- $undrained := false }}
{{- $needed := include "ember.neededPods" . | int }}
{{- range $i := until (max $running $needed | int) }}
{{- $pod := printf "%s-%d" (include "ember.name" $) $i }}
{{- if ge $i $needed }}
{{- $removed = append $removed $pod }}
{{- $undrained = or $undrained (not (has $pod $drained)) }}
{{- else if has $pod $drained }}
{{- /* Otherwise the old value would let the pod be removed again, without a drain. */}}
{{- fail (printf "%s is listed in drained, but the counts need it: lower them, or use --set-json 'drained=[]'" $pod) }}
{{- end }}
{{- end }}
{{- if and $undrained (ne (.Values.removePod | default "") $last) (not .Values.allowFewerPods) }}
{{- fail (printf "this would remove %d pods: run embernode drain %s, and then set drained={%s}; see Fewer pods in docs/store/deployment.md, or set removePod=%s if you have emptied it by hand" $excess (join " " $removed) (join "," $removed) $last) }}
{{- end }}
{{- if and .Values.standalone (or .Values.spares (eq (int .Values.replicas) 1)) }}
{{- fail "standalone needs no spares, and replicas=2 or more to fail over (or 0 for one node)" }}
{{- end }}
{{- /* With --reuse-values, the values that the previous chart lacked have no defaults. */}}
{{- $stopWait := .Values.stopWaitSeconds | default 900 | int }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "ember.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "ember.labels" . | nindent 4 }}
spec:
  replicas: {{ include "ember.runningPods" . }}
  serviceName: {{ include "ember.name" . }}-nodes
  # No node is ready until the others run. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  # Gives clients time to learn a pod's new address before the next one stops.
  minReadySeconds: 5
  selector:
    matchLabels: {{- include "ember.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (dict) (.Values.podLabels | default dict) (include "ember.labels" . | fromYaml) | toYaml | nindent 8 }}
      annotations: {{- toYaml .Values.podAnnotations | nindent 8 }}
    spec:
      {{- include "ember.pod" . | nindent 6 }}
      # After the preStop hook, a primary hands over and syncs its logs before it exits.
      terminationGracePeriodSeconds: {{ add $stopWait 60 }}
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
          # A zone that is down would count as empty, and no pod could restart in the others.
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {{- include "ember.selector" . | nindent 14 }}
      containers:
        - name: ember
          {{- include "ember.image" . | nindent 10 }}
          args:
            - --dir=/data
            - --http-address=:9121
            - --cluster-announce-ip=$(POD_IP)
            - --cluster-announce-hostname=$(POD_NAME).{{ include "ember.domain" . }}
            - --cluster-secret-file=/etc/ember/cluster-secret
            - --cluster-init
            - --seed-peers=$(SEED_PEERS)
            {{- if .Values.standalone }}
            - --standalone
            {{- if or (not (.Values.tls).secret) (.Values.tls).plainPort }}
            - --primary-port=6381
            {{- end }}
            {{- if (.Values.tls).secret }}
            - --tls-primary-port=6382
            {{- end }}
            {{- else }}
            - --cluster-shards={{ include "ember.shards" . }}
            {{- end }}
            - --cluster-replicas={{ .Values.replicas }}
            {{- if .Values.aclSecret }}
            - --aclfile=/etc/ember/users.acl
            {{- else if not .Values.standalone }}
            - --cluster-init-shares-users=yes
            {{- end }}
            {{- if (.Values.tls).secret }}
            - --tls-port=6380
            - --tls-cert-file=/etc/ember/tls.crt
            - --tls-key-file=/etc/ember/tls.key
            - --tls-ca-cert-file=/etc/ember/ca.crt
            - --tls-auth-clients={{ include "ember.value" .Values.tls.authClients }}
            - --tls-auto-reload-interval=60
            {{- if .Values.tls.betweenNodes }}
            - --tls-cluster=yes
            {{- end }}
            # A certificate cannot name the pods' addresses, which change.
            - --cluster-preferred-endpoint-type=hostname
            {{- if not (.Values.tls).plainPort }}
            - --port=0
            - --cluster-port=16379
            {{- end }}
            {{- end }}
            {{- /* Kubernetes reads $$ in an argument as one $. */}}
            {{- range $name, $value := .Values.settings }}
            - {{ printf "--%s=%s" $name (include "ember.value" $value) | replace "$$" "$$$$" | quote }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: SEED_PEERS
              valueFrom: {configMapKeyRef: {name: {{ include "ember.name" . | quote }}, key: seed-peers}}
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
            {{- if (.Values.tls).secret }}
            - {name: tls, containerPort: 6380}
            {{- end }}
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
          # An update stops a pod even while one with a lower number, such as its replica, is down.
          lifecycle:
            preStop:
              httpGet: {path: "/prestop?wait={{ $stopWait }}s", port: http}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: secret, mountPath: /etc/ember, readOnly: true}
      volumes:
        - name: secret
          projected:
            defaultMode: 288 # 0440
            sources:
              - secret:
                  name: {{ include "ember.secret" . | quote }}
                  items: [{key: cluster-secret, path: cluster-secret}]
              {{- with .Values.aclSecret }}
              - secret:
                  name: {{ . | quote }}
                  items: [{key: users.acl, path: users.acl}]
              {{- end }}
              {{- if (.Values.tls).secret }}
              - {{- include "ember.tlsSource" . | nindent 16 }}
              {{- end }}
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
