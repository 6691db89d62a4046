# Adds the trainer service to the head pod of raycluster.yaml. It needs Kubernetes 1.29 or later.
#
#     kubectl create secret generic quorum --from-literal=auth_token=$(openssl rand -hex 32)
#     kubectl patch --local -f docker/raycluster.yaml --type merge --patch-file docker/raycluster.jobs.yaml -o yaml | kubectl apply -f -
#     kubectl port-forward svc/quorum-head-svc 8266
#     export RAY_AUTH_TOKEN=$(kubectl get secret quorum -o jsonpath='{.data.auth_token}' | base64 -d)
#     quorum submit experiment=finer_3b_bird data.root=/data cluster=nodes cluster.address=http://127.0.0.1:8266
#
# KubeRay uses a secret of the cluster's name if there is one. The one that it makes itself is deleted with the cluster.
# It does not change a cluster that is running: delete that first. Yours to change: image and resources.
spec:
  headGroupSpec:
    # KubeRay adds Ray's own ports. The first two fields are its defaults, which it leaves out for a service of ours.
    headService:
      spec:
        clusterIP: None
        publishNotReadyAddresses: true
        ports:
          - {name: jobs, port: 8266}
    template:
      spec:
        # A sidecar: with its autoscaler, KubeRay lets no ordinary container of the pod restart.
        initContainers:
          - name: jobs
            image: quorum:gpu
            restartPolicy: Always
            args: [quorum, jobs, serve, --dir, /runs/service, --host, "0.0.0.0", --port, "8266"]
            ports:
              - {containerPort: 8266, name: jobs}
            env:
              - name: RAY_AUTH_TOKEN
                valueFrom: {secretKeyRef: {name: quorum, key: auth_token}}
            # There is no startup probe, since Ray's head would wait for it.
            livenessProbe:
              httpGet: {path: /health, port: 8266}
              initialDelaySeconds: 60
              timeoutSeconds: 10
              failureThreshold: 6
            resources:
              limits: {cpu: "2", memory: 4Gi}
              requests: {cpu: 250m, memory: 1Gi}
            securityContext:
              allowPrivilegeEscalation: false
              capabilities: {drop: [ALL]}
            volumeMounts:
              - {name: data, mountPath: /data, readOnly: true}
              - {name: runs, mountPath: /runs}
