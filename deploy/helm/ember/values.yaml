# For the condition of a parent chart's dependency.
enabled: true

# The image that you have built from deploy/Dockerfile and pushed. There is no public one.
image: ""
imagePullPolicy: IfNotPresent
imagePullSecrets: []

# The cluster has shards × (1 + replicas) + spares pods. Read docs/store/deployment.md before you change
# these in a running cluster.
shards: 3
replicas: 1
spares: 0
# Standalone mode has 1 + replicas pods, and ignores shards. It cannot change after the installation.
standalone: false
# An upgrade to fewer pods fails, because they may hold the only copy of their slots. List them here
# when `embernode drain` has emptied them.
drained: []
# Without a drain: name the last pod to remove only that one, or set allowFewerPods to remove all.
removePod: ""
allowFewerPods: false
# Stops all pods, and keeps their volumes.
stopped: false
# How long a primary that is to be stopped goes on serving while none of its replicas is in sync.
stopWaitSeconds: 900

# What Ember spreads copies and voters over: "node", or "zone" if pods have the label
# topology.kubernetes.io/zone, which Kubernetes 1.35 and later copy from their node.
failureDomain: node
# Whether two pods must not share a node ("required") or should not ("preferred").
antiAffinity: preferred

# A Secret with the keys password and cluster-secret. If this is empty, the chart generates one.
# Set it if you use `helm template`, because each rendering would generate new values.
existingSecret: ""

# A Secret with the key users.acl, which has further ACL users. Leave out the user default.
aclSecret: ""

tls:
  # A Secret with the keys tls.crt, tls.key and ca.crt. It turns TLS on, on port 6380.
  secret: ""
  # Whether clients need a certificate: true, false or "optional".
  authClients: true
  # Whether port 6379 stays open, without TLS.
  plainPort: false
  # Whether the nodes use TLS between each other, in addition to the cluster secret.
  betweenNodes: false

backup:
  # An existing PersistentVolumeClaim. It turns scheduled backups on.
  claim: ""
  schedule: "0 3 * * *"
  suspend: false
  keep: 7
  timeoutSeconds: 21600
  resources:
    requests: {cpu: 100m, memory: 128Mi}

# Further settings of docs/store/settings.md, such as maxmemory-policy: allkeys-lru.
# docs/store/production.md says when to add cluster-require-full-coverage.
# Kubernetes replaces $(POD_NAME), $(POD_IP) and the pod's other variables in a value. Any other $ stays.
# An image refuses a setting that it does not know.
settings:
  # With two replicas, the failure of one then delays writes by 0.1 s instead of over a second.
  replica-lag-timeout: 100

storage:
  size: 8Gi
  className: ""

# Without maxmemory, a node limits its data to about two thirds of the memory limit.
resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 1Gi}

clusterDomain: cluster.local
podAnnotations:
  prometheus.io/scrape: "true"
  prometheus.io/port: "9121"
nodeSelector: {}
tolerations: []
priorityClassName: ""
# Labels for all objects, and for the pods of the nodes and of the backup.
commonLabels: {}
podLabels: {}

# These replace single fields of the defaults, which meet the restricted Pod Security Standard and
# have 65532 as runAsUser, runAsGroup and fsGroup. The value "" removes a field.
podSecurityContext: {}
containerSecurityContext: {}

# Needs the Prometheus Operator.
serviceMonitor:
  enabled: false
  labels: {}
  interval: 30s

# Only the nodes may reach the cluster bus. clients and monitoring list the peers, as in a
# NetworkPolicy's "from", for the client ports and the HTTP port. An empty list admits nobody.
networkPolicy:
  enabled: false
  clients: [{podSelector: {}}]
  monitoring: [{namespaceSelector: {}}]
