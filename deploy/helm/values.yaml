# For the official Helm chart of NATS: three servers with JetStream. Only the image is Bayou's.
config:
  cluster:
    enabled: true
  jetstream:
    enabled: true
container:
  image:
    repository: registry.example.com/bayou
    tag: root
