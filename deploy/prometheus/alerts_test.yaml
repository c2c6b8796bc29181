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
      - {series: 'ember_evicted_keys_total{instance="bad"}', values: 0x10}
      - {series: 'ember_memory_used_bytes{instance="good"}', values: 95x10}
      - {series: 'ember_memory_max_bytes{instance="good"}', values: 0x10}
      - {series: 'ember_evicted_keys_total{instance="good"}', values: 0x10}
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
