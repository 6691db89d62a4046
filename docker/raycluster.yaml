# A lasting Ray cluster for KubeRay 1.5.1 or later. The operator makes the token and gives it to every pod (authOptions).
#
#     kubectl create secret generic quorum-keys --from-literal=wandb-api-key=...     # optional: the run then logs to wandb
#     kubectl apply -f docker/raycluster.yaml
#     kubectl port-forward svc/quorum-head-svc 8265
#     export RAY_AUTH_TOKEN=$(kubectl get secret quorum -o jsonpath='{.data.auth_token}' | base64 -d)
#     quorum submit experiment=finer_3b_bird data.root=/data cluster=nodes cluster.address=http://127.0.0.1:8265 logging.wandb.mode=auto --base /runs
#
# Yours to change: image, number of workers, resources, and the two volume claims: databases (read-only) and runs.
apiVersion: ray.io/v1
kind: RayCluster
metadata:
  name: quorum
spec:
  rayVersion: "2.61.0"
  authOptions:
    mode: token
  headGroupSpec:
    rayStartParams:
      dashboard-host: "0.0.0.0"
      # The head runs drivers and no actors.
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
      # No autoscaling: a run is planned for the machines that it finds at its start. Change all three.
      replicas: 2
      minReplicas: 2
      maxReplicas: 2
      rayStartParams: {}
      template:
        spec:
          securityContext: {runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000}
          automountServiceAccountToken: false
          # Only the driver, on the head, writes a checkpoint at SIGTERM. A run that loses a learner's pod goes back to
          # its last checkpoint.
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
