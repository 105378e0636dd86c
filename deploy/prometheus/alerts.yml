# Alerts for Bayou. docs/operate/alerts.md says what to do when one fires. A failover takes less than the times after "for".
groups:
  - name: bayou
    rules:
      - alert: BayouDown
        expr: up{job="bayou"} == 0
        for: 1m
      - alert: BayouWithoutMajority
        expr: bayou_streaming_majority == 0
        for: 30s
      - alert: BayouChannelsWithoutLeader
        expr: bayou_streaming_replicas_leaderless > 0
        for: 1m
      - alert: BayouStreamStopped
        expr: bayou_streaming_replicas_stopped > 0
      - alert: BayouTooFewReplicas
        expr: bayou_streaming_streams_underreplicated > 0
        for: 10m
      - alert: BayouJobStands
        expr: bayou_jobs_standing > 0
        for: 10m
      - alert: BayouPeerLost
        expr: bayou_streaming_peers_alive < bayou_streaming_peers
        for: 5m
      - alert: BayouHubLost
        expr: bayou_gateway_leaves_disconnected > 0
        for: 5m
      - alert: BayouOutboxStalled
        expr: bayou_gateway_leaves_stalled > 0
        for: 10m
      - alert: BayouRegionLost
        expr: bayou_gateway_clusters_connected == 0
        for: 1m
      - alert: BayouBackupOld
        expr: bayou_backup_age_seconds > 7200
        for: 10m
      - alert: BayouDiskFull
        expr: bayou_storage_full == 1
      - alert: BayouPublishesRefused
        expr: rate(bayou_gateway_publishes_refused_total[5m]) > 0
        for: 5m
      - alert: BayouSlowDisk
        expr: histogram_quantile(0.99, rate(bayou_storage_journal_sync_duration_seconds_bucket[5m])) > 0.1
        for: 10m
      - alert: BayouSlowConsumers
        expr: increase(bayou_gateway_connections_slow_total[10m]) > 0
      - alert: BayouConsumersStalled
        expr: bayou_streaming_consumers_stalled > 0
        for: 10m
      - alert: BayouConsumerFallsBehind
        expr: bayou_consumer_lag > 10000 and deriv(bayou_consumer_lag[10m]) > 0
        for: 10m
      - alert: BayouMessagesAbandoned
        expr: increase(bayou_streaming_messages_abandoned_total[10m]) > 0
      - alert: BayouConsumersStuck
        expr: bayou_streaming_consumers_stuck > 0
        for: 5m
      - alert: BayouDeadLettersStored
        expr: jetstream_stream_num_dead_letters > 0
        for: 1h
      - alert: BayouDeadLettersWait
        expr: jetstream_consumer_num_unstored_dead_letters > 0
        for: 5m
      - alert: BayouKeyBlocked
        expr: jetstream_consumer_blocked_key_seconds > 600
      - alert: BayouClientsRefused
        expr: rate(bayou_gateway_connections_refused_total[5m]) > 0
        for: 10m
