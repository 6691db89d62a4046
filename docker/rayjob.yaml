# One training as a RayJob: KubeRay makes a cluster, runs the job, and removes the cluster.
#
#     kubectl create secret generic quorum-keys --from-literal=wandb-api-key=...     # optional: the run then logs to wandb
#     kubectl apply -f docker/rayjob.yaml
#     kubectl get rayjob quorum-train -w
#
# A job that failed is tried again; resume=auto goes on from the last checkpoint under /runs.
apiVersion: ray.io/v1
kind: RayJob
metadata:
  name: quorum-train
spec:
  entrypoint: >-
    quorum train experiment=finer_3b_bird data.root=/data cluster=nodes run.dir=/runs sft.cache=/runs/.cache/sft
    resume=auto logging.wandb.mode=auto
  backoffLimit: 3
  shutdownAfterJobFinishes: true
  ttlSecondsAfterFinished: 600
  rayClusterSpec:
    rayVersion: "2.61.0"
    authOptions:
      mode: token
    headGroupSpec:
      rayStartParams:
        num-cpus: "0"
        num-gpus: "0"
      template:
        spec:
          securityContext: {runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000}
          automountServiceAccountToken: false
          containers:
            - name: ray-head
              image: quorum:gpu
              ports:
                - {containerPort: 6379, name: gcs-server}
                - {containerPort: 8265, name: dashboard}
                - {containerPort: 8080, name: metrics}
              env: &environment
                # Downloaded models outlast a pod, and every pod finds them.
                - {name: HF_HOME, value: /runs/.cache/huggingface}
                - name: WANDB_API_KEY
                  valueFrom: {secretKeyRef: {name: quorum-keys, key: wandb-api-key, optional: true}}
              resources:
                limits: {cpu: "4", memory: 16Gi}
                requests: {cpu: "4", memory: 16Gi}
              securityContext: &restricted
                allowPrivilegeEscalation: false
                capabilities: {drop: [ALL]}
              volumeMounts: &mounts
                - {name: data, mountPath: /data, readOnly: true}
                - {name: runs, mountPath: /runs}
                - {name: shm, mountPath: /dev/shm}
          volumes: &volumes
            - {name: data, persistentVolumeClaim: {claimName: quorum-data, readOnly: true}}
            - {name: runs, persistentVolumeClaim: {claimName: quorum-runs}}
            - {name: shm, emptyDir: {medium: Memory, sizeLimit: 16Gi}}
    workerGroupSpecs:
      - groupName: gpu
        replicas: 2
        minReplicas: 2
        maxReplicas: 2
        rayStartParams: {}
        template:
          spec:
            securityContext: {runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000}
            automountServiceAccountToken: false
            terminationGracePeriodSeconds: 60
            containers:
              - name: ray-worker
                image: quorum:gpu
                env: *environment
                resources:
                  limits: {cpu: "16", memory: 128Gi, nvidia.com/gpu: "1"}
                  requests: {cpu: "16", memory: 128Gi, nvidia.com/gpu: "1"}
                securityContext: *restricted
                volumeMounts: *mounts
            volumes: *volumes
