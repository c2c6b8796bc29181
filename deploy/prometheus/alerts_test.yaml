# promtool test rules alerts_test.yaml
rule_files: [alerts.yaml]
tests:
  # In each pair, the node "bad" must raise the alert and the node "good" must not.
  - interval: 1m
    input_series:
      - {series: 'ember_cluster_voters{instance="bad"}', values: 5x10}
      - {series: 'ember_cluster_failed_voters{instance="bad"}', values: 2x10}
      - {series: 'ember_cluster_voters{instance="good"}', values: 5x10}
      - {series: 'ember_cluster_failed_voters{instance="good"}', values: 1x10}

      - {series: 'ember_primary{instance="bad"}', values: 1x10}
      - {series: 'ember_shard_replicas{instance="bad"}', values: 1x10}
      - {series: 'ember_shard_in_sync_replicas{instance="bad"}', values: 0x10}
      - {series: 'ember_primary{instance="good"}', values: 1x10}
      - {series: 'ember_shard_replicas{instance="good"}', values: 0x10}
      - {series: 'ember_shard_in_sync_replicas{instance="good"}', values: 0x10}

      - {series: 'ember_memory_used_bytes{instance="bad"}', values: 95x10}
      - {series: 'ember_memory_max_bytes{instance="bad"}', values: 100x10}
      - {series: 'ember_evictable_keys{instance="bad"}', values: 0x10}
      - {series: 'ember_memory_used_bytes{instance="good"}', values: 95x10}
      - {series: 'ember_memory_max_bytes{instance="good"}', values: 0x10}
      - {series: 'ember_evictable_keys{instance="good"}', values: 0x10}
      - {series: 'ember_memory_used_bytes{instance="replica of a cache"}', values: 99x10}
      - {series: 'ember_memory_max_bytes{instance="replica of a cache"}', values: 100x10}
      - {series: 'ember_evictable_keys{instance="replica of a cache"}', values: 7x10}
      - {series: 'ember_evicted_keys_total{instance="replica of a cache"}', values: 0x10}
    alert_rule_test:
      - alertname: EmberLastVoterMajority
        eval_time: 9m
        exp_alerts:
          - exp_labels: {instance: bad, severity: critical}
            exp_annotations: {summary: "If one more voter fails, there is no failover."}
      - alertname: EmberNoReplicaInSync
        eval_time: 9m
        exp_alerts:
          - exp_labels: {instance: bad, severity: critical}
            exp_annotations: {summary: "Only bad has the latest writes of its shard."}
      - alertname: EmberMemoryNearLimit
        eval_time: 9m
        exp_alerts:
          - exp_labels: {instance: bad, severity: warning}
            exp_annotations: {summary: "bad uses over 90% of its memory limit."}

  # A shard is lost without full coverage, and the job has the name that Kubernetes's pods get.
  - interval: 1m
    input_series:
      - {series: 'up{job="pods", instance="lost"}', values: 1 0x9}
      - {series: 'ember_ready{job="pods", instance="lost"}', values: 1 stale}
      - {series: 'up{job="pods", instance="another program"}', values: 1 0x9}
      - {series: 'up{job="ember", instance="never seen"}', values: 0x10}

      - {series: 'up{job="pods", instance="survivor"}', values: 1x10}
      - {series: 'ember_ready{job="pods", instance="survivor"}', values: 1x10 stale}
      - {series: 'ember_cluster_ok{job="pods", instance="survivor"}', values: 1x10}
      - {series: 'ember_cluster_failed_nodes{job="pods", instance="survivor"}', values: 0 2x9}
      - {series: 'ember_cluster_failed_slots{job="pods", instance="survivor"}', values: 0 5461x4 0x4}
      - {series: 'ember_cluster_assigned_slots{job="pods", instance="survivor"}', values: 16384x7 10923x2}
    alert_rule_test:
      - alertname: EmberNodeUnreachable
        eval_time: 9m
        exp_alerts:
          - exp_labels: {job: pods, instance: lost, severity: warning}
            exp_annotations: {summary: "Prometheus cannot scrape lost."}
          - exp_labels: {job: ember, instance: never seen, severity: warning}
            exp_annotations: {summary: "Prometheus cannot scrape never seen."}
      - alertname: EmberNodeFailed
        eval_time: 9m
        exp_alerts:
          - exp_labels: {job: pods, instance: survivor, severity: warning}
            exp_annotations: {summary: "survivor finds that a member has failed. `embernode status` names it."}
      - alertname: EmberShardLost
        eval_time: 3m
        exp_alerts: &lost
          - exp_labels: {job: pods, instance: survivor, severity: critical}
            exp_annotations: {summary: "survivor finds slots whose primary has failed, or that have no owner."}
      - {alertname: EmberShardLost, eval_time: 7m, exp_alerts: []}
      - {alertname: EmberShardLost, eval_time: 10m, exp_alerts: *lost}
      - {alertname: EmberNoNodes, eval_time: 10m, exp_alerts: []}
      - alertname: EmberNoNodes
        eval_time: 14m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations: {summary: "Prometheus can scrape no node."}
  - interval: 1m
    input_series:
      - {series: 'ember_tls_certificate_ok{instance="bad"}', values: 0x20}
      - {series: 'ember_tls_certificate_expires_in_seconds{instance="bad"}', values: 600-60x20}
      - {series: 'ember_tls_certificate_ok{instance="good"}', values: 1x20}
      - {series: 'ember_tls_certificate_expires_in_seconds{instance="good"}', values: 3600-60x20}
    alert_rule_test:
      - alertname: EmberCertificateExpiring
        eval_time: 9m
        exp_alerts:
          - exp_labels: {instance: bad, severity: warning}
            exp_annotations: {summary: "A TLS certificate of bad is about to expire. Its log names it."}
      - alertname: EmberCertificateExpired
        eval_time: 11m
        exp_alerts:
          - exp_labels: {instance: bad, severity: critical}
            exp_annotations: {summary: "A TLS certificate of bad has expired. Renew it before any node restarts."}

  # Each restart of a rolling update makes the other nodes refuse a few messages.
  - interval: 1m
    input_series:
      - {series: 'ember_bus_refused_total{instance="bad"}', values: 0+3x20}
      - {series: 'ember_bus_unexpected_total{instance="bad"}', values: 0+3x20}
      - {series: 'ember_bus_refused_total{instance="good"}', values: 0+3x20}
      - {series: 'ember_bus_unexpected_total{instance="good"}', values: 0x20}
    alert_rule_test:
      - alertname: EmberBusMessagesRefused
        eval_time: 19m
        exp_alerts:
          - exp_labels: {instance: bad, severity: warning}
            exp_annotations: {summary: "A node has the wrong cluster secret, or another host sends to the bus port of bad."}

  - interval: 1m
    input_series:
      - {series: 'ember_member_slow{instance="primary", address="bad"}', values: 1x20}
      - {series: 'ember_member_slow{instance="primary", address="good"}', values: 0x15 1 0x4}
      - {series: 'ember_disk_free_bytes{instance="bad"}', values: 5x20}
      - {series: 'ember_disk_size_bytes{instance="bad"}', values: 100x20}
      - {series: 'ember_disk_free_bytes{instance="good"}', values: 50x20}
      - {series: 'ember_disk_size_bytes{instance="good"}', values: 100x20}
    alert_rule_test:
      - alertname: EmberMemberSlow
        eval_time: 19m
        exp_alerts:
          - exp_labels: {instance: primary, address: bad, severity: warning}
            exp_annotations: {summary: "bad is slow to store the writes of primary. Check its disk and its CPU."}
      - alertname: EmberDiskNearlyFull
        eval_time: 19m
        exp_alerts:
          - exp_labels: {instance: bad, severity: warning}
            exp_annotations: {summary: "The disk of bad is over 90% full."}
