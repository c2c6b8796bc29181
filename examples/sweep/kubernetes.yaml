# A sweep of fresh seeds for an hour on 16 pods.
#
# Build the image from the Dockerfile beside this file. Load it into the cluster, or push it to your
# registry and put that name here and in kubernetes-report.yaml. Then:
#
#   kubectl apply -f kubernetes.yaml
#   kubectl get --watch job/embersim-sweep         # until it is Complete or Failed
#   kubectl apply -f kubernetes-report.yaml
#   kubectl logs --follow job/embersim-report
#   kubectl delete -f kubernetes-report.yaml -f kubernetes.yaml   # deletes the results too
apiVersion: batch/v1
kind: Job
metadata:
  name: embersim-sweep
spec:
  completionMode: Indexed
  completions: 16
  parallelism: 16
  backoffLimitPerIndex: 0 # a retry would replace the results of a pod that has found a bug
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: sweep
          image: embersim
          imagePullPolicy: IfNotPresent
          command: [embersim, sweep] # or [go, test, -timeout=0, ./...], or [embersim, test, ./...]
          env:
            - {name: SIM_SEEDS, value: fresh}
            - {name: SIM_FOR, value: 1h}
            - {name: SIM_SAVE, value: /results/sweep}
            - {name: SIM_SHARD, value: auto}
            # A pod learns its index, but not the number of pods. This must equal completions.
            - {name: EMBERSIM_SHARDS, value: "16"}
          volumeMounts:
            - {name: results, mountPath: /results}
          resources:
            requests: {cpu: "4"}
            limits: {cpu: "4"}
      volumes:
        - name: results
          persistentVolumeClaim: {claimName: embersim-results}
---
# The pods write to a volume, because a long log may be truncated. Its storage class must let
# several nodes mount it.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: embersim-results
spec:
  accessModes: [ReadWriteMany]
  resources:
    requests: {storage: 50Gi}
