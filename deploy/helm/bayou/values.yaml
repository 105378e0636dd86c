# The release of the official chart of NATS, in the same namespace.
servers:
  release: nats
  # The name of its StatefulSet, which is also that of its cluster.
  name: nats
  replicas: 3

gateway:
  # 0 for none: clients then connect to the servers.
  replicas: 2
  image:
    repository: registry.example.com/bayou
    # Empty for the version of this chart.
    tag: ""
  resources:
    requests: { cpu: 500m, memory: 512Mi }
    limits: { memory: 512Mi }
  serviceType: ClusterIP
  # Names of Secrets with tls.crt and tls.key; the one for routes also needs ca.crt.
  tls:
    clients: ""
    routes: ""
  # More settings in the syntax of nats-server. Users and accounts must be those of the servers.
  config: ""
  # A Secret whose keys become variables, such as $SHOP_PASSWORD in the settings above.
  envSecret: ""

dashboard:
  # A Service, for an Ingress of yours. The servers then need dashboard: "0.0.0.0:8321", remote_admin: true, and an administrator.
  enabled: false
  port: 8321

prometheus:
  # Alerts, and monitors of servers and gateways. Needs the Prometheus Operator.
  enabled: false
  # The labels by which your Prometheus selects them.
  labels: {}
