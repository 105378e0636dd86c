# Three servers that keep the channels and two gateways that clients connect to: kubectl apply -f deploy/kubernetes/bayou.yaml
# The image is the one that the Dockerfile builds; put your registry's name in its place.
apiVersion: v1
kind: ConfigMap
metadata: { name: bayou }
data:
  silo.conf: |
    port: 4222
    http: 8222
    server_name: $NODE_ID
    cluster {
      name: bayou
      listen: "0.0.0.0:6222"
      routes: [ "nats://bayou-0.bayou-servers:6222", "nats://bayou-1.bayou-servers:6222", "nats://bayou-2.bayou-servers:6222" ]
    }
    # kubectl port-forward bayou-0 8321
    bayou { dashboard: 8321 }
    streaming {
      cluster_id: test-cluster
      dir: /var/lib/bayou/data
      cluster { node_id: $NODE_ID, peers: [ "bayou-0", "bayou-1", "bayou-2" ] }
    }
  gateway.conf: |
    port: 4222
    http: 8222
    server_name: $NODE_ID
    cluster {
      name: bayou
      listen: "0.0.0.0:6222"
      routes: [ "nats://bayou-0.bayou-servers:6222", "nats://bayou-1.bayou-servers:6222", "nats://bayou-2.bayou-servers:6222" ]
    }
    streaming { cluster_id: test-cluster }
    bayou { role: gateway }
---
# What the servers know each other by. They must find each other before any of them is ready.
apiVersion: v1
kind: Service
metadata: { name: bayou-servers }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: bayou }
  ports:
    - { name: routes, port: 6222 }
---
# What clients connect to.
apiVersion: v1
kind: Service
metadata: { name: bayou }
spec:
  selector: { app: bayou-gateway }
  ports:
    - { name: clients, port: 4222, targetPort: clients }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: bayou }
spec:
  serviceName: bayou-servers
  replicas: 3
  # The first start needs all three at once.
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: bayou } }
  template:
    metadata:
      labels: { app: bayou }
      annotations: { prometheus.io/scrape: "true", prometheus.io/port: "8222" }
    spec:
      terminationGracePeriodSeconds: 15
      securityContext: { runAsNonRoot: true, runAsUser: 1654, fsGroup: 1654, seccompProfile: { type: RuntimeDefault } }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm: { topologyKey: kubernetes.io/hostname, labelSelector: { matchLabels: { app: bayou } } }
      containers:
        - name: bayou
          image: bayou:0.5.0
          args: [ "-c", "/etc/bayou/silo.conf" ]
          # No limit of CPU: a throttled server answers late, and loses its leaderships.
          resources: { requests: { cpu: "1", memory: 1Gi }, limits: { memory: 1Gi } }
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ ALL ] } }
          env:
            - { name: NODE_ID, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
          ports:
            - { name: clients, containerPort: 4222 }
            - { name: monitoring, containerPort: 8222 }
            - { name: routes, containerPort: 6222 }
          startupProbe: { httpGet: { path: /startupz, port: monitoring }, periodSeconds: 2, failureThreshold: 300 }
          livenessProbe: { httpGet: { path: /livez, port: monitoring }, periodSeconds: 10 }
          readinessProbe: { httpGet: { path: /readyz, port: monitoring }, periodSeconds: 2 }
          volumeMounts:
            - { name: config, mountPath: /etc/bayou }
            - { name: data, mountPath: /var/lib/bayou }
      volumes:
        - { name: config, configMap: { name: bayou } }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ ReadWriteOnce ], resources: { requests: { storage: 20Gi } } }
---
# Of three replicas two must stay.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: bayou }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: bayou } }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: bayou-gateway }
spec:
  replicas: 2
  selector: { matchLabels: { app: bayou-gateway } }
  template:
    metadata:
      labels: { app: bayou-gateway }
      annotations: { prometheus.io/scrape: "true", prometheus.io/port: "8222" }
    spec:
      terminationGracePeriodSeconds: 15
      securityContext: { runAsNonRoot: true, runAsUser: 1654, seccompProfile: { type: RuntimeDefault } }
      containers:
        - name: bayou
          image: bayou:0.5.0
          args: [ "-c", "/etc/bayou/gateway.conf" ]
          resources: { requests: { cpu: 500m, memory: 512Mi }, limits: { memory: 512Mi } }
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ ALL ] } }
          env:
            - { name: NODE_ID, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
          ports:
            - { name: clients, containerPort: 4222 }
            - { name: monitoring, containerPort: 8222 }
            - { name: routes, containerPort: 6222 }
          livenessProbe: { httpGet: { path: /livez, port: monitoring }, periodSeconds: 10 }
          readinessProbe: { httpGet: { path: /readyz, port: monitoring }, periodSeconds: 2 }
          volumeMounts:
            - { name: config, mountPath: /etc/bayou }
      volumes:
        - { name: config, configMap: { name: bayou } }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: bayou-gateway }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: bayou-gateway } }
