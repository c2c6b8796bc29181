# The image that you have built from deploy/Dockerfile and pushed. There is no public one.
image: ""
imagePullPolicy: IfNotPresent
imagePullSecrets: []

# The cluster has shards × (1 + replicas) + spares pods. Read docs/deployment.md before you change
# these in a running cluster.
shards: 3
replicas: 1
spares: 0
# An upgrade that removes pods fails unless this is set, because they may hold the only copy of
# their slots.
allowFewerPods: false

# What Ember spreads copies and voters over: "node", or "zone" if pods have the label
# topology.kubernetes.io/zone, which Kubernetes 1.35 and later copy from their node.
failureDomain: node
# Whether two pods must not share a node ("required") or should not ("preferred").
antiAffinity: preferred

# A Secret with the keys password and cluster-secret. If this is empty, the chart generates one.
# Set it if you use `helm template`, because each rendering would generate new values.
existingSecret: ""

# Further settings of docs/settings.md, such as maxmemory-policy: allkeys-lru.
settings: {}

storage:
  size: 8Gi
  className: ""

# Without maxmemory, a node limits its data to three quarters of the memory limit.
resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 1Gi}

clusterDomain: cluster.local
podAnnotations:
  prometheus.io/scrape: "true"
  prometheus.io/port: "9121"
nodeSelector: {}
tolerations: []
