# Nodes keep nothing on disk: as many as you like, at any time.
#   kubectl scale -n ignareo deployment/node --replicas 20
apiVersion: apps/v1
kind: Deployment
metadata:
  name: node
spec:
  replicas: 3
  selector:
    matchLabels: {app: ignareo, role: node}
  template:
    metadata:
      labels: {app: ignareo, role: node}
    spec:
      automountServiceAccountToken: false
      # SIGTERM drains the node, which lets flows and workers finish for up to an hour. A second one, from a preStop
      # hook, would stop it at once.
      terminationGracePeriodSeconds: 3900
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: node
          image: ignareo
          args: [node, --name, $(POD_NAME), --secure, /etc/ignareo/lock, --join, "coordinator:7946"]
          env:
            # The certificate is for all members that are called node-…, as these pods are.
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
          ports:
            - {name: https, containerPort: 55555}
            - {name: gossip, containerPort: 7946}
            - {name: gossip-udp, containerPort: 7946, protocol: UDP}
          livenessProbe:
            httpGet: {path: /healthz, port: https, scheme: HTTPS}
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: /readyz, port: https, scheme: HTTPS}
            timeoutSeconds: 5
          resources:
            requests: {cpu: "1", memory: 512Mi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: secure, mountPath: /etc/ignareo/lock, readOnly: true}
            # Workers may want one, and the image is read-only.
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: tmp
          emptyDir: {}
        - name: secure
          secret: {secretName: node, defaultMode: 0440}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: node
spec:
  # Draining a host evicts one node at a time.
  maxUnavailable: 1
  # Else nodes that cannot start would keep their host from being drained.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app: ignareo, role: node}
