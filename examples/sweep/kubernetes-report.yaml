# Merges the results of kubernetes.yaml, which says when to apply this file.
apiVersion: batch/v1
kind: Job
metadata:
  name: embersim-report
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: report
          image: embersim
          imagePullPolicy: IfNotPresent
          command: [embersim, report, /results/sweep]
          volumeMounts:
            - {name: results, mountPath: /results, readOnly: true}
      volumes:
        - name: results
          persistentVolumeClaim: {claimName: embersim-results}
