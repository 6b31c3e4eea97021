# Run with: promtool test rules alerts_test.yaml
#
# Each case has two clusters, a and b, with the same name and the same instances in different
# namespaces. Cluster a has the problem for a while, and b stays just short of it. An entry without
# exp_alerts expects silence: before the alert is due, and after it has cleared.
rule_files: [alerts.yaml]
evaluation_interval: 1m

tests:
  # Cluster b loses only one of its nodes, and the node in c never joined a cluster.
  - name: DunlinClusterDown
    interval: 1m
    input_series:
      - &b-n1 {series: 'dunlin_cluster_info{namespace="b",instance="n1",cluster_name="dunlin",cluster_id="b",node_id="b1"}', values: 1x2000}
      - {series: 'dunlin_cluster_info{namespace="a",instance="n1",cluster_name="dunlin",cluster_id="a"}', values: 1x4 stale _x9 1x9}
      - {series: 'dunlin_cluster_info{namespace="b",instance="n2",cluster_name="dunlin",cluster_id="b"}', values: 1x4 stale}
      - {series: 'dunlin_cluster_info{namespace="c",instance="n1"}', values: 1 stale}
    alert_rule_test:
      - {alertname: DunlinClusterDown, eval_time: 6m}
      - alertname: DunlinClusterDown
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: critical, cluster_name: dunlin, cluster_id: a}
            exp_annotations:
              summary: No node of a cluster can be scraped.
              description: "Prometheus reaches no node of cluster dunlin."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinclusterdown
      - {alertname: DunlinClusterDown, eval_time: 16m}

  - name: DunlinClusterDown when nothing was ever scraped
    interval: 1m
    input_series:
      - {series: 'up{job="other"}', values: 1x9}
    alert_rule_test:
      - alertname: DunlinClusterDown
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: No node of a cluster can be scraped.
              description: "Prometheus reaches no node of any Dunlin cluster."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinclusterdown

  # In cluster b, one node is cut off.
  - name: DunlinQuorumLost
    interval: 1m
    input_series:
      - &a-n1 {series: 'dunlin_cluster_info{namespace="a",instance="n1",cluster_name="dunlin",cluster_id="a",node_id="a1"}', values: 1x2000}
      - *b-n1
      - &b-n2 {series: 'dunlin_cluster_info{namespace="b",instance="n2",cluster_name="dunlin",cluster_id="b",node_id="b2"}', values: 1x2000}
      - {series: 'dunlin_node_ranges_without_quorum{namespace="a",instance="n1"}', values: 0x4 340x9 0x9}
      - {series: 'dunlin_node_ranges_without_quorum{namespace="b",instance="n1"}', values: 1024x30}
      - {series: 'dunlin_node_ranges_without_quorum{namespace="b",instance="n2"}', values: 0x30}
    alert_rule_test:
      - {alertname: DunlinQuorumLost, eval_time: 6m}
      - alertname: DunlinQuorumLost
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: critical, cluster_name: dunlin, cluster_id: a}
            exp_annotations:
              summary: Quorum requests fail for some data.
              description: "At least 340 of the 1024 ranges of cluster dunlin have no quorum of live replicas."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinquorumlost
      - {alertname: DunlinQuorumLost, eval_time: 16m}

  # In cluster b, one node is cut off.
  - name: DunlinMajorityLost
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - *b-n2
      - {series: 'dunlin_cluster_live_voters{namespace="a",instance="n1"}', values: 4x4 2x9 3x9}
      - {series: 'dunlin_cluster_live_voters{namespace="b",instance="n1"}', values: 1x30}
      - {series: 'dunlin_cluster_voters{namespace="a",instance="n1"}', values: 4x30}
      - {series: 'dunlin_cluster_voters{namespace="b",instance="n1"}', values: 3x30}
      - {series: 'dunlin_cluster_live_voters{namespace="b",instance="n2"}', values: 2x30}
      - {series: 'dunlin_cluster_voters{namespace="b",instance="n2"}', values: 3x30}
    alert_rule_test:
      - {alertname: DunlinMajorityLost, eval_time: 6m}
      - alertname: DunlinMajorityLost
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: critical, cluster_name: dunlin, cluster_id: a}
            exp_annotations:
              summary: Members, schema and users cannot change.
              description: "Only 50% of the voters of cluster dunlin are alive."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinmajoritylost
      - {alertname: DunlinMajorityLost, eval_time: 16m}

  # The mistakes of cluster b's clients do not count.
  - name: DunlinRequestsFailing
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_coordinator_requests_total{namespace="a",instance="n1",outcome="ok"}', values: 0+950x40}
      - {series: 'dunlin_coordinator_requests_total{namespace="b",instance="n1",outcome="ok"}', values: 0+995x40}
      - {series: 'dunlin_coordinator_requests_total{namespace="a",instance="n1",outcome="failed"}', values: 0+50x20 1000x20}
      - {series: 'dunlin_coordinator_requests_total{namespace="b",instance="n1",outcome="failed"}', values: 0+5x40}
      - {series: 'dunlin_coordinator_requests_total{namespace="b",instance="n1",outcome="invalid"}', values: 0+900x40}
    alert_rule_test:
      - {alertname: DunlinRequestsFailing, eval_time: 4m}
      - alertname: DunlinRequestsFailing
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: critical, cluster_name: dunlin, cluster_id: a}
            exp_annotations:
              summary: More than 1% of requests fail.
              description: "5% of the requests to cluster dunlin fail."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinrequestsfailing
      - {alertname: DunlinRequestsFailing, eval_time: 30m}

  # Node b2 runs, although one member does not reach it.
  - name: DunlinNodeDown
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - *b-n2
      - {series: 'dunlin_peer_up{namespace="a",instance="n1",peer="a2",address="10.0.0.2:7481"}', values: 1x4 0x9 1x9}
      - {series: 'dunlin_peer_up{namespace="b",instance="n1",peer="b2",address="10.0.0.2:7481"}', values: 0x30}
      - {series: 'dunlin_peer_up{namespace="b",instance="n2",peer="b2",address="10.0.0.2:7481"}', values: 1x30}
    alert_rule_test:
      - {alertname: DunlinNodeDown, eval_time: 9m}
      - alertname: DunlinNodeDown
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, peer: a2, address: "10.0.0.2:7481"}
            exp_annotations:
              summary: A node is down.
              description: "No node of cluster dunlin reaches the member at 10.0.0.2:7481 (a2)."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinnodedown
      - {alertname: DunlinNodeDown, eval_time: 16m}

  # Node b2 is down, which has its own alert.
  - name: DunlinPeerUnreachable
    interval: 1m
    input_series:
      - *a-n1
      - &a-n2 {series: 'dunlin_cluster_info{namespace="a",instance="n2",cluster_name="dunlin",cluster_id="a",node_id="a2"}', values: 1x2000}
      - *b-n1
      - {series: 'dunlin_peer_up{namespace="a",instance="n1",peer="a2",address="10.0.0.2:7481"}', values: 1x4 0x9 1x9}
      - {series: 'dunlin_peer_up{namespace="a",instance="n2",peer="a2",address="10.0.0.2:7481"}', values: 1x30}
      - {series: 'dunlin_peer_up{namespace="b",instance="n1",peer="b2",address="10.0.0.2:7481"}', values: 0x30}
    alert_rule_test:
      - {alertname: DunlinPeerUnreachable, eval_time: 9m}
      - alertname: DunlinPeerUnreachable
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, peer: a2, address: "10.0.0.2:7481"}
            exp_annotations:
              summary: A node runs, but some members do not reach it.
              description: "1 of the nodes of cluster dunlin cannot reach the member at 10.0.0.2:7481."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinpeerunreachable
      - {alertname: DunlinPeerUnreachable, eval_time: 16m}

  - name: DunlinNodeNotReady
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_node_ready{namespace="a",instance="n1"}', values: 1x4 0x9 1x9}
      - {series: 'dunlin_node_ready{namespace="b",instance="n1"}', values: 1x25}
    alert_rule_test:
      - {alertname: DunlinNodeNotReady, eval_time: 9m}
      - alertname: DunlinNodeNotReady
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, namespace: a, instance: n1}
            exp_annotations:
              summary: A node runs, but is not ready.
              description: "n1 fails its readiness check."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinnodenotready
      - {alertname: DunlinNodeNotReady, eval_time: 16m}

  # Other programs export this metric too.
  - name: DunlinNodeRestarting
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'process_start_time_seconds{namespace="a",instance="n1"}', values: 1 2 3 4 5x60}
      - {series: 'process_start_time_seconds{namespace="b",instance="n1"}', values: 1 2 3 4x60}
      - {series: 'process_start_time_seconds{namespace="other",instance="n1"}', values: 1+1x60}
    alert_rule_test:
      - {alertname: DunlinNodeRestarting, eval_time: 3m}
      - alertname: DunlinNodeRestarting
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, namespace: a, instance: n1}
            exp_annotations:
              summary: A node keeps restarting.
              description: "n1 has restarted 4 times in 30 minutes."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinnoderestarting
      - {alertname: DunlinNodeRestarting, eval_time: 40m}

  - name: DunlinNodeNotMonitored
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_peer_up{namespace="a",instance="n1",peer="a1",address="10.0.0.1:7481"}', values: 1x40}
      - {series: 'dunlin_peer_up{namespace="a",instance="n1",peer="a2",address="10.0.0.2:7481"}', values: 1x40}
      - {series: 'dunlin_peer_up{namespace="b",instance="n1",peer="b2",address="10.0.0.2:7481"}', values: 0x40}
      - {series: 'dunlin_cluster_info{namespace="a",instance="n2",cluster_name="dunlin",cluster_id="a",node_id="a2"}', values: _x20 1x20}
    alert_rule_test:
      - {alertname: DunlinNodeNotMonitored, eval_time: 14m}
      - alertname: DunlinNodeNotMonitored
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, peer: a2, address: "10.0.0.2:7481"}
            exp_annotations:
              summary: A live node is not scraped.
              description: "The member of cluster dunlin at 10.0.0.2:7481 is alive, but no alert covers it."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinnodenotmonitored
      - {alertname: DunlinNodeNotMonitored, eval_time: 21m}

  - name: DunlinDiskFull
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_storage_disk_free_bytes{namespace="a",instance="n1"}', values: 4096x4 1024x4 4096x4}
      - {series: 'dunlin_storage_disk_free_bytes{namespace="b",instance="n1"}', values: 2049x15}
      - {series: 'dunlin_storage_disk_reserve_bytes{namespace="a",instance="n1"}', values: 2048x15}
      - {series: 'dunlin_storage_disk_reserve_bytes{namespace="b",instance="n1"}', values: 2048x15}
    alert_rule_test:
      - {alertname: DunlinDiskFull, eval_time: 5m}
      - alertname: DunlinDiskFull
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, cluster_name: dunlin, cluster_id: a, namespace: a, instance: n1}
            exp_annotations:
              summary: A node refuses writes because its disk is full.
              description: "n1 has only 1kiB free, which it reserves for compactions."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlindiskfull
      - {alertname: DunlinDiskFull, eval_time: 11m}

  - name: DunlinDiskLow
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_storage_disk_free_bytes{namespace="a",instance="n1"}', values: 80x20 500x9}
      - {series: 'dunlin_storage_disk_free_bytes{namespace="b",instance="n1"}', values: 110x30}
      - {series: 'dunlin_storage_disk_total_bytes{namespace="a",instance="n1"}', values: 1000x30}
      - {series: 'dunlin_storage_disk_total_bytes{namespace="b",instance="n1"}', values: 1000x30}
    alert_rule_test:
      - {alertname: DunlinDiskLow, eval_time: 14m}
      - alertname: DunlinDiskLow
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, namespace: a, instance: n1}
            exp_annotations:
              summary: A disk is more than 90% full.
              description: "8% of the disk of n1 is free."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlindisklow
      - {alertname: DunlinDiskLow, eval_time: 22m}

  - name: DunlinDiskSlow
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_storage_slow_disk_ratio{namespace="a",instance="n1"}', values: 0x1 1x4 0x4}
      - {series: 'dunlin_storage_slow_disk_ratio{namespace="b",instance="n1"}', values: 0.4x2 1 0.4x7}
    alert_rule_test:
      - {alertname: DunlinDiskSlow, eval_time: 3m}
      - alertname: DunlinDiskSlow
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, namespace: a, instance: n1}
            exp_annotations:
              summary: A disk hangs, or is very slow.
              description: "n1 waits for slow disk operations 100% of the time."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlindiskslow
      - {alertname: DunlinDiskSlow, eval_time: 8m}

  - name: DunlinDiskFilling
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_storage_disk_free_bytes{namespace="a",instance="n1"}', values: 1600-1x100 9000x30}
      - {series: 'dunlin_storage_disk_free_bytes{namespace="b",instance="n1"}', values: 1900-1x130}
      - {series: 'dunlin_storage_disk_reserve_bytes{namespace="a",instance="n1"}', values: 200x130}
      - {series: 'dunlin_storage_disk_reserve_bytes{namespace="b",instance="n1"}', values: 200x130}
    alert_rule_test:
      - {alertname: DunlinDiskFilling, eval_time: 59m}
      - alertname: DunlinDiskFilling
        eval_time: 70m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, namespace: a, instance: n1}
            exp_annotations:
              summary: A disk will be full within a day.
              description: "At the rate of the last 6 hours, n1 will refuse writes within 24 hours."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlindiskfilling
      - {alertname: DunlinDiskFilling, eval_time: 120m}

  - name: DunlinRangesQuarantined
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_replica_quarantined_ranges{namespace="a",instance="n1"}', values: 0x4 2x19 0x9}
      - {series: 'dunlin_replica_quarantined_ranges{namespace="b",instance="n1"}', values: 0x35}
    alert_rule_test:
      - {alertname: DunlinRangesQuarantined, eval_time: 19m}
      - alertname: DunlinRangesQuarantined
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, namespace: a, instance: n1}
            exp_annotations:
              summary: Damaged data has not been repaired.
              description: "n1 has damaged data in 2 of its ranges."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinrangesquarantined
      - {alertname: DunlinRangesQuarantined, eval_time: 26m}

  # Cluster b votes again just in time.
  - name: DunlinRangesNotVoting
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_replica_nonvoting_ranges{namespace="a",instance="n1"}', values: 0x4 1024x9 3x9 0x9}
      - {series: 'dunlin_replica_nonvoting_ranges{namespace="b",instance="n1"}', values: 0x4 1024x14 0x14}
    alert_rule_test:
      - {alertname: DunlinRangesNotVoting, eval_time: 19m}
      - alertname: DunlinRangesNotVoting
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, namespace: a, instance: n1}
            exp_annotations:
              summary: A replica takes no part in conditional writes after damage.
              description: "n1 does not vote in 3 of the 1024 ranges."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinrangesnotvoting
      - {alertname: DunlinRangesNotVoting, eval_time: 26m}

  - name: DunlinDataLost
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_antientropy_lost_ranges_total{namespace="a",instance="n1"}', values: 0x4 2x4 0x9}
      - {series: 'dunlin_antientropy_lost_ranges_total{namespace="b",instance="n1"}', values: 0x20}
    alert_rule_test:
      - {alertname: DunlinDataLost, eval_time: 4m}
      - alertname: DunlinDataLost
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, cluster_name: dunlin, cluster_id: a, namespace: a, instance: n1}
            exp_annotations:
              summary: Data is lost on every replica.
              description: "n1 knows no intact copy of some rows in 2 ranges, after damage or a recovery."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlindatalost
      - {alertname: DunlinDataLost, eval_time: 11m}

  - name: DunlinDataPossiblyLost
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_antientropy_possibly_lost_ranges_total{namespace="a",instance="n1"}', values: 0x4 2x4 0x9}
      - {series: 'dunlin_antientropy_possibly_lost_ranges_total{namespace="b",instance="n1"}', values: 0x20}
    alert_rule_test:
      - {alertname: DunlinDataPossiblyLost, eval_time: 4m}
      - alertname: DunlinDataPossiblyLost
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, namespace: a, instance: n1}
            exp_annotations:
              summary: All replicas were damaged among the same keys.
              description: "n1 may have lost rows in 2 of its ranges."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlindatapossiblylost
      - {alertname: DunlinDataPossiblyLost, eval_time: 11m}

  - name: DunlinReadErrors
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_storage_read_error_age_seconds{namespace="a",instance="n1",file="rows/000123.sst"}', values: _x5 10+60x30}
      - {series: 'dunlin_storage_read_error_age_seconds{namespace="b",instance="n1",file="rows/000007.sst"}', values: 3600+60x35}
    alert_rule_test:
      - {alertname: DunlinReadErrors, eval_time: 4m}
      - alertname: DunlinReadErrors
        eval_time: 19m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, namespace: a, instance: n1, file: rows/000123.sst}
            exp_annotations:
              summary: A disk cannot read part of a file.
              description: "n1 has failed to read rows/000123.sst in the last 15 minutes."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinreaderrors
      - {alertname: DunlinReadErrors, eval_time: 21m}

  - name: DunlinStorageErrors
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_storage_background_errors_total{namespace="a",instance="n1"}', values: 0x4 1x80}
      - {series: 'dunlin_storage_background_errors_total{namespace="b",instance="n1"}', values: 3x85}
    alert_rule_test:
      - {alertname: DunlinStorageErrors, eval_time: 4m}
      - alertname: DunlinStorageErrors
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, namespace: a, instance: n1}
            exp_annotations:
              summary: Flushes or compactions fail.
              description: "A flush or compaction failed on n1 in the last hour."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinstorageerrors
      - {alertname: DunlinStorageErrors, eval_time: 70m}

  # Only one node's stale replica shows the group audit as behind.
  - name: DunlinGroupStalled
    interval: 1m
    input_series:
      - *a-n1
      - *a-n2
      - {series: 'dunlin_group_progress_age_seconds{namespace="a",instance="n1",consumer_group="billing"}', values: 0+60x70 5x9}
      - {series: 'dunlin_group_progress_age_seconds{namespace="a",instance="n1",consumer_group="audit"}', values: 0+60x80}
      - {series: 'dunlin_group_progress_age_seconds{namespace="a",instance="n2",consumer_group="audit"}', values: 5x80}
    alert_rule_test:
      - {alertname: DunlinGroupStalled, eval_time: 15m}
      - alertname: DunlinGroupStalled
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, consumer_group: billing}
            exp_annotations:
              summary: A consumer group makes no progress.
              description: "A part of group billing in cluster dunlin has not moved for 16m 0s."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlingroupstalled
      - {alertname: DunlinGroupStalled, eval_time: 75m}

  # Only one node's stale replica shows the group audit as behind.
  - name: DunlinGroupLagging
    interval: 1m
    input_series:
      - *a-n1
      - *a-n2
      - {series: 'dunlin_group_lag_seconds{namespace="a",instance="n1",consumer_group="billing"}', values: 0+60x70 5x9}
      - {series: 'dunlin_group_lag_seconds{namespace="a",instance="n1",consumer_group="audit"}', values: 0+60x80}
      - {series: 'dunlin_group_lag_seconds{namespace="a",instance="n2",consumer_group="audit"}', values: 5x80}
    alert_rule_test:
      - {alertname: DunlinGroupLagging, eval_time: 65m}
      - alertname: DunlinGroupLagging
        eval_time: 66m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, consumer_group: billing}
            exp_annotations:
              summary: A consumer group is more than an hour behind.
              description: "Group billing in cluster dunlin is 1h 6m 0s behind."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlingrouplagging
      - {alertname: DunlinGroupLagging, eval_time: 75m}

  - name: DunlinGroupLagging after a seek
    interval: 1m
    input_series:
      - *a-n1
      - {series: 'dunlin_group_lag_seconds{namespace="a",instance="n1",consumer_group="billing"}', values: 86400+60x70}
      - {series: 'dunlin_group_seek_age_seconds{namespace="a",instance="n1",consumer_group="billing"}', values: 0+60x70}
    alert_rule_test:
      - {alertname: DunlinGroupLagging, eval_time: 65m}
      - alertname: DunlinGroupLagging
        eval_time: 66m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, consumer_group: billing}
            exp_annotations:
              summary: A consumer group is more than an hour behind.
              description: "Group billing in cluster dunlin is 1d 1h 6m 0s behind."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlingrouplagging

  # The group is paused for 100 minutes, and its events are kept for three hours. It never catches up.
  - name: DunlinGroupPausedTooLong
    interval: 1m
    input_series:
      - {series: 'dunlin_cluster_info{namespace="a",instance="n1",cluster_name="dunlin",cluster_id="a"}', values: 1x200}
      - {series: 'dunlin_group_paused{namespace="a",instance="n1",consumer_group="billing"}', values: 1x100 0x99}
      - {series: 'dunlin_group_lag_seconds{namespace="a",instance="n1",consumer_group="billing"}', values: 0+60x200}
      - {series: 'dunlin_group_progress_age_seconds{namespace="a",instance="n1",consumer_group="billing"}', values: 0+60x100 5x99}
      - {series: 'dunlin_group_retention_seconds{namespace="a",instance="n1",consumer_group="billing"}', values: 10800x200}
    alert_rule_test:
      - {alertname: DunlinGroupStalled, eval_time: 90m}
      - {alertname: DunlinGroupLagging, eval_time: 90m}
      - {alertname: DunlinGroupPausedTooLong, eval_time: 95m}
      - alertname: DunlinGroupPausedTooLong
        eval_time: 99m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, consumer_group: billing}
            exp_annotations:
              summary: Retention will soon reach the events that wait for a paused consumer group.
              description: "Group billing in cluster dunlin is paused, and behind by 55% of its retention period."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlingrouppausedtoolong
      - {alertname: DunlinGroupPausedTooLong, eval_time: 102m}
      - {alertname: DunlinGroupLagging, eval_time: 160m}
      - alertname: DunlinGroupLagging
        eval_time: 180m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, consumer_group: billing}
            exp_annotations:
              summary: A consumer group is more than an hour behind.
              description: "Group billing in cluster dunlin is 3h 0m 0s behind."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlingrouplagging

  # The letters of the group old are in a stream that the group does not know. Those of audit were replayed.
  - name: DunlinGroupHasDeadLetters
    interval: 1m
    input_series:
      - {series: 'dunlin_cluster_info{namespace="a",instance="n1",cluster_name="dunlin",cluster_id="a"}', values: 1x200}
      - {series: 'dunlin_group_dead_letters{namespace="a",instance="n1",consumer_group="billing",state="waiting"}', values: 0x9 38x20 0x9}
      - {series: 'dunlin_group_dead_letters_unnamed{namespace="a",instance="n1",consumer_group="billing"}', values: 0x40}
      - {series: 'dunlin_group_dead_letters{namespace="a",instance="n1",consumer_group="audit",state="waiting"}', values: 0x40}
      - {series: 'dunlin_group_dead_letters{namespace="a",instance="n1",consumer_group="audit",state="replayed"}', values: 7x40}
      - {series: 'dunlin_group_dead_letters_unnamed{namespace="a",instance="n1",consumer_group="old"}', values: 0x9 1x20 0x9}
    alert_rule_test:
      - {alertname: DunlinGroupHasDeadLetters, eval_time: 14m}
      - alertname: DunlinGroupHasDeadLetters
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, consumer_group: billing}
            exp_annotations:
              summary: A consumer group has set events aside, and nobody has replayed them.
              description: "Group billing in cluster dunlin has dead letters that wait: at least 38."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlingrouphasdeadletters
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, consumer_group: old}
            exp_annotations:
              summary: A consumer group has set events aside, and nobody has replayed them.
              description: "Group old in cluster dunlin has dead letters that wait: at least 1."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlingrouphasdeadletters
      - {alertname: DunlinGroupHasDeadLetters, eval_time: 35m}

  # One node's replica is stale. A seek ends the notice of the group audit, and time that of billing.
  - name: DunlinGroupOvertaken
    interval: 1m
    input_series:
      - {series: 'dunlin_cluster_info{namespace="a",instance="n1",cluster_name="dunlin",cluster_id="a"}', values: 1x1460}
      - {series: 'dunlin_cluster_info{namespace="a",instance="n2",cluster_name="dunlin",cluster_id="a"}', values: 1x1460}
      - {series: 'dunlin_group_overtaken_seconds{namespace="a",instance="n1",consumer_group="billing"}', values: 0x9 600x1450}
      - {series: 'dunlin_group_overtaken_seconds{namespace="a",instance="n2",consumer_group="billing"}', values: 0x1460}
      - {series: 'dunlin_group_overtaken_seconds{namespace="a",instance="n1",consumer_group="audit"}', values: 0x9 600x5 0x1440}
    alert_rule_test:
      - {alertname: DunlinGroupOvertaken, eval_time: 9m}
      - alertname: DunlinGroupOvertaken
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, consumer_group: billing}
            exp_annotations:
              summary: A consumer group has lost events to retention, or may have.
              description: "Events expired while group billing in cluster dunlin was behind, 10m 0s ago."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlingroupovertaken
      - {alertname: DunlinGroupOvertaken, eval_time: 24h11m}

  # Cluster b has never had a backup, which has its own alert.
  - name: DunlinBackupOld
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_backup_last_success_seconds{namespace="a",instance="n1"}', values: 60x1600 96000x20}
      - {series: 'dunlin_backup_last_success_seconds{namespace="b",instance="n1"}', values: 0x1620}
    alert_rule_test:
      - {alertname: DunlinBackupOld, eval_time: 1560m}
      - alertname: DunlinBackupOld
        eval_time: 1581m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a}
            exp_annotations:
              summary: The last backup is more than 26 hours old.
              description: "The last backup of cluster dunlin finished 1d 2h 20m 0s ago."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinbackupold
      - {alertname: DunlinBackupOld, eval_time: 1610m}

  - name: DunlinBackupDamaged
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_backup_last_damage_seconds{namespace="a",instance="n1"}', values: 0x9 600x30}
      - {series: 'dunlin_backup_last_damage_seconds{namespace="b",instance="n1"}', values: 0x40}
    alert_rule_test:
      - {alertname: DunlinBackupDamaged, eval_time: 9m}
      - alertname: DunlinBackupDamaged
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a}
            exp_annotations:
              summary: Earlier backups have damage that could not be repaired.
              description: "A backup of cluster dunlin found damage in earlier backups, which do not restore whole."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinbackupdamaged

  - name: DunlinBackupMissing
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_backup_last_success_seconds{namespace="a",instance="n1"}', values: 0x1600 96000x20}
      - {series: 'dunlin_backup_last_success_seconds{namespace="b",instance="n1"}', values: 60x1620}
      # A node that is no member yet has nothing to back up.
      - {series: 'dunlin_cluster_info{namespace="c",instance="n1"}', values: 1x1620}
      - {series: 'dunlin_backup_last_success_seconds{namespace="c",instance="n1"}', values: 0x1620}
    alert_rule_test:
      - {alertname: DunlinBackupMissing, eval_time: 1559m}
      - alertname: DunlinBackupMissing
        eval_time: 1560m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a}
            exp_annotations:
              summary: A cluster has never been backed up.
              description: "Cluster dunlin has no record of a backup."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinbackupmissing
      - {alertname: DunlinBackupMissing, eval_time: 1610m}

  - name: DunlinHintsOld
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_peer_hint_age_seconds{namespace="a",instance="n1",peer="a2",address="10.0.0.2:7481"}', values: 0+60x70 0x9}
      - {series: 'dunlin_peer_hint_age_seconds{namespace="b",instance="n1",peer="b2",address="10.0.0.2:7481"}', values: 3500x80}
    alert_rule_test:
      - {alertname: DunlinHintsOld, eval_time: 65m}
      - alertname: DunlinHintsOld
        eval_time: 66m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, peer: a2, address: "10.0.0.2:7481"}
            exp_annotations:
              summary: A replica has been missing writes for over an hour.
              description: "Writes for the member of cluster dunlin at 10.0.0.2:7481 have waited 1h 6m 0s."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinhintsold
      - {alertname: DunlinHintsOld, eval_time: 72m}

  - name: DunlinRepairLagging
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_antientropy_oldest_unverified_seconds{namespace="a",instance="n1"}', values: 14000x4 18000x19 14000x9}
      - {series: 'dunlin_antientropy_oldest_unverified_seconds{namespace="b",instance="n1"}', values: 14000x35}
    alert_rule_test:
      - {alertname: DunlinRepairLagging, eval_time: 19m}
      - alertname: DunlinRepairLagging
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a}
            exp_annotations:
              summary: Replicas have not been compared for over 4 hours.
              description: "A range of cluster dunlin has not been verified for 5h 0m 0s."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinrepairlagging
      - {alertname: DunlinRepairLagging, eval_time: 26m}

  - name: DunlinRetentionOverdue
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_retention_overdue_seconds{namespace="a",instance="n1"}', values: 7000x4 10800x9 0x9}
      - {series: 'dunlin_retention_overdue_seconds{namespace="b",instance="n1"}', values: 7000x25}
    alert_rule_test:
      - {alertname: DunlinRetentionOverdue, eval_time: 9m}
      - alertname: DunlinRetentionOverdue
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a}
            exp_annotations:
              summary: Events past their retention period are not being deleted.
              description: "The retention rules of cluster dunlin have been overdue for 3h 0m 0s."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinretentionoverdue
      - {alertname: DunlinRetentionOverdue, eval_time: 16m}

  - name: DunlinRetentionShortened
    interval: 1m
    input_series:
      - *a-n1
      - {series: 'dunlin_retention_kept_seconds{namespace="a",instance="n1",keyspace="ks",table="month"}', values: 2592000x4 864000x9 2592000x9}
      - {series: 'dunlin_retention_period_seconds{namespace="a",instance="n1",keyspace="ks",table="month"}', values: 2592000x25}
      - {series: 'dunlin_retention_minimum_seconds{namespace="a",instance="n1",keyspace="ks",table="month"}', values: 259200x25}
      - {series: 'dunlin_retention_kept_seconds{namespace="a",instance="n1",keyspace="ks",table="unlimited"}', values: 864000x4 432000x9 864000x9}
      - {series: 'dunlin_retention_period_seconds{namespace="a",instance="n1",keyspace="ks",table="unlimited"}', values: Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf}
      - {series: 'dunlin_retention_minimum_seconds{namespace="a",instance="n1",keyspace="ks",table="unlimited"}', values: 259200x25}
    alert_rule_test:
      - {alertname: DunlinRetentionShortened, eval_time: 9m}
      - alertname: DunlinRetentionShortened
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, keyspace: ks, table: month}
            exp_annotations:
              summary: A size limit has dropped data early.
              description: "ks.month of cluster dunlin keeps only the last 10d 0h 0m 0s."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinretentionshortened
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, keyspace: ks, table: unlimited}
            exp_annotations:
              summary: A size limit has dropped data early.
              description: "ks.unlimited of cluster dunlin keeps only the last 5d 0h 0m 0s."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinretentionshortened
      - {alertname: DunlinRetentionShortened, eval_time: 16m}

  - name: DunlinDiskOverLimit
    interval: 1m
    input_series:
      - *a-n1
      - {series: 'dunlin_retention_disk_over_limit{namespace="a",instance="n1",keyspace="ks",table="month"}', values: 0x4 1x14 0x9}
    alert_rule_test:
      - {alertname: DunlinDiskOverLimit, eval_time: 14m}
      - alertname: DunlinDiskOverLimit
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, namespace: a, instance: n1, keyspace: ks, table: month}
            exp_annotations:
              summary: A disk stays over a table's size limit.
              description: "n1 is over the size limit of ks.month, and no window can be dropped for it."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlindiskoverlimit
      - {alertname: DunlinDiskOverLimit, eval_time: 21m}

  - name: DunlinSizeLimitStopped
    interval: 1m
    input_series:
      - *a-n1
      - {series: 'dunlin_retention_size_limit_stopped{namespace="a",instance="n1",keyspace="ks",table="month"}', values: 0x4 1x4 0x9}
    alert_rule_test:
      - {alertname: DunlinSizeLimitStopped, eval_time: 6m}
      - alertname: DunlinSizeLimitStopped
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, namespace: a, instance: n1, keyspace: ks, table: month}
            exp_annotations:
              summary: A size limit has stopped, because dropping windows freed too little space.
              description: "n1 drops no more windows of ks.month. Snapshots of its volume probably keep the dropped files."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinsizelimitstopped
      - {alertname: DunlinSizeLimitStopped, eval_time: 11m}

  - name: DunlinTombstoneGCBlocked
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_purge_longest_blocked_seconds{namespace="a",instance="n1"}', values: 21000x4 25200x9 21000x9}
      - {series: 'dunlin_purge_longest_blocked_seconds{namespace="b",instance="n1"}', values: 21000x25}
    alert_rule_test:
      - {alertname: DunlinTombstoneGCBlocked, eval_time: 9m}
      - alertname: DunlinTombstoneGCBlocked
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a}
            exp_annotations:
              summary: Deleted data is not being removed from disks.
              description: "Tombstone GC in cluster dunlin has been blocked for 7h 0m 0s."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlintombstonegcblocked
      - {alertname: DunlinTombstoneGCBlocked, eval_time: 16m}

  - name: DunlinBatchlogStuck
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_batchlog_oldest_age_seconds{namespace="a",instance="n1"}', values: 800x4 1200x9 800x9}
      - {series: 'dunlin_batchlog_oldest_age_seconds{namespace="b",instance="n1"}', values: 800x25}
    alert_rule_test:
      - {alertname: DunlinBatchlogStuck, eval_time: 9m}
      - alertname: DunlinBatchlogStuck
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, namespace: a, instance: n1}
            exp_annotations:
              summary: A logged batch cannot be finished.
              description: "A batch has been in the batchlog of n1 for 20m 0s."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinbatchlogstuck
      - {alertname: DunlinBatchlogStuck, eval_time: 16m}

  - name: DunlinProposalPending
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_replica_oldest_pending_proposal_seconds{namespace="a",instance="n1"}', values: 2x4 1200x9 0x9}
      - {series: 'dunlin_replica_oldest_pending_proposal_seconds{namespace="b",instance="n1"}', values: 200x25}
    alert_rule_test:
      - {alertname: DunlinProposalPending, eval_time: 9m}
      - alertname: DunlinProposalPending
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, namespace: a, instance: n1}
            exp_annotations:
              summary: A conditional write cannot be completed.
              description: "A conditional write has been pending on n1 for 20m 0s."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinproposalpending
      - {alertname: DunlinProposalPending, eval_time: 16m}

  - name: DunlinBatchAbandoned
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_batchlog_batches_total{namespace="a",instance="n1",outcome="given_up"}', values: 0x4 1x80}
      - {series: 'dunlin_batchlog_batches_total{namespace="b",instance="n1",outcome="given_up"}', values: 3x85}
    alert_rule_test:
      - {alertname: DunlinBatchAbandoned, eval_time: 4m}
      - alertname: DunlinBatchAbandoned
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, namespace: a, instance: n1, outcome: given_up}
            exp_annotations:
              summary: A node could not replay a logged batch.
              description: "n1 left a logged batch to its other batchlog replica."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinbatchabandoned
      - {alertname: DunlinBatchAbandoned, eval_time: 70m}

  - name: DunlinTopologyChangeStuck
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_cluster_topology_changing{namespace="a",instance="n1"}', values: 1x30 0x9}
      - {series: 'dunlin_cluster_topology_changing{namespace="b",instance="n1"}', values: 1x40}
      - {series: 'dunlin_rebalance_complete_ranges{namespace="a",instance="n1"}', values: 0+10x3 30x40}
      - {series: 'dunlin_rebalance_complete_ranges{namespace="b",instance="n1"}', values: 0+1x40}
    alert_rule_test:
      - {alertname: DunlinTopologyChangeStuck, eval_time: 18m}
      - alertname: DunlinTopologyChangeStuck
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a}
            exp_annotations:
              summary: A topology change makes no progress.
              description: "No node of cluster dunlin has received a range for 15 minutes."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlintopologychangestuck
      - {alertname: DunlinTopologyChangeStuck, eval_time: 31m}

  - name: DunlinTooFewNodes
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_cluster_replica_shortages{namespace="a",instance="n1"}', values: 0x4 1x34 0x9}
      - {series: 'dunlin_cluster_replica_shortages{namespace="b",instance="n1"}', values: 0x50}
    alert_rule_test:
      - {alertname: DunlinTooFewNodes, eval_time: 34m}
      - alertname: DunlinTooFewNodes
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a}
            exp_annotations:
              summary: A keyspace needs more replicas than there are nodes.
              description: "Cluster dunlin keeps fewer copies of some data than its replication factor says."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlintoofewnodes
      - {alertname: DunlinTooFewNodes, eval_time: 41m}

  - name: DunlinRepairDisabled
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_antientropy_oldest_unverified_seconds{namespace="a",instance="n1"}', values: _x20 5x9}
      - {series: 'dunlin_antientropy_oldest_unverified_seconds{namespace="b",instance="n1"}', values: 5x30}
    alert_rule_test:
      - {alertname: DunlinRepairDisabled, eval_time: 14m}
      - alertname: DunlinRepairDisabled
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, namespace: a, instance: n1}
            exp_annotations:
              summary: Anti-entropy is turned off.
              description: "n1 neither repairs its replicas nor removes tombstones."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinrepairdisabled
      - {alertname: DunlinRepairDisabled, eval_time: 22m}

  - name: DunlinClockSkewed
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_node_clock_skewed{namespace="a",instance="n1"}', values: 0x4 1x5 0x9}
      - {series: 'dunlin_node_clock_skewed{namespace="b",instance="n1"}', values: 0x21}
    alert_rule_test:
      - {alertname: DunlinClockSkewed, eval_time: 5m}
      - alertname: DunlinClockSkewed
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, cluster_name: dunlin, cluster_id: a, namespace: a, instance: n1}
            exp_annotations:
              summary: A node refuses writes because its clock is wrong.
              description: "The clock of n1 is not confirmed by its peers."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinclockskewed
      - {alertname: DunlinClockSkewed, eval_time: 12m}

  - name: DunlinClockIgnored
    interval: 1m
    input_series:
      - *a-n1
      - {series: 'dunlin_node_clock_jump_seconds{namespace="a",instance="n1"}', values: 0x4 -3600x5 0x9}
    alert_rule_test:
      - {alertname: DunlinClockIgnored, eval_time: 6m}
      - alertname: DunlinClockIgnored
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, namespace: a, instance: n1}
            exp_annotations:
              summary: A node does not use its machine's clock.
              description: "The clock of n1 is 1h 0m 0s away from the cluster's time."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinclockignored
      - {alertname: DunlinClockIgnored, eval_time: 12m}

  - name: DunlinDeletionLags
    interval: 1m
    input_series:
      - *a-n1
      - {series: 'dunlin_node_clock_lag_seconds{namespace="a",instance="n1"}', values: 60x4 3600x5 90000x9}
    alert_rule_test:
      - {alertname: DunlinDeletionLags, eval_time: 6m}
      - alertname: DunlinDeletionLags
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, namespace: a, instance: n1}
            exp_annotations:
              summary: Deletion lags, after a leap of the clocks or an outage of all nodes.
              description: "n1 deletes by a time that is 1h 0m 0s behind its clock. Check that clock within a day."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlindeletionlags
      - {alertname: DunlinDeletionLags, eval_time: 12m}

  - name: DunlinClockLeap
    interval: 1m
    input_series:
      - *a-n1
      - {series: 'dunlin_node_clock_lag_seconds{namespace="a",instance="n1"}', values: 3600x4 172800x5 0x9}
    alert_rule_test:
      - {alertname: DunlinClockLeap, eval_time: 6m}
      - alertname: DunlinClockLeap
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: critical, cluster_name: dunlin, cluster_id: a, namespace: a, instance: n1}
            exp_annotations:
              summary: The clocks are over a day past the cluster's uptime.
              description: "n1 deletes by a time that is 2d 0h 0m 0s behind its clock. Correct the clocks within a day, or run dunlin clock confirm."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinclockleap
      - {alertname: DunlinClockLeap, eval_time: 12m}

  - name: DunlinTimestampsLead
    interval: 1m
    input_series:
      - *a-n1
      - {series: 'dunlin_node_clock_lead_seconds{namespace="a",instance="n1"}', values: 2x4 3600x5 0x9}
    alert_rule_test:
      - {alertname: DunlinTimestampsLead, eval_time: 6m}
      - alertname: DunlinTimestampsLead
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, namespace: a, instance: n1}
            exp_annotations:
              summary: Write timestamps are ahead of the clocks, which were set back.
              description: "The timestamps of n1 have a lead of 1h 0m 0s, which ends by itself after ten times as long."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlintimestampslead
      - {alertname: DunlinTimestampsLead, eval_time: 12m}

  - name: DunlinFenceInTheFuture
    interval: 1m
    input_series:
      - *a-n1
      - {series: 'dunlin_node_clock_fence_ahead_seconds{namespace="a",instance="n1"}', values: 0x4 3600x5 0x9}
    alert_rule_test:
      - {alertname: DunlinFenceInTheFuture, eval_time: 6m}
      - alertname: DunlinFenceInTheFuture
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, namespace: a, instance: n1}
            exp_annotations:
              summary: A write fence is ahead of the clock.
              description: "The write fence of n1 is 1h 0m 0s in the future: its clock is behind, or deletion has followed a wrong time."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinfenceinthefuture
      - {alertname: DunlinFenceInTheFuture, eval_time: 12m}

  # The last offset of a peer that is gone does not count.
  - name: DunlinClockDrifting
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_transport_peer_clock_offset_seconds{namespace="a",instance="n1",peer="2"}', values: -3x15 0x9}
      - {series: 'dunlin_transport_peer_clock_offset_seconds{namespace="b",instance="n1",peer="2"}', values: 2x25}
      - {series: 'dunlin_transport_peer_connected{namespace="a",instance="n1",peer="2"}', values: 1x25}
      - {series: 'dunlin_transport_peer_connected{namespace="b",instance="n1",peer="2"}', values: 1x25}
      - {series: 'dunlin_transport_peer_clock_offset_seconds{namespace="b",instance="n1",peer="3"}', values: 9x25}
      - {series: 'dunlin_transport_peer_connected{namespace="b",instance="n1",peer="3"}', values: 0x25}
      - {series: 'dunlin_node_clock_max_skew_seconds{namespace="a",instance="n1"}', values: 5x25}
      - {series: 'dunlin_node_clock_max_skew_seconds{namespace="b",instance="n1"}', values: 5x25}
    alert_rule_test:
      - {alertname: DunlinClockDrifting, eval_time: 9m}
      - alertname: DunlinClockDrifting
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a}
            exp_annotations:
              summary: Clocks differ by more than half of clock.max_skew.
              description: "Two clocks of cluster dunlin differ by 3s."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinclockdrifting
      - {alertname: DunlinClockDrifting, eval_time: 17m}

  - name: DunlinCertificateExpiring
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_tls_certificate_expiry_seconds{namespace="a",instance="n1"}', values: 86400x20 -1x9}
      - {series: 'dunlin_tls_certificate_expiry_seconds{namespace="b",instance="n1"}', values: 604800x30}
    alert_rule_test:
      - {alertname: DunlinCertificateExpiring, eval_time: 14m}
      - alertname: DunlinCertificateExpiring
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, namespace: a, instance: n1}
            exp_annotations:
              summary: A TLS certificate expires within a week.
              description: "The certificate of n1 expires in 1d 0h 0m 0s."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlincertificateexpiring
      - {alertname: DunlinCertificateExpiring, eval_time: 22m}

  - name: DunlinCertificateExpired
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_tls_certificate_expiry_seconds{namespace="a",instance="n1"}', values: 60x4 -60x5 60x9}
      - {series: 'dunlin_tls_certificate_expiry_seconds{namespace="b",instance="n1"}', values: 60x21}
    alert_rule_test:
      - {alertname: DunlinCertificateExpired, eval_time: 5m}
      - alertname: DunlinCertificateExpired
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, cluster_name: dunlin, cluster_id: a, namespace: a, instance: n1}
            exp_annotations:
              summary: A TLS certificate has expired.
              description: "Clients that verify the certificate of n1 cannot connect."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlincertificateexpired
      - {alertname: DunlinCertificateExpired, eval_time: 12m}

  # Node a2 runs 0.2, and all targets have a label cluster of their own.
  - name: DunlinMixedVersions
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_node_info{namespace="a",instance="n1",cluster="k8s",exported_cluster="a",version="0.3"}', values: 1x140}
      - {series: 'dunlin_node_info{namespace="a",instance="n2",cluster="k8s",exported_cluster="a",version="0.2"}', values: 1x125 stale}
      - {series: 'dunlin_node_info{namespace="b",instance="n1",cluster="k8s",exported_cluster="b",version="0.4"}', values: 1x140}
    alert_rule_test:
      - {alertname: DunlinMixedVersions, eval_time: 119m}
      - alertname: DunlinMixedVersions
        eval_time: 120m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a}
            exp_annotations:
              summary: An upgrade was not finished.
              description: "The nodes of cluster dunlin run 2 different versions."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinmixedversions
      - {alertname: DunlinMixedVersions, eval_time: 127m}

  - name: DunlinJobFailing
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_node_job_failures_total{namespace="a",instance="n1",exported_job="retention"}', values: 0+1x40}
      - {series: 'dunlin_node_job_failures_total{namespace="b",instance="n1",exported_job="retention"}', values: 0+1x40}
      - {series: 'dunlin_node_job_steps_total{namespace="a",instance="n1",exported_job="retention"}', values: 0x20 1+1x19}
      - {series: 'dunlin_node_job_steps_total{namespace="b",instance="n1",exported_job="retention"}', values: 0+1x40}
    alert_rule_test:
      - {alertname: DunlinJobFailing, eval_time: 15m}
      - alertname: DunlinJobFailing
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, namespace: a, instance: n1, exported_job: retention}
            exp_annotations:
              summary: A background job keeps failing.
              description: "The job retention fails on n1."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinjobfailing
      - {alertname: DunlinJobFailing, eval_time: 22m}

  - name: DunlinCatalogConflict
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_catalog_conflicts_total{namespace="a",instance="n1"}', values: 0x4 1x4 0x9}
      - {series: 'dunlin_catalog_conflicts_total{namespace="b",instance="n1"}', values: 0x20}
    alert_rule_test:
      - {alertname: DunlinCatalogConflict, eval_time: 4m}
      - alertname: DunlinCatalogConflict
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, cluster_name: dunlin, cluster_id: a, namespace: a, instance: n1}
            exp_annotations:
              summary: Nodes disagree about members or schema.
              description: "n1 saw a catalog that contradicts its own."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlincatalogconflict
      - {alertname: DunlinCatalogConflict, eval_time: 11m}

  - name: DunlinLostSyncedWrites
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_node_last_lost_synced_writes_timestamp_seconds{namespace="a",instance="n1"}', values: 0x4 290x80}
      - {series: 'dunlin_node_last_lost_synced_writes_timestamp_seconds{namespace="b",instance="n1"}', values: 0x85}
    alert_rule_test:
      - {alertname: DunlinLostSyncedWrites, eval_time: 4m}
      - alertname: DunlinLostSyncedWrites
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, namespace: a, instance: n1}
            exp_annotations:
              summary: A node's disk has lost synced writes.
              description: "n1 came back in the last hour without writes that it had synced and acknowledged."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinlostsyncedwrites
      - {alertname: DunlinLostSyncedWrites, eval_time: 66m}

  - name: DunlinNodeCrashed
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_node_last_crash_timestamp_seconds{namespace="a",instance="n1"}', values: 0x4 290x80}
      - {series: 'dunlin_node_last_crash_timestamp_seconds{namespace="b",instance="n1"}', values: 0x85}
    alert_rule_test:
      - {alertname: DunlinNodeCrashed, eval_time: 4m}
      - alertname: DunlinNodeCrashed
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, namespace: a, instance: n1}
            exp_annotations:
              summary: A node has crashed.
              description: "n1 crashed in the last hour. The trace is crash.log in its data directory."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinnodecrashed
      - {alertname: DunlinNodeCrashed, eval_time: 66m}

  - name: DunlinPanic
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_recovered_panics_total{namespace="a",instance="n1",kind="ingest"}', values: 0x4 1x80}
      - {series: 'dunlin_recovered_panics_total{namespace="a",instance="n1",kind="replica"}', values: 0x4 2x80}
      - {series: 'dunlin_recovered_panics_total{namespace="b",instance="n1",kind="ingest"}', values: 3x85}
    alert_rule_test:
      - {alertname: DunlinPanic, eval_time: 4m}
      - alertname: DunlinPanic
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, namespace: a, instance: n1}
            exp_annotations:
              summary: A request hit a bug in Dunlin.
              description: "A request to n1 panicked in the last hour. The trace is in its log."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinpanic
      - {alertname: DunlinPanic, eval_time: 70m}

  - name: DunlinPanic, on release 0.3
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_cql_panics_total{namespace="a",instance="n1"}', values: 0x4 1x80}
      - {series: 'dunlin_cql_panics_total{namespace="b",instance="n1"}', values: 3x85}
    alert_rule_test:
      - {alertname: DunlinPanic, eval_time: 4m}
      - alertname: DunlinPanic
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, namespace: a, instance: n1}
            exp_annotations:
              summary: A request hit a bug in Dunlin.
              description: "A request to n1 panicked in the last hour. The trace is in its log."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinpanic
      - {alertname: DunlinPanic, eval_time: 70m}

  - name: DunlinOverloaded
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_httpapi_bound_refused_total{namespace="a",instance="n1",bound="connections"}', values: 0+60x20 1200x20}
      - {series: 'dunlin_httpapi_bound_refused_total{namespace="b",instance="n1",bound="connections"}', values: 9x40}
      - {series: 'dunlin_tail_bound_refused_total{namespace="a",instance="n1",bound="readers that follow events"}', values: 0+60x20 1200x20}
      - {series: 'dunlin_cql_bound_refused_total{namespace="a",instance="n1",bound="connections"}', values: 0+60x20 1200x20}
      - {series: 'dunlin_coordinator_requests_total{namespace="a",instance="n1",op="read",outcome="throttled"}', values: 0+60x20 1200x20}
      - {series: 'dunlin_coordinator_requests_total{namespace="b",instance="n1",op="write",outcome="throttled"}', values: 0+60x40}
    alert_rule_test:
      - {alertname: DunlinOverloaded, eval_time: 15m}
      - alertname: DunlinOverloaded
        eval_time: 18m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, namespace: a, instance: n1}
            exp_annotations:
              summary: A node keeps refusing requests because a limit is full.
              description: "n1 refuses 4.00 requests or connections a second."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinoverloaded
      - {alertname: DunlinOverloaded, eval_time: 30m}

  - name: DunlinShipperRefused
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_httpapi_requests_total{namespace="a",instance="n1",route="POST /v1/logs",class="5xx"}', values: 0+120x20 2400x20}
      - {series: 'dunlin_httpapi_requests_total{namespace="b",instance="n1",route="POST /v1/logs",class="2xx"}', values: 0+120x40}
    alert_rule_test:
      - {alertname: DunlinShipperRefused, eval_time: 15m}
      - alertname: DunlinShipperRefused
        eval_time: 18m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a}
            exp_annotations:
              summary: A log shipper keeps being refused.
              description: "Cluster dunlin refuses 2.00 requests a second from log shippers."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinshipperrefused
      - {alertname: DunlinShipperRefused, eval_time: 30m}

  - name: DunlinShipperDataRejected
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_httpapi_shipper_rejected_records_total{namespace="a",instance="n1"}', values: 0x4 500x70}
      - {series: 'dunlin_httpapi_shipper_rejected_requests_total{namespace="a",instance="n1"}', values: 0x4 1x70}
      - {series: 'dunlin_httpapi_shipper_rejected_requests_total{namespace="b",instance="n1"}', values: 7x75}
    alert_rule_test:
      - {alertname: DunlinShipperDataRejected, eval_time: 4m}
      - alertname: DunlinShipperDataRejected
        eval_time: 60m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, kind: records}
            exp_annotations:
              summary: A log shipper will not resend data that was refused.
              description: "Cluster dunlin has refused records of log shippers in the last hour. Run dunlin doctor."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinshipperdatarejected
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, kind: requests}
            exp_annotations:
              summary: A log shipper will not resend data that was refused.
              description: "Cluster dunlin has refused requests of log shippers in the last hour. Run dunlin doctor."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinshipperdatarejected
      - {alertname: DunlinShipperDataRejected, eval_time: 70m}

  - name: DunlinRecordsRejected
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_httpapi_bulk_lines_total{namespace="a",instance="n1",outcome="refused"}', values: 0+120x20 2400x20}
      - {series: 'dunlin_httpapi_bulk_lines_total{namespace="b",instance="n1",outcome="stored"}', values: 0+120x40}
    alert_rule_test:
      - {alertname: DunlinRecordsRejected, eval_time: 15m}
      - alertname: DunlinRecordsRejected
        eval_time: 18m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a}
            exp_annotations:
              summary: A producer keeps sending invalid records.
              description: "Cluster dunlin rejects 2.00 records a second."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinrecordsrejected
      - {alertname: DunlinRecordsRejected, eval_time: 30m}

  # In cluster b, the partitions with a large share are not busy, and the busy one has a small share.
  - name: DunlinHotPartition
    interval: 1m
    input_series:
      - *a-n1
      - *b-n1
      - {series: 'dunlin_table_hottest_partition_share{namespace="a",instance="n1",keyspace="dunlin",table="kv",op="read"}', values: 0.9x20 0.1x20}
      - {series: 'dunlin_table_hottest_partition_rate{namespace="a",instance="n1",keyspace="dunlin",table="kv",op="read"}', values: 2000x40}
      - {series: 'dunlin_table_hottest_partition_share{namespace="b",instance="n1",keyspace="dunlin",table="kv",op="read"}', values: 1x40}
      - {series: 'dunlin_table_hottest_partition_rate{namespace="b",instance="n1",keyspace="dunlin",table="kv",op="read"}', values: 5x40}
      - {series: 'dunlin_table_hottest_partition_share{namespace="b",instance="n1",keyspace="dunlin",table="kv",op="write"}', values: 0.9x40}
      - {series: 'dunlin_table_hottest_partition_rate{namespace="b",instance="n1",keyspace="dunlin",table="kv",op="write"}', values: 2000x40}
      - {series: 'dunlin_table_hottest_partition_share{namespace="b",instance="n1",keyspace="dunlin",table="events",op="write"}', values: 0.1x40}
      - {series: 'dunlin_table_hottest_partition_rate{namespace="b",instance="n1",keyspace="dunlin",table="events",op="write"}', values: 20000x40}
    alert_rule_test:
      - {alertname: DunlinHotPartition, eval_time: 14m}
      - alertname: DunlinHotPartition
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, cluster_name: dunlin, cluster_id: a, keyspace: dunlin, table: kv, op: read}
            exp_annotations:
              summary: One partition takes most of a busy table's load.
              description: "One partition of dunlin.kv takes 90% of a node's reads of that table. Run dunlin top."
              runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinhotpartition
      - {alertname: DunlinHotPartition, eval_time: 22m}
