# A program that runs in one of two pods. The other pod is ready to take over.
apiVersion: apps/v1
kind: Deployment
metadata: {name: scheduler}
spec:
  replicas: 2
  strategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}
  selector: {matchLabels: {app: scheduler}}
  template:
    metadata:
      labels: {app: scheduler}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "9464"}
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: {matchLabels: {app: scheduler}}
      automountServiceAccountToken: false
      securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: scheduler
          image: example/quorumlock
          # Put your program after the --.
          command: [quorumlock, lead, scheduler, --signal-to, command, --listen, ":9464", --,
                    sh, -c, 'echo "leading in term $QUORUMLOCK_FENCE"; exec sleep infinity']
          envFrom: [{configMapRef: {name: locks}}, {secretRef: {name: locks}}]
          ports: [{name: metrics, containerPort: 9464}]
          # Not /leader: a standby must be ready too, or an update never ends.
          readinessProbe:
            httpGet: {path: /health, port: 9464}
            periodSeconds: 5
            timeoutSeconds: 5
          # Not /health: a restart does not bring the servers back.
          livenessProbe:
            httpGet: {path: /metrics, port: 9464}
            periodSeconds: 10
            timeoutSeconds: 5
          resources:
            requests: {cpu: 50m, memory: 64Mi}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: scheduler}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: scheduler}}
