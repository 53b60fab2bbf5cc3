# Three drivers on three nodes generate one load and write their results to a shared
# volume. START_AT must leave time for the pods to start, plus 30 s of setup. A driver
# that misses it fails the job. In this directory, with GNU date:
#
#   make -C ../.. driver-image DRIVER_IMAGE=registry.example/lockcost:1
#   docker push registry.example/lockcost:1
#   kubectl create secret generic lockcost --from-literal=redis=redis://:password@redis.example:6379
#   sed "s/START_AT/$(date -u -d '+3 minutes' +%FT%TZ)/" load.yaml | kubectl apply -f -
#   kubectl wait --for=condition=complete --timeout=1h job/lockcost-load
#   kubectl apply -f merge.yaml
#
# Replace registry.example here and in merge.yaml. Use a new tag for each build, because
# nodes cache images.
#
# To change the number of drivers, edit completions, parallelism, --shard and the
# directories in merge.yaml. To run again, delete both jobs and change --out.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: lockcost
spec:
  accessModes: [ReadWriteMany]
  resources:
    requests:
      storage: 1Gi
---
apiVersion: batch/v1
kind: Job
metadata:
  name: lockcost-load
spec:
  completionMode: Indexed
  completions: 3
  parallelism: 3
  backoffLimit: 0 # a restarted driver would miss the start
  template:
    metadata:
      labels:
        app: lockcost-load
    spec:
      restartPolicy: Never
      affinity: # one driver per node, so that they do not compete for CPU
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: kubernetes.io/hostname
            labelSelector:
              matchLabels:
                app: lockcost-load
      securityContext:
        runAsNonRoot: true
        fsGroup: 65532
      containers:
      - name: lockcost
        image: registry.example/lockcost:1
        args:
        - run
        - --paths=setnx,setnx-wait
        - --rate=30000
        - --shard=job/3
        - --start-at=START_AT
        - --out=/results/load/$(JOB_COMPLETION_INDEX)
        env:
        - name: LOCKCOST_REDIS
          valueFrom:
            secretKeyRef:
              name: lockcost
              key: redis
        resources: # Guaranteed QoS with whole CPUs, which the static CPU manager makes exclusive
          requests: {cpu: "2", memory: 2Gi}
          limits: {cpu: "2", memory: 2Gi}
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
