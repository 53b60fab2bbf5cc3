# Merges the results of load.yaml on the volume, for lockcost plot.
# kubectl logs job/lockcost-merge shows the summary, even if the job failed with exit
# status 3 (saturated or inconclusive). The image has no tar, so kubectl cp needs another
# pod that mounts the volume; the directory to copy is load/merged.
apiVersion: batch/v1
kind: Job
metadata:
  name: lockcost-merge
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      securityContext:
        runAsNonRoot: true
        fsGroup: 65532
      containers:
      - name: lockcost
        image: registry.example/lockcost:1 # as in load.yaml
        args:
        - merge
        - /results/load/0
        - /results/load/1
        - /results/load/2
        - --out=/results/load/merged
        resources:
          requests: {cpu: "1", memory: 2Gi}
          limits: {memory: 4Gi}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
        volumeMounts:
        - name: results
          mountPath: /results
      volumes:
      - name: results
        persistentVolumeClaim:
          claimName: lockcost
