# Three servers that keep the channels, two gateways that clients connect to, and a database: docker compose up --build
# With Prometheus and an OpenTelemetry collector as well:
#   OTEL_EXPORTER_OTLP_ENDPOINT=http://otel-collector:4317 docker compose --profile telemetry up --build
# To look at it, and change it: docker compose exec silo-0 /app/bayou cluster status
x-server: &server
  build: .
  image: bayou
  # A server stops at once when its disk fails; starting again is how it finds out what was written.
  restart: unless-stopped
  stop_grace_period: 15s

x-silo: &silo
  <<: *server
  command: [ "-c", "/etc/bayou/silo.conf" ]
  depends_on: [ postgres ]

x-gateway: &gateway
  <<: *server
  command: [ "-c", "/etc/bayou/gateway.conf" ]

x-database: &database "Host=postgres;Username=bayou;Password=${POSTGRES_PASSWORD:-bayou};Database=bayou"

x-collector: &collector "${OTEL_EXPORTER_OTLP_ENDPOINT:-}"

services:
  silo-0:
    <<: *silo
    environment: { NODE_ID: silo-0, BAYOU_POSTGRES: *database, OTEL_EXPORTER_OTLP_ENDPOINT: *collector }
    volumes: [ "./deploy/compose:/etc/bayou:ro", "silo-0:/var/lib/bayou" ]
    ports: [ "8222:8222" ] # monitoring
  silo-1:
    <<: *silo
    environment: { NODE_ID: silo-1, BAYOU_POSTGRES: *database, OTEL_EXPORTER_OTLP_ENDPOINT: *collector }
    volumes: [ "./deploy/compose:/etc/bayou:ro", "silo-1:/var/lib/bayou" ]
  silo-2:
    <<: *silo
    environment: { NODE_ID: silo-2, BAYOU_POSTGRES: *database, OTEL_EXPORTER_OTLP_ENDPOINT: *collector }
    volumes: [ "./deploy/compose:/etc/bayou:ro", "silo-2:/var/lib/bayou" ]

  gateway-0:
    <<: *gateway
    environment: { NODE_ID: gateway-0, OTEL_EXPORTER_OTLP_ENDPOINT: *collector }
    volumes: [ "./deploy/compose:/etc/bayou:ro" ]
    ports: [ "4222:4222" ] # clients
  gateway-1:
    <<: *gateway
    environment: { NODE_ID: gateway-1, OTEL_EXPORTER_OTLP_ENDPOINT: *collector }
    volumes: [ "./deploy/compose:/etc/bayou:ro" ]
    ports: [ "4223:4222" ] # clients

  postgres:
    image: postgres:15
    environment: { POSTGRES_USER: bayou, POSTGRES_PASSWORD: "${POSTGRES_PASSWORD:-bayou}" }
    volumes: [ "postgres:/var/lib/postgresql/data" ]
    restart: unless-stopped

  prometheus:
    profiles: [ telemetry ]
    image: prom/prometheus
    command: [ "--config.file=/etc/bayou/prometheus.yml" ]
    volumes: [ "./deploy/compose:/etc/bayou:ro", "./deploy/prometheus:/etc/bayou-rules:ro" ]
    ports: [ "9090:9090" ]
  otel-collector:
    profiles: [ telemetry ]
    image: otel/opentelemetry-collector
    command: [ "--config=/etc/bayou/collector.yml" ]
    volumes: [ "./deploy/compose:/etc/bayou:ro" ]

volumes:
  silo-0:
  silo-1:
  silo-2:
  postgres:
