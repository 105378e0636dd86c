# After values.yaml, for a new release: membership and the sessions of NATS Streaming in a PostgreSQL of yours.
#   kubectl create secret generic bayou-postgres --from-literal=connection='Host=...;Username=...;Password=...'
config:
  merge:
    bayou: { metadata: postgres }
    # A cluster with a database needs the names of its first servers.
    streaming:
      cluster: { node_id: "<< $SERVER_NAME >>", peers: [ nats-0, nats-1, nats-2 ] }
container:
  env:
    BAYOU_POSTGRES: { valueFrom: { secretKeyRef: { name: bayou-postgres, key: connection } } }
