# After values.yaml: TLS for clients and between servers, from Secrets with tls.crt, tls.key and ca.crt, as cert-manager makes them.
config:
  nats:
    tls: { enabled: true, secretName: bayou-clients }
  cluster:
    tls:
      enabled: true
      secretName: bayou-routes
      merge: { ca_file: /etc/nats-certs/cluster/ca.crt }
