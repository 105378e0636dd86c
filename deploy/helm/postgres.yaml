# After values.yaml: membership and sessions in a PostgreSQL of yours.
#   kubectl create secret generic bayou-postgres --from-literal=connection='Host=...;Username=...;Password=...'
config:
  merge:
    bayou: { metadata: postgres }
container:
  env:
    BAYOU_POSTGRES: { valueFrom: { secretKeyRef: { name: bayou-postgres, key: connection } } }
