# Untested on Kubernetes. See docs/guide/containers.md for the secret and the first start.
apiVersion: v1
kind: Service
metadata: {name: datapunk-peers}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # nodes have to find each other before any is ready
  selector: {app: datapunk}
  ports: [{name: sql, port: 5432}]
---
apiVersion: v1
kind: Service
metadata: {name: datapunk}
spec:
  selector: {app: datapunk}
  ports: [{name: sql, port: 5432}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: datapunk}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: datapunk}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: datapunk}
spec:
  serviceName: datapunk-peers
  replicas: 3
  podManagementPolicy: Parallel # after a full stop, one pod alone cannot become ready
  minReadySeconds: 10
  selector: {matchLabels: {app: datapunk}}
  template:
    metadata: {labels: {app: datapunk}}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext: {runAsNonRoot: true, runAsUser: 5432, runAsGroup: 5432, fsGroup: 5432, fsGroupChangePolicy: OnRootMismatch}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          labelSelector: {matchLabels: {app: datapunk}}
      containers:
        - name: datapunk
          image: datapunk # replace with the name of the image that you have built
          imagePullPolicy: IfNotPresent
          ports: [{name: sql, containerPort: 5432}]
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: DATAPUNK_ADVERTISE, value: "$(POD).datapunk-peers:5432"}
            - {name: DATAPUNK_PEERS, value: "datapunk-0.datapunk-peers:5432,datapunk-1.datapunk-peers:5432,datapunk-2.datapunk-peers:5432"}
            - {name: DATAPUNK_PASSWORD_FILE, value: /etc/datapunk/secret/password}
            - {name: DATAPUNK_BOOTSTRAP, valueFrom: {configMapKeyRef: {name: datapunk-bootstrap, key: new, optional: true}}}
          resources:
            limits: {cpu: "2", memory: 4Gi}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          startupProbe: {httpGet: {path: /livez, port: sql}, periodSeconds: 5, failureThreshold: 120}
          livenessProbe: {httpGet: {path: /livez, port: sql}, timeoutSeconds: 5, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /readyz, port: sql}, periodSeconds: 5, timeoutSeconds: 3}
          volumeMounts:
            - {name: data, mountPath: /var/lib/datapunk}
            - {name: secret, mountPath: /etc/datapunk/secret, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: secret, secret: {secretName: datapunk}}
        - {name: tmp, emptyDir: {}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 20Gi}}
