# Example alerts for Ember. The scrape job may have any name.
groups:
  - name: ember
    rules:
      - alert: EmberNodeUnreachable
        # A target is a node if it has served Ember's metrics, or if its job says so.
        expr: up == 0 and (last_over_time(ember_ready[1d]) or up{job="ember"})
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}."
      - alert: EmberNoNodes
        expr: absent(ember_ready)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus can scrape no node."
      # Kubernetes removes the target of a pod that is gone, so only the other nodes can report it.
      - alert: EmberNodeFailed
        expr: ember_cluster_failed_nodes > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} finds that a member has failed. `embernode status` names it."
      # Without cluster-require-full-coverage, the other shards go on and ember_cluster_ok stays 1.
      - alert: EmberShardLost
        expr: ember_cluster_failed_slots > 0 or (ember_cluster_assigned_slots < 16384 and ember_ready == 1)
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} finds slots whose primary has failed, or that have no owner."
      - alert: EmberSlotsNotServed
        expr: ember_cluster_ok == 0 and ember_ready == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses commands, because some slots have no working primary."
      - alert: EmberShardNotServed
        expr: ember_ready == 0 and ember_primary == 1 and ember_shard_slots > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The primary {{ $labels.instance }} does not serve its slots. Its /readyz says why."
      - alert: EmberNodeNotReady
        expr: ember_ready == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not ready. Its /readyz says why."
      - alert: EmberNoReplicaInSync
        expr: ember_shard_in_sync_replicas == 0 and ember_shard_replicas > 0 and ember_primary == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Only {{ $labels.instance }} has the latest writes of its shard."
      - alert: EmberReplicaOutOfSync
        expr: ember_shard_in_sync_replicas < ember_shard_replicas and ember_primary == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A replica of {{ $labels.instance }} is not in sync."
      - alert: EmberReplicaFlapping
        expr: increase(ember_in_sync_removals_total[30m]) > 5
        labels: {severity: warning}
        annotations:
          summary: "Replicas of {{ $labels.instance }} keep leaving the in-sync set. Its log says why."
      - alert: EmberMemberSlow
        expr: avg_over_time(ember_member_slow[5m]) > 0.3
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.address }} is slow to store the writes of {{ $labels.instance }}. Check its disk and its CPU."
      - alert: EmberLastVoterMajority
        expr: ember_cluster_failed_voters > 0 and ember_cluster_voters - ember_cluster_failed_voters - 1 <= ember_cluster_voters / 2
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "If one more voter fails, there is no failover."
      - alert: EmberWritesMayBeLost
        expr: increase(ember_unclean_takeovers_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has taken over without being in sync."
      - alert: EmberDiskFailed
        expr: ember_disk_failed == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot write to its disk."
      - alert: EmberDiskNearlyFull
        expr: ember_disk_free_bytes / ember_disk_size_bytes < 0.1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is over 90% full."
      - alert: EmberMemoryNearLimit
        # A cache is meant to be full, and so are its replicas.
        expr: ember_memory_used_bytes / (ember_memory_max_bytes > 0) > 0.9 unless ember_evictable_keys > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses over 90% of its memory limit."
      - alert: EmberClientsNearLimit
        expr: ember_clients / ember_clients_max > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has over 90% of maxclients."
      - alert: EmberUnsafePlacement
        expr: ember_cluster_placement_warnings > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The placement has a weakness. `embernode status` names it."
      - alert: EmberOrphanedKeys
        expr: ember_orphaned_keys > 0 and ember_primary == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} hides keys that a recovery has left without an owner."
      - alert: EmberBusMessagesRefused
        expr: rate(ember_bus_unexpected_total[5m]) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A node has the wrong cluster secret, or another host sends to the bus port of {{ $labels.instance }}."
      - alert: EmberCertificateExpiring
        expr: ember_tls_certificate_ok == 0 and ember_tls_certificate_expires_in_seconds > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A TLS certificate of {{ $labels.instance }} is about to expire. Its log names it."
      - alert: EmberCertificateExpired
        expr: ember_tls_certificate_expires_in_seconds <= 0
        labels: {severity: critical}
        annotations:
          summary: "A TLS certificate of {{ $labels.instance }} has expired. Renew it before any node restarts."
