# Runs the store in Kubernetes 1.30 or later. docs/library/member-kubernetes.md explains the choices.
apiVersion: v1
kind: Service
metadata:
  name: store
spec:
  selector: {app: store}
  ports:
    - {name: http, port: 80, targetPort: http}
---
# Gives each pod a name, by which the others find it before it is ready.
apiVersion: v1
kind: Service
metadata:
  name: store-members
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: store}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: store
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: store}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: store
spec:
  replicas: 6
  serviceName: store-members
  # A member starts only together with a majority of the voters.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels: {app: store}
  template:
    metadata:
      labels: {app: store}
    spec:
      terminationGracePeriodSeconds: 30
      securityContext: {runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          # A zone that is down would count as empty, and no pod could restart in the others.
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {app: store}
      containers:
        - name: store
          image: registry.example.com/store:1 # your image, whose entry point is the program
          args:
            - -restarts
            - -http=$(POD_IP):8080 # with IPv6, put both addresses into brackets
            - -member=$(POD_IP):7946
            - -admin=127.0.0.1:8081
            - -seeds=store-0.store-members:7946,store-1.store-members:7946,store-2.store-members:7946
            - -dir=/data
            - -zone=$(ZONE)
          env:
            - name: POD_IP
              valueFrom:
                fieldRef: {fieldPath: status.podIP}
            # Kubernetes copies this label from the node from version 1.35 on.
            - name: ZONE
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}
            - name: STORE_SECRET
              valueFrom:
                secretKeyRef: {name: store, key: secret}
          ports:
            - {name: http, containerPort: 8080}
            - {name: member-tcp, containerPort: 7946}
            - {name: member-udp, containerPort: 7946, protocol: UDP}
          readinessProbe:
            httpGet: {path: /-/ready, port: http}
            periodSeconds: 2
          lifecycle:
            # The Service stops sending requests here before SIGTERM.
            preStop:
              sleep: {seconds: 5}
          volumeMounts:
            - {name: data, mountPath: /data}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 1Gi}
