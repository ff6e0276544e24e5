# One coordinator with its volume. It is found as `coordinator`, by nodes before it is ready, too.
apiVersion: v1
kind: Service
metadata:
  name: coordinator
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: ignareo, role: coordinator}
  ports:
    - {name: https, port: 55555}
    - {name: gossip, port: 7946}
    - {name: gossip-udp, port: 7946, protocol: UDP}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: coordinator
spec:
  serviceName: coordinator
  # A second one would have its own volume and its own batches; for a standby, see coordinator-failover.yaml.
  replicas: 1
  selector:
    matchLabels: {app: ignareo, role: coordinator}
  template:
    metadata:
      labels: {app: ignareo, role: coordinator}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        # Else each start goes through all files of the volume first, and opens them to the group.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: coordinator
          image: ignareo
          args: [coordinator, --secure, /etc/ignareo/lock, --data, /var/lib/ignareo/data, --keep, "7d,20GiB"]
          ports:
            - {name: https, containerPort: 55555}
            - {name: gossip, containerPort: 7946}
            - {name: gossip-udp, containerPort: 7946, protocol: UDP}
          startupProbe:
            httpGet: {path: /healthz, port: https, scheme: HTTPS}
            # A data directory with many batches takes time to load.
            failureThreshold: 120
            periodSeconds: 1
          livenessProbe:
            httpGet: {path: /healthz, port: https, scheme: HTTPS}
            timeoutSeconds: 5
          # Not /readyz, which is 503 while the journal cannot be written: a rollout would not replace such a pod.
          readinessProbe:
            httpGet: {path: /healthz, port: https, scheme: HTTPS}
            timeoutSeconds: 5
          resources:
            requests: {cpu: 500m, memory: 512Mi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/ignareo}
            - {name: secure, mountPath: /etc/ignareo/lock, readOnly: true}
      volumes:
        - name: secure
          secret: {secretName: coordinator, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 30Gi}
