# Three servers. docs/install.md says how to make the namespace and the secret.
#
#   kubectl -n roster port-forward roster-0 18500:8500      the web page is then at http://localhost:18500/ui/
apiVersion: v1
kind: Service
metadata: {name: roster, namespace: roster}
spec:
  clusterIP: None
  publishNotReadyAddresses: true  # The servers need each other's names to become ready, and answer lookups before that.
  selector: {app: roster}
  ports:
    - {name: agents, port: 2281}
    - {name: servers, port: 2888}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: roster, namespace: roster}
spec:
  serviceName: roster
  replicas: 3
  podManagementPolicy: Parallel  # None is ready before the others have started, also after a restart of all.
  minReadySeconds: 10
  selector:
    matchLabels: {app: roster}
  template:
    metadata:
      labels: {app: roster}
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: roster}
      containers:
        - name: roster
          image: roster:0.6.0  # as you have pushed it to your registry
          env:
            - name: ROSTER_CLUSTER_SERVERS
              value: roster-0.roster.roster.svc,roster-1.roster.roster.svc,roster-2.roster.roster.svc
            - name: ROSTER_CLUSTER_SECRET_FILE
              value: /etc/roster-secret/secret
            - name: ROSTER_DATA_DIR
              value: /var/lib/roster/data  # The volumes of kind and minikube ignore fsGroup.
          readinessProbe:  # A rollout or an eviction takes the next server only when this one can stand in for it.
            httpGet: {path: "/v1/roster/ready?synced", port: 8500}
            periodSeconds: 2
            timeoutSeconds: 3
            failureThreshold: 2
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/roster}
            - {name: secret, mountPath: /etc/roster-secret, readOnly: true}
      volumes:
        - name: secret
          secret: {secretName: roster-secret, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 2Gi}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: roster, namespace: roster}
spec:
  # Do not set unhealthyPodEvictionPolicy: AlwaysAllow. Without a majority no server is ready, and all could be evicted.
  maxUnavailable: 1
  selector:
    matchLabels: {app: roster}
