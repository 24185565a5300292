# An application with an agent in each pod, for Kubernetes 1.29 or later. docs/install.md says how to make the token.
apiVersion: v1
kind: ConfigMap
metadata: {name: web-services, namespace: roster}
data:
  web.toml: |
    [[service]]
    name = "web"
    port = 8080
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: roster}
spec:
  replicas: 2
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      initContainers:
        - name: roster
          image: roster:0.6.0
          restartPolicy: Always  # A sidecar: it starts before the application, and stops after it.
          env:
            - name: ROSTER_CLUSTER_TOKEN_FILE
              value: /etc/roster-token/token
            - name: ROSTER_CLUSTER_SIDECAR
              value: "true"
          startupProbe:  # Without this, the application starts before its agent answers lookups.
            httpGet: {path: /v1/roster/ready, port: 8500}
            periodSeconds: 1
            failureThreshold: 3600  # A restart does not help an agent that waits for the servers.
          readinessProbe:  # Not ?synced: the application keeps its clients while the servers are away.
            httpGet: {path: /v1/roster/ready, port: 8500}
            periodSeconds: 2
          securityContext: &confined
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/roster}
            - {name: services, mountPath: /etc/roster/services.d, readOnly: true}
            - {name: token, mountPath: /etc/roster-token, readOnly: true}
      containers:
        - name: web  # Your application. It finds others at 127.0.0.1:8500 and 127.0.0.1:8600.
          image: roster:0.6.0
          command: [sh, -c, "hostname >/www/index.html; exec httpd -f -p 8080 -h /www"]
          volumeMounts:
            - {name: www, mountPath: /www}
          securityContext: *confined
      volumes:
        - name: data
          emptyDir: {}
        - name: www
          emptyDir: {}
        - name: services
          configMap: {name: web-services}
        - name: token
          secret: {secretName: roster-token, defaultMode: 0440}
