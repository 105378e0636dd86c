global:
  scrape_interval: 10s
rule_files: [ /etc/bayou-rules/alerts.yml ]
scrape_configs:
  - job_name: bayou
    metrics_path: /metrics
    static_configs:
      - targets: [ "silo-0:8222", "silo-1:8222", "silo-2:8222", "gateway-0:8222", "gateway-1:8222" ]
  - job_name: bayou-consumers
    metrics_path: /metrics/consumers
    static_configs:
      - targets: [ "silo-0:8222", "silo-1:8222", "silo-2:8222" ]
  - job_name: bayou-jetstream
    metrics_path: /metrics/jetstream
    static_configs:
      - targets: [ "silo-0:8222" ] # One server answers for the whole cluster.
