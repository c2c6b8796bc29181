# A sweep of a million seeds on 16 pods: kubectl apply -f kubernetes.yaml
#
# An indexed job gives each pod its index in JOB_COMPLETION_INDEX but not the number of pods, so
# EMBERSIM_SHARDS must equal completions. Each pod writes JSON lines to a shared volume, because a
# long pod log may be truncated. To merge the results, run this on the volume:
#
#   embersim report *.jsonl
apiVersion: batch/v1
kind: Job
metadata:
  name: embersim-sweep
spec:
  completionMode: Indexed
  completions: 16
  parallelism: 16
  backoffLimitPerIndex: 0 # a retry would fail again; the other pods continue
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: embersim
          image: registry.example/embersim:latest
          command: [sh, -c, exec embersim sweep --seeds 1..1000000 --json > /results/$JOB_COMPLETION_INDEX.jsonl]
          volumeMounts:
            - name: results
              mountPath: /results
          env:
            - name: EMBERSIM_SHARDS
              value: "16"
          resources:
            requests:
              cpu: "4"
            limits:
              cpu: "4"
      volumes:
        - name: results
          persistentVolumeClaim:
            claimName: embersim-results
