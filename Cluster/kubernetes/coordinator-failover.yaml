# Two coordinators on PostgreSQL, one active and one standby. List this file in kustomization.yaml instead of
# coordinator.yaml. Nodes find both as `coordinator`; clients list them:
#   --coordinator coordinator-0.coordinator:55555,coordinator-1.coordinator:55555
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
  replicas: 2
  # Neither waits for the other to start. An update still replaces one at a time, which suits new settings. For a new
  # release, follow "Upgrade" in docs/guides/operating.md.
  podManagementPolicy: Parallel
  # Time for a new standby to fill its cache before an update stops the other; raise it for a large journal.
  minReadySeconds: 30
  selector:
    matchLabels: {app: ignareo, role: coordinator}
  template:
    metadata:
      labels: {app: ignareo, role: coordinator}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: ignareo, role: coordinator}
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: coordinator
          image: ignareo
          args:
            - coordinator
            # A standby redirects to the active coordinator's name, so that is its DNS name.
            - --name=$(POD_NAME).coordinator
            - --secure=/etc/ignareo/lock
            - --join=coordinator:7946
            - --journal-name=main
            - --journal-key-file=/etc/ignareo/journal/key
            - --data=/var/lib/ignareo/data
            - --keep=7d,20GiB
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            # --journal postgres://…
            - name: IGNAREO_JOURNAL
              valueFrom:
                secretKeyRef: {name: journal, key: url}
            - name: PGPASSWORD
              valueFrom:
                secretKeyRef: {name: journal, key: password}
          ports:
            - {name: https, containerPort: 55555}
            - {name: gossip, containerPort: 7946}
            - {name: gossip-udp, containerPort: 7946, protocol: UDP}
          startupProbe:
            httpGet: {path: /healthz, port: https, scheme: HTTPS}
            failureThreshold: 120
            periodSeconds: 1
          livenessProbe:
            httpGet: {path: /healthz, port: https, scheme: HTTPS}
            timeoutSeconds: 5
          # Not /readyz, which is 503 on a standby: a rollout or an eviction would wait for it forever.
          readinessProbe:
            httpGet: {path: /healthz, port: https, scheme: HTTPS}
            timeoutSeconds: 5
          resources:
            requests: {cpu: 500m, memory: 512Mi, ephemeral-storage: 30Gi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/ignareo}
            - {name: secure, mountPath: /etc/ignareo/lock, readOnly: true}
            - {name: journal, mountPath: /etc/ignareo/journal, readOnly: true}
      volumes:
        - name: secure
          secret: {secretName: coordinator, defaultMode: 0440}
        - name: journal
          secret:
            secretName: journal
            defaultMode: 0440
            items: [{key: key, path: key}]
        # Only a cache of the database.
        - name: data
          emptyDir: {}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: coordinator
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app: ignareo, role: coordinator}
