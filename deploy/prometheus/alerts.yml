# Alerts for Bayou. docs/operate/alerts.md says more about each. A failover takes less than the times after "for".
groups:
  - name: bayou
    rules:
      - alert: BayouDown
        expr: up{job="bayou"} == 0
        for: 1m
        annotations:
          summary: A server does not answer its scrape.
          description: Start it again, or replace its disk if that is lost.
      - alert: BayouWithoutMajority
        expr: bayou_streaming_majority == 0
        for: 30s
        annotations:
          summary: A server cannot reach a majority, so its clients are refused.
          description: Check the network between the servers, and how many of them run.
      - alert: BayouChannelsWithoutLeader
        expr: bayou_streaming_replicas_leaderless > 0
        for: 1m
        annotations:
          summary: Streams in use accept no messages.
          description: Start the servers that "bayou cluster groups --state no_quorum" names.
      - alert: BayouStreamStopped
        expr: bayou_streaming_replicas_stopped > 0
        annotations:
          summary: A fault has stopped a stream on this server.
          description: Report the exception in the log, and restart the server.
      - alert: BayouTooFewReplicas
        expr: bayou_streaming_streams_underreplicated > 0
        for: 10m
        annotations:
          summary: A stream lacks a replica.
          description: Start, add or replace a server. "bayou cluster status" names the stream.
      - alert: BayouJobStands
        expr: bayou_jobs_standing > 0
        for: 10m
        annotations:
          summary: A mirror, source, move, live migration or outbox is stuck.
          description: Do what "bayou cluster status" says of it.
      - alert: BayouPeerLost
        expr: bayou_streaming_peers_alive < bayou_streaming_peers
        for: 5m
        annotations:
          summary: Another server of the cluster is down.
          description: Start it again, or replace its disk if that is lost. "bayou cluster status" names it.
      - alert: BayouHubLost
        expr: bayou_gateway_leaves_disconnected > 0
        for: 5m
        annotations:
          summary: A leaf has no connection to its hub.
          description: Check that the hub runs, and the address and login of the remote. /leafz has the reason.
      - alert: BayouOutboxStalled
        expr: bayou_gateway_leaves_stalled > 0
        for: 10m
        annotations:
          summary: An outbox does not get its messages to the hub.
          description: Do what "bayou cluster status" at the leaf says of it.
      - alert: BayouRegionLost
        expr: bayou_gateway_clusters_connected == 0
        for: 1m
        annotations:
          summary: Another region is out of reach.
          description: Check that its servers run, and that the port of their "gateway" block can be reached. /gatewayz has the reason.
      - alert: BayouBackupOld
        expr: bayou_backup_age_seconds > 7200
        for: 10m
        annotations:
          summary: No backup of everything has succeeded for two hours.
          description: Run "bayou backup" by hand, and read what it says.
      - alert: BayouDiskFull
        expr: bayou_storage_full == 1
        annotations:
          summary: The disk is nearly full.
          description: Purge a large stream, lower its limits, or enlarge the disk.
      - alert: BayouPublishesRefused
        expr: rate(bayou_gateway_publishes_refused_total[5m]) > 0
        for: 5m
        annotations:
          summary: Publishes are not stored.
          description: Read the reason in the log of this server. If it names a limit, raise that or purge the stream.
      - alert: BayouMessagesSetAside
        expr: increase(bayou_streaming_messages_skipped_total[10m]) > 0
        annotations:
          summary: A mirror, source, schedule or republish has passed over messages.
          description: The log of this server names them and the cause. Remove the cause. They are not tried again.
      - alert: BayouSlowDisk
        expr: histogram_quantile(0.99, rate(bayou_storage_journal_sync_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        annotations:
          summary: Publishes wait for the disk.
          description: Look for other programs that use it.
      - alert: BayouSlowConsumers
        expr: increase(bayou_gateway_connections_slow_total[10m]) > 0
        annotations:
          summary: Clients were closed because they did not read fast enough.
          description: Repair these clients, since a larger max_pending only delays it.
      - alert: BayouConsumersStalled
        expr: bayou_streaming_consumers_stalled > 0
        for: 10m
        annotations:
          summary: A consumer or subscription finishes no messages.
          description: Start or repair its workers. "bayou cluster status" says where to look.
      - alert: BayouConsumerFallsBehind
        expr: bayou_consumer_lag > 10000 and deriv(bayou_consumer_lag[10m]) > 0
        for: 10m
        annotations:
          summary: A consumer finishes fewer messages than arrive.
          description: Repair its workers, or add more.
      - alert: BayouMessagesAbandoned
        expr: increase(bayou_streaming_messages_abandoned_total[10m]) > 0
        annotations:
          summary: Messages had their last delivery without an ack.
          description: Read the dead letters, or the MAX_DELIVERIES advisories, and repair the worker.
      - alert: BayouConsumersStuck
        expr: bayou_streaming_consumers_stuck > 0
        for: 5m
        annotations:
          summary: A consumer has a blocked key, or a dead letter that is not stored.
          description: Do what "bayou cluster status" says of it.
      - alert: BayouDeadLettersStored
        expr: jetstream_stream_num_dead_letters > 0
        for: 1h
        annotations:
          summary: A stream has held dead letters for an hour.
          description: Repair the worker, then run "bayou consumer resend" or "bayou consumer drop".
      - alert: BayouDeadLettersWait
        expr: jetstream_consumer_num_unstored_dead_letters > 0
        for: 5m
        annotations:
          summary: The stream for dead letters refuses them.
          description: Make room in it, or create it again. "bayou consumer show" has the reason.
      - alert: BayouKeyBlocked
        expr: jetstream_consumer_blocked_key_seconds > 600
        annotations:
          summary: A key has waited ten minutes for one message.
          description: Repair the worker, and send the dead letter again or drop it. "bayou consumer show" names it.
      - alert: BayouClientsRefused
        expr: rate(bayou_gateway_connections_refused_total[5m]) > 0
        for: 10m
        annotations:
          summary: Logins or TLS handshakes fail, or the server is full.
          description: Find the user, the address and the reason in the log.
