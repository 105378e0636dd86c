# For the official Helm chart of NATS: three servers with JetStream, within the Pod Security Standard "restricted".
# That chart has a disruption budget of one server.
config:
  cluster:
    enabled: true
  jetstream:
    enabled: true
  merge:
    # kubectl port-forward nats-0 8321
    bayou: { dashboard: 8321 }
container:
  image:
    repository: registry.example.com/bayou
    tag: 0.5.0
  # No limit of CPU: a throttled server answers late, and loses its leaderships.
  resources:
    requests: { cpu: "1", memory: 1Gi }
    limits: { memory: 1Gi }
  merge: &restricted
    securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ ALL ] } }
reloader:
  merge:
    <<: *restricted
    resources:
      requests: { cpu: 10m, memory: 32Mi }
      limits: { memory: 32Mi }
podTemplate:
  topologySpreadConstraints:
    kubernetes.io/hostname: { maxSkew: 1, whenUnsatisfiable: ScheduleAnyway }
  merge:
    spec:
      securityContext: { runAsNonRoot: true, runAsUser: 1654, fsGroup: 1654, seccompProfile: { type: RuntimeDefault } }
# Its image runs as root.
natsBox:
  enabled: false
