# Three independent Redis servers. They need the Secret `locks` (docs/operations/deploy.md).
apiVersion: v1
kind: ConfigMap
metadata: {name: locks}
data:
  QUORUMLOCK_NODES: "redis://locks-0.locks?password_env=LOCKS_PASSWORD,\
    redis://locks-1.locks?password_env=LOCKS_PASSWORD,\
    redis://locks-2.locks?password_env=LOCKS_PASSWORD"
---
apiVersion: v1
kind: Service
metadata: {name: locks}
spec:
  clusterIP: None
  # Holders must reach a new server to put their locks back. Only then does it become ready.
  publishNotReadyAddresses: true
  selector: {app: locks}
  ports: [{name: redis, port: 6379}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: locks}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: locks}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: locks}
spec:
  serviceName: locks
  replicas: 3
  # No server becomes ready before all three run. Updates still replace one at a time.
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  selector: {matchLabels: {app: locks}}
  template:
    metadata: {labels: {app: locks}}
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: {matchLabels: {app: locks}}
          # A zone with two servers takes the majority with it. This is only a preference, so that a cluster in one zone works.
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector: {matchLabels: {app: locks}}
      automountServiceAccountToken: false
      securityContext: {runAsNonRoot: true, fsGroup: 10001, seccompProfile: {type: RuntimeDefault}}
      terminationGracePeriodSeconds: 210
      containers:
        - name: redis
          image: example/quorumlock-server
          command:
            - sh
            - -ec
            - |
              # The users are on the volume, so that ACL SAVE works. The default user always accepts LOCKS_PASSWORD.
              cd /data
              hash=$(printf %s "$LOCKS_PASSWORD" | sha256sum | cut -c -64)
              test -s users.acl || echo 'user default on ~* &* +@all' >users.acl
              grep -q "^user default .*#$hash" users.acl || sed -i "/^user default /s/\$/ #$hash/" users.acl
              exec redis-server --aclfile users.acl --appendonly yes --maxmemory 200mb --maxmemory-policy noeviction
          envFrom: [{configMapRef: {name: locks}}, {secretRef: {name: locks}}]
          ports: [{name: redis, containerPort: 6379}]
          # Ready means that the next server may stop: this one votes, and has all locks and job records.
          # Each Redis process proves that once, so one server's failure leaves the others ready.
          readinessProbe:
            exec:
              command:
                - sh
                - -ec
                - |
                  export REDISCLI_AUTH="$LOCKS_PASSWORD"
                  process=$(redis-cli info server | grep -o 'run_id:[0-9a-f]*')
                  test -e "/tmp/$process" || quorumlock nodes --wait-ready --timeout 10s
                  touch "/tmp/$process"
            periodSeconds: 10
            timeoutSeconds: 60
            failureThreshold: 1
          # An update may stop its first server while another one is still recovering.
          lifecycle:
            preStop:
              exec: {command: [quorumlock, nodes, --wait-ready, --timeout, 3m]}
          resources:
            requests: {cpu: 100m, memory: 512Mi}
            limits: {memory: 512Mi}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts: [{name: data, mountPath: /data}, {name: tmp, mountPath: /tmp}]
      volumes: [{name: tmp, emptyDir: {}}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 1Gi}}
