# The results of all runs. Every driver writes to it, so its storage class must offer ReadWriteMany.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: lockcost
spec:
  accessModes: [ReadWriteMany]
  resources:
    requests:
      storage: 1Gi
