# A lasting Ray cluster for KubeRay 1.5.1 or later. The operator makes the token and gives it to every pod (authOptions).
#
#     kubectl create secret generic quorum-keys --from-literal=wandb-api-key=...     # optional: the run then logs to wandb
#     kubectl apply -f docker/raycluster.yaml
#     kubectl port-forward svc/quorum-head-svc 8265
#     export RAY_AUTH_TOKEN=$(kubectl get secret quorum -o jsonpath='{.data.auth_token}' | base64 -d)
#     quorum submit experiment=finer_3b_bird data.root=/data cluster=nodes cluster.address=http://127.0.0.1:8265 logging.wandb.mode=auto --base /runs
#
# raycluster.jobs.yaml adds the trainer service, whose jobs outlive the head.
# Yours to change: image, maxReplicas, resources, and the two volume claims: databases (read-only) and runs.
apiVersion: ray.io/v1
kind: RayCluster
metadata:
  name: quorum
spec:
  rayVersion: "2.61.0"
  authOptions:
    mode: token
  enableInTreeAutoscaling: true
  autoscalerOptions:
    version: v2
    idleTimeoutSeconds: 120
    securityContext:
      allowPrivilegeEscalation: false
      capabilities: {drop: [ALL]}
    # Only the autoscaler's container may call Kubernetes. The containers that run jobs get no token for it.
    volumeMounts:
      - {name: autoscaler-account, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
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
        # Ray waits for every process of a stopped job, so something must reap the orphans among them.
        shareProcessNamespace: true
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
              requests: {cpu: "2", memory: 8Gi}
            securityContext: &restricted
              allowPrivilegeEscalation: false
              capabilities: {drop: [ALL]}
            volumeMounts: &mounts
              - {name: data, mountPath: /data, readOnly: true}
              - {name: runs, mountPath: /runs}
              - {name: shm, mountPath: /dev/shm}
        volumes:
          - &data {name: data, persistentVolumeClaim: {claimName: quorum-data, readOnly: true}}
          - &runs {name: runs, persistentVolumeClaim: {claimName: quorum-runs}}
          - &shm {name: shm, emptyDir: {medium: Memory, sizeLimit: 16Gi}}
          - name: autoscaler-account
            projected:
              sources:
                - serviceAccountToken: {path: token}
                - configMap: {name: kube-root-ca.crt, items: [{key: ca.crt, path: ca.crt}]}
  workerGroupSpecs:
    - groupName: gpu
      # Workers exist only while a job needs them. So a run is planned before it sees their GPUs: tell it their size
      # with plan.gpu_memory_gib, unless that is 80.
      replicas: 0
      minReplicas: 0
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
                # Enough for the reference job, and little enough for a node with 4 CPUs and 32 GiB.
                requests: {cpu: "3", memory: 24Gi, nvidia.com/gpu: "1"}
              securityContext: *restricted
              volumeMounts: *mounts
          volumes: [*data, *runs, *shm]
