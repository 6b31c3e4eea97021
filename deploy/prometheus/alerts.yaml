# Prometheus alert rules for Dunlin. docs/monitoring.md says how to load them.
#
# They need no particular job name, and cover every cluster that Prometheus scrapes. Each joins on
# dunlin_cluster_info, which gives the alert the labels cluster_name and cluster_id. The labels
# namespace, job and instance must together identify a node; namespace may be absent.
#
# critical: requests fail, or data is at risk. warning: act within a working day.
groups:
  - name: dunlin-availability
    rules:
      # Not up == 0: that needs the name of the job, and Kubernetes removes the targets of deleted pods.
      - alert: DunlinClusterDown
        expr: |
          (
            group by (cluster_name, cluster_id) (last_over_time(dunlin_cluster_info{cluster_id!=""}[1d]))
            unless on (cluster_id) dunlin_cluster_info
          )
          or absent_over_time(dunlin_cluster_info[1d])
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: No node of a cluster can be scraped.
          description: "Prometheus reaches no node of {{ with $labels.cluster_name }}cluster {{ . }}{{ else }}any Dunlin cluster{{ end }}."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinclusterdown

      # min: a single node that is cut off has no quorum either, but the others serve. That is
      # DunlinNodeNotReady.
      - alert: DunlinQuorumLost
        expr: |
          min by (cluster_name, cluster_id) (
            dunlin_node_ranges_without_quorum
            * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
          ) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: Quorum requests fail for some data.
          description: "At least {{ $value }} of the 1024 ranges of cluster {{ $labels.cluster_name }} have no quorum of live replicas."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinquorumlost

      - alert: DunlinMajorityLost
        expr: |
          max by (cluster_name, cluster_id) (
            dunlin_cluster_live_voters / dunlin_cluster_voters
            * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
          ) <= 0.5
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: Members, schema and users cannot change.
          description: "Only {{ $value | humanizePercentage }} of the voters of cluster {{ $labels.cluster_name }} are alive."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinmajoritylost

      - alert: DunlinRequestsFailing
        expr: |
          sum by (cluster_name, cluster_id) (
            rate(dunlin_coordinator_requests_total{outcome="failed"}[5m])
            * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
          )
          /
          sum by (cluster_name, cluster_id) (
            rate(dunlin_coordinator_requests_total{outcome=~"ok|failed"}[5m])
            * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
          )
          > 0.01
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: More than 1% of requests fail.
          description: "{{ $value | humanizePercentage }} of the requests to cluster {{ $labels.cluster_name }} fail."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinrequestsfailing

      # The other members are the witnesses, so this fires even if the target of the dead node is gone.
      - alert: DunlinNodeDown
        expr: |
          max by (cluster_name, cluster_id, peer, address) (
            dunlin_peer_up
            * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
          ) == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A node is down.
          description: "No node of cluster {{ $labels.cluster_name }} reaches the member at {{ $labels.address }} ({{ $labels.peer }})."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinnodedown

      - alert: DunlinPeerUnreachable
        expr: |
          count by (cluster_name, cluster_id, peer, address) (
            (dunlin_peer_up == 0 and on (peer) dunlin_peer_up == 1)
            * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
          )
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A node runs, but some members do not reach it.
          description: "{{ $value }} of the nodes of cluster {{ $labels.cluster_name }} cannot reach the member at {{ $labels.address }}."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinpeerunreachable

      - alert: DunlinNodeNotReady
        expr: |
          (dunlin_node_ready == 0)
          * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A node runs, but is not ready.
          description: "{{ $labels.instance }} fails its readiness check."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinnodenotready

      - alert: DunlinNodeRestarting
        expr: |
          (changes(process_start_time_seconds[30m]) > 3)
          * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
        labels:
          severity: warning
        annotations:
          summary: A node keeps restarting.
          description: "{{ $labels.instance }} has restarted {{ $value }} times in 30 minutes."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinnoderestarting

      - alert: DunlinNodeNotMonitored
        expr: |
          max by (cluster_name, cluster_id, peer, address) (
            dunlin_peer_up
            * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
          ) == 1
          unless on (peer) label_replace(dunlin_cluster_info, "peer", "$1", "node_id", "(.+)")
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: A live node is not scraped.
          description: "The member of cluster {{ $labels.cluster_name }} at {{ $labels.address }} is alive, but no alert covers it."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinnodenotmonitored

  - name: dunlin-storage
    rules:
      - alert: DunlinDiskFull
        expr: |
          (dunlin_storage_disk_free_bytes <= dunlin_storage_disk_reserve_bytes)
          * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: A node refuses writes because its disk is full.
          description: "{{ $labels.instance }} has only {{ $value | humanize1024 }}B free, which it reserves for compactions."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlindiskfull

      - alert: DunlinDiskLow
        expr: |
          (dunlin_storage_disk_free_bytes / dunlin_storage_disk_total_bytes < 0.1)
          * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: A disk is more than 90% full.
          description: "{{ $value | humanizePercentage }} of the disk of {{ $labels.instance }} is free."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlindisklow

      - alert: DunlinDiskSlow
        expr: |
          (dunlin_storage_slow_disk_ratio >= 0.5)
          * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A disk hangs, or is very slow.
          description: "{{ $labels.instance }} waits for slow disk operations {{ $value | humanizePercentage }} of the time."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlindiskslow

      - alert: DunlinDiskFilling
        expr: |
          (predict_linear(dunlin_storage_disk_free_bytes[6h], 24 * 3600) < dunlin_storage_disk_reserve_bytes)
          * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: A disk will be full within a day.
          description: "At the rate of the last 6 hours, {{ $labels.instance }} will refuse writes within 24 hours."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlindiskfilling

      - alert: DunlinRangesQuarantined
        expr: |
          (dunlin_replica_quarantined_ranges > 0)
          * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Damaged data has not been repaired.
          description: "{{ $labels.instance }} has damaged data in {{ $value }} of its ranges."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinrangesquarantined

      # A damaged log puts no range in quarantine, and a repaired range may still wait for a replica that is down.
      - alert: DunlinRangesNotVoting
        expr: |
          (dunlin_replica_nonvoting_ranges > 0)
          * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: A replica takes no part in conditional writes after damage.
          description: "{{ $labels.instance }} does not vote in {{ $value }} of the 1024 ranges."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinrangesnotvoting

      # Not increase(): lost data does not come back with time, so the alert stays until the node restarts.
      - alert: DunlinDataLost
        expr: |
          (dunlin_antientropy_lost_ranges_total > 0)
          * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
        labels:
          severity: critical
        annotations:
          summary: Data is lost on every replica.
          description: "{{ $labels.instance }} knows no intact copy of some rows in {{ $value }} ranges, after damage or a recovery."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlindatalost

      - alert: DunlinDataPossiblyLost
        expr: |
          (dunlin_antientropy_possibly_lost_ranges_total > 0)
          * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
        labels:
          severity: warning
        annotations:
          summary: All replicas were damaged among the same keys.
          description: "{{ $labels.instance }} may have lost rows in {{ $value }} of its ranges."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlindatapossiblylost

      # The age, and not a state: a repair may be quicker than a scrape, and the disk still needs a look.
      - alert: DunlinReadErrors
        expr: |
          (dunlin_storage_read_error_age_seconds < 900)
          * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
        labels:
          severity: warning
        annotations:
          summary: A disk cannot read part of a file.
          description: "{{ $labels.instance }} has failed to read {{ $labels.file }} in the last 15 minutes."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinreaderrors

      - alert: DunlinStorageErrors
        expr: |
          (increase(dunlin_storage_background_errors_total[1h]) > 0)
          * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
        labels:
          severity: warning
        annotations:
          summary: Flushes or compactions fail.
          description: "A flush or compaction failed on {{ $labels.instance }} in the last hour."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinstorageerrors

      # min: each node reads a group from one replica, which may be stale.
      - alert: DunlinGroupStalled
        expr: |
          min by (cluster_name, cluster_id, consumer_group) (
            dunlin_group_progress_age_seconds
            * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
          ) > 600
          unless max by (cluster_name, cluster_id, consumer_group) (
            dunlin_group_paused
            * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
          ) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A consumer group makes no progress.
          description: "A part of group {{ $labels.consumer_group }} in cluster {{ $labels.cluster_name }} has not moved for {{ $value | humanizeDuration }}."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlingroupstalled

      # A pause, or a seek into the past, makes a group lag on purpose, so it gets an hour to catch up.
      - alert: DunlinGroupLagging
        expr: |
          min by (cluster_name, cluster_id, consumer_group) (
            dunlin_group_lag_seconds
            * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
          ) > 3600
          unless min by (cluster_name, cluster_id, consumer_group) (
            dunlin_group_seek_age_seconds
            * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
          ) <= 3600
          unless max by (cluster_name, cluster_id, consumer_group) (
            max_over_time(dunlin_group_paused[1h])
            * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
          ) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A consumer group is more than an hour behind.
          description: "Group {{ $labels.consumer_group }} in cluster {{ $labels.cluster_name }} is {{ $value | humanizeDuration }} behind."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlingrouplagging

      - alert: DunlinGroupPausedTooLong
        expr: |
          min by (cluster_name, cluster_id, consumer_group) (
            (dunlin_group_lag_seconds * dunlin_group_paused / dunlin_group_retention_seconds)
            * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
          ) > 0.5
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Retention will soon reach the events that wait for a paused consumer group.
          description: "Group {{ $labels.consumer_group }} in cluster {{ $labels.cluster_name }} is paused, and behind by {{ $value | humanizePercentage }} of its retention period."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlingrouppausedtoolong

      # Letters of older workers may lie in a stream that no node counts. One such letter is known to exist.
      - alert: DunlinGroupHasDeadLetters
        expr: |
          max by (cluster_name, cluster_id, consumer_group) (
            (dunlin_group_dead_letters{state="waiting"} or on (namespace, job, instance, consumer_group) dunlin_group_dead_letters_unnamed)
            * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
          ) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A consumer group has set events aside, and nobody has replayed them.
          description: "Group {{ $labels.consumer_group }} in cluster {{ $labels.cluster_name }} has dead letters that wait: at least {{ $value }}."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlingrouphasdeadletters

      - alert: DunlinGroupOvertaken
        expr: |
          time() - max by (cluster_name, cluster_id, consumer_group) (
            (dunlin_group_overtaken_seconds > 0)
            * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
          ) < 24 * 3600
        labels:
          severity: warning
        annotations:
          summary: A consumer group has lost events to retention, or may have.
          description: "Events expired while group {{ $labels.consumer_group }} in cluster {{ $labels.cluster_name }} was behind, {{ $value | humanizeDuration }} ago."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlingroupovertaken

      - alert: DunlinBackupOld
        expr: |
          time() - max by (cluster_name, cluster_id) (
            (dunlin_backup_last_success_seconds > 0)
            * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
          ) > 26 * 3600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The last backup is more than 26 hours old.
          description: "The last backup of cluster {{ $labels.cluster_name }} finished {{ $value | humanizeDuration }} ago."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinbackupold

      # Daily backups check each file once a week, so damage that lasts keeps this alert firing.
      - alert: DunlinBackupDamaged
        expr: |
          time() - max by (cluster_name, cluster_id) (
            (dunlin_backup_last_damage_seconds > 0)
            * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
          ) < 8 * 86400
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Earlier backups have damage that could not be repaired.
          description: "A backup of cluster {{ $labels.cluster_name }} found damage in earlier backups, which do not restore whole."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinbackupdamaged

      - alert: DunlinBackupMissing
        expr: |
          max by (cluster_name, cluster_id) (
            dunlin_backup_last_success_seconds
            * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info{cluster_id!=""}
          ) == 0
        for: 26h
        labels:
          severity: warning
        annotations:
          summary: A cluster has never been backed up.
          description: "Cluster {{ $labels.cluster_name }} has no record of a backup."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinbackupmissing

  - name: dunlin-replication
    rules:
      - alert: DunlinHintsOld
        expr: |
          max by (cluster_name, cluster_id, peer, address) (
            dunlin_peer_hint_age_seconds
            * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
          ) > 3600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A replica has been missing writes for over an hour.
          description: "Writes for the member of cluster {{ $labels.cluster_name }} at {{ $labels.address }} have waited {{ $value | humanizeDuration }}."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinhintsold

      - alert: DunlinRepairLagging
        expr: |
          max by (cluster_name, cluster_id) (
            dunlin_antientropy_oldest_unverified_seconds
            * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
          ) > 4 * 3600
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Replicas have not been compared for over 4 hours.
          description: "A range of cluster {{ $labels.cluster_name }} has not been verified for {{ $value | humanizeDuration }}."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinrepairlagging

      - alert: DunlinRetentionOverdue
        expr: |
          max by (cluster_name, cluster_id) (
            dunlin_retention_overdue_seconds
            * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
          ) > 2 * 3600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Events past their retention period are not being deleted.
          description: "The retention rules of cluster {{ $labels.cluster_name }} have been overdue for {{ $value | humanizeDuration }}."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinretentionoverdue

      - alert: DunlinRetentionShortened
        expr: |
          min by (cluster_name, cluster_id, keyspace, table) (
            (dunlin_retention_kept_seconds < (dunlin_retention_period_seconds < Inf or 2 * dunlin_retention_minimum_seconds))
            * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
          )
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A size limit has dropped data early.
          description: "{{ $labels.keyspace }}.{{ $labels.table }} of cluster {{ $labels.cluster_name }} keeps only the last {{ $value | humanizeDuration }}."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinretentionshortened

      - alert: DunlinDiskOverLimit
        expr: |
          (dunlin_retention_disk_over_limit == 1)
          * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: A disk stays over a table's size limit.
          description: "{{ $labels.instance }} is over the size limit of {{ $labels.keyspace }}.{{ $labels.table }}, and no window can be dropped for it."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlindiskoverlimit

      - alert: DunlinSizeLimitStopped
        expr: |
          (dunlin_retention_size_limit_stopped == 1)
          * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A size limit has stopped, because dropping windows freed too little space.
          description: "{{ $labels.instance }} drops no more windows of {{ $labels.keyspace }}.{{ $labels.table }}. Snapshots of its volume probably keep the dropped files."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinsizelimitstopped

      - alert: DunlinTombstoneGCBlocked
        expr: |
          max by (cluster_name, cluster_id) (
            dunlin_purge_longest_blocked_seconds
            * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
          ) > 6 * 3600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Deleted data is not being removed from disks.
          description: "Tombstone GC in cluster {{ $labels.cluster_name }} has been blocked for {{ $value | humanizeDuration }}."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlintombstonegcblocked

      - alert: DunlinBatchlogStuck
        expr: |
          (dunlin_batchlog_oldest_age_seconds > 15 * 60)
          * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A logged batch cannot be finished.
          description: "A batch has been in the batchlog of {{ $labels.instance }} for {{ $value | humanizeDuration }}."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinbatchlogstuck

      - alert: DunlinProposalPending
        expr: |
          (dunlin_replica_oldest_pending_proposal_seconds > 5 * 60)
          * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A conditional write cannot be completed.
          description: "A conditional write has been pending on {{ $labels.instance }} for {{ $value | humanizeDuration }}."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinproposalpending

      - alert: DunlinBatchAbandoned
        expr: |
          (increase(dunlin_batchlog_batches_total{outcome="given_up"}[1h]) > 0)
          * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
        labels:
          severity: warning
        annotations:
          summary: A node could not replay a logged batch.
          description: "{{ $labels.instance }} left a logged batch to its other batchlog replica."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinbatchabandoned

      - alert: DunlinTopologyChangeStuck
        expr: |
          max by (cluster_name, cluster_id) (
            dunlin_cluster_topology_changing
            * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
          ) == 1
          unless sum by (cluster_name, cluster_id) (
            changes(dunlin_rebalance_complete_ranges[5m])
            * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
          ) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: A topology change makes no progress.
          description: "No node of cluster {{ $labels.cluster_name }} has received a range for 15 minutes."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlintopologychangestuck

      - alert: DunlinTooFewNodes
        expr: |
          max by (cluster_name, cluster_id) (
            dunlin_cluster_replica_shortages
            * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
          ) > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: A keyspace needs more replicas than there are nodes.
          description: "Cluster {{ $labels.cluster_name }} keeps fewer copies of some data than its replication factor says."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlintoofewnodes

      # A node with antientropy.enabled set to false has no anti-entropy metrics.
      - alert: DunlinRepairDisabled
        expr: |
          group by (namespace, job, instance, cluster_name, cluster_id) (dunlin_cluster_info{cluster_id!=""})
          unless on (namespace, job, instance) dunlin_antientropy_oldest_unverified_seconds
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Anti-entropy is turned off.
          description: "{{ $labels.instance }} neither repairs its replicas nor removes tombstones."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinrepairdisabled

  - name: dunlin-nodes
    rules:
      - alert: DunlinClockSkewed
        expr: |
          (dunlin_node_clock_skewed == 1)
          * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: A node refuses writes because its clock is wrong.
          description: "The clock of {{ $labels.instance }} is not confirmed by its peers."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinclockskewed

      - alert: DunlinClockIgnored
        expr: |
          (abs(dunlin_node_clock_jump_seconds) > 0)
          * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A node does not use its machine's clock.
          description: "The clock of {{ $labels.instance }} is {{ $value | humanizeDuration }} away from the cluster's time."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinclockignored

      - alert: DunlinDeletionLags
        expr: |
          (dunlin_node_clock_lag_seconds > 300 <= 86400)
          * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Deletion lags, after a leap of the clocks or an outage of all nodes.
          description: "{{ $labels.instance }} deletes by a time that is {{ $value | humanizeDuration }} behind its clock. Check that clock within a day."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlindeletionlags

      - alert: DunlinClockLeap
        expr: |
          (dunlin_node_clock_lag_seconds > 86400)
          * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: The clocks are over a day past the cluster's uptime.
          description: "{{ $labels.instance }} deletes by a time that is {{ $value | humanizeDuration }} behind its clock. Correct the clocks within a day, or run dunlin clock confirm."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinclockleap

      - alert: DunlinTimestampsLead
        expr: |
          (dunlin_node_clock_lead_seconds > 60)
          * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Write timestamps are ahead of the clocks, which were set back.
          description: "The timestamps of {{ $labels.instance }} have a lead of {{ $value | humanizeDuration }}, which ends by itself after ten times as long."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlintimestampslead

      - alert: DunlinFenceInTheFuture
        expr: |
          (dunlin_node_clock_fence_ahead_seconds > 0)
          * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A write fence is ahead of the clock.
          description: "The write fence of {{ $labels.instance }} is {{ $value | humanizeDuration }} in the future: its clock is behind, or deletion has followed a wrong time."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinfenceinthefuture

      - alert: DunlinClockDrifting
        expr: |
          max by (cluster_name, cluster_id) (
            (
              abs(dunlin_transport_peer_clock_offset_seconds and dunlin_transport_peer_connected == 1)
              > on (namespace, job, instance) group_left () dunlin_node_clock_max_skew_seconds / 2
            )
            * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
          )
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Clocks differ by more than half of clock.max_skew.
          description: "Two clocks of cluster {{ $labels.cluster_name }} differ by {{ $value | humanizeDuration }}."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinclockdrifting

      - alert: DunlinCertificateExpiring
        expr: |
          (0 < dunlin_tls_certificate_expiry_seconds < 7 * 86400)
          * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: A TLS certificate expires within a week.
          description: "The certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlincertificateexpiring

      - alert: DunlinCertificateExpired
        expr: |
          (dunlin_tls_certificate_expiry_seconds <= 0)
          * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: A TLS certificate has expired.
          description: "Clients that verify the certificate of {{ $labels.instance }} cannot connect."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlincertificateexpired

      # dunlin_node_info also covers nodes of 0.2, which lack dunlin_cluster_info. Its labels get the prefix
      # exported_ if the target has labels of the same names.
      - alert: DunlinMixedVersions
        expr: |
          max by (cluster_name, cluster_id) (
            count by (cluster, exported_cluster) (group by (cluster, exported_cluster, version, exported_version) (dunlin_node_info))
            * on (cluster, exported_cluster) group_right () dunlin_node_info
            * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
          ) > 1
        for: 2h
        labels:
          severity: warning
        annotations:
          summary: An upgrade was not finished.
          description: "The nodes of cluster {{ $labels.cluster_name }} run {{ $value }} different versions."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinmixedversions

      - alert: DunlinJobFailing
        expr: |
          (
            increase(dunlin_node_job_failures_total[10m]) > 0
            unless increase(dunlin_node_job_steps_total[10m]) > 0
          )
          * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: A background job keeps failing.
          description: "The job {{ $labels.exported_job }} fails on {{ $labels.instance }}."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinjobfailing

      - alert: DunlinCatalogConflict
        expr: |
          (dunlin_catalog_conflicts_total > 0)
          * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
        labels:
          severity: critical
        annotations:
          summary: Nodes disagree about members or schema.
          description: "{{ $labels.instance }} saw a catalog that contradicts its own."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlincatalogconflict

      - alert: DunlinNodeCrashed
        expr: |
          (time() - (dunlin_node_last_crash_timestamp_seconds > 0) < 3600)
          * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
        labels:
          severity: warning
        annotations:
          summary: A node has crashed.
          description: "{{ $labels.instance }} crashed in the last hour. The trace is crash.log in its data directory."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinnodecrashed

      - alert: DunlinLostSyncedWrites
        expr: |
          (time() - (dunlin_node_last_lost_synced_writes_timestamp_seconds > 0) < 3600)
          * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
        labels:
          severity: warning
        annotations:
          summary: A node's disk has lost synced writes.
          description: "{{ $labels.instance }} came back in the last hour without writes that it had synced and acknowledged."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinlostsyncedwrites

      # Nodes of release 0.3 count only the panics of CQL.
      - alert: DunlinPanic
        expr: |
          max by (namespace, job, instance) (
            increase(dunlin_recovered_panics_total[1h]) > 0
            or increase(dunlin_cql_panics_total[1h]) > 0
          )
          * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
        labels:
          severity: warning
        annotations:
          summary: A request hit a bug in Dunlin.
          description: "A request to {{ $labels.instance }} panicked in the last hour. The trace is in its log."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinpanic

  - name: dunlin-clients
    rules:
      # Throttled writes are left out: they are the backpressure of every bulk load. label_replace keeps apart
      # the limits that have the same name in HTTP and CQL.
      - alert: DunlinOverloaded
        expr: |
          sum by (namespace, job, instance) (
            rate(dunlin_httpapi_bound_refused_total[5m])
            or rate(dunlin_tail_bound_refused_total[5m])
            or label_replace(rate(dunlin_cql_bound_refused_total[5m]), "frontend", "cql", "", "")
            or rate(dunlin_coordinator_requests_total{op!="write",outcome="throttled"}[5m])
          )
          * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
          > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: A node keeps refusing requests because a limit is full.
          description: "{{ $labels.instance }} refuses {{ $value | printf `%.2f` }} requests or connections a second."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinoverloaded

      - alert: DunlinShipperRefused
        expr: |
          sum by (cluster_name, cluster_id) (
            rate(dunlin_httpapi_requests_total{route=~"POST /v1/(ingest|logs)",class="5xx"}[5m])
            * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
          ) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: A log shipper keeps being refused.
          description: "Cluster {{ $labels.cluster_name }} refuses {{ $value | printf `%.2f` }} requests a second from log shippers."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinshipperrefused

      # One rejection is enough, because the shipper does not send that data again.
      - alert: DunlinShipperDataRejected
        expr: |
          sum by (cluster_name, cluster_id, kind) (
            (
              label_replace(increase(dunlin_httpapi_shipper_rejected_records_total[1h]), "kind", "records", "", "")
              or label_replace(increase(dunlin_httpapi_shipper_rejected_requests_total[1h]), "kind", "requests", "", "")
            )
            * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
          ) > 0
        labels:
          severity: warning
        annotations:
          summary: A log shipper will not resend data that was refused.
          description: "Cluster {{ $labels.cluster_name }} has refused {{ $labels.kind }} of log shippers in the last hour. Run dunlin doctor."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinshipperdatarejected

      - alert: DunlinRecordsRejected
        expr: |
          sum by (cluster_name, cluster_id) (
            rate(dunlin_httpapi_bulk_lines_total{outcome="refused"}[5m])
            * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
          ) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: A producer keeps sending invalid records.
          description: "Cluster {{ $labels.cluster_name }} rejects {{ $value | printf `%.2f` }} records a second."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinrecordsrejected

      # The rates keep a nearly idle table, whose share is 1, from firing.
      - alert: DunlinHotPartition
        expr: |
          max by (cluster_name, cluster_id, keyspace, table, op) (
            (
              dunlin_table_hottest_partition_share > 0.5
              and (dunlin_table_hottest_partition_rate{op="read"} > 1000 or dunlin_table_hottest_partition_rate{op="write"} > 10000)
            )
            * on (namespace, job, instance) group_left (cluster_name, cluster_id) dunlin_cluster_info
          )
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: One partition takes most of a busy table's load.
          description: "One partition of {{ $labels.keyspace }}.{{ $labels.table }} takes {{ $value | humanizePercentage }} of a node's {{ $labels.op }}s of that table. Run dunlin top."
          runbook_url: https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md#dunlinhotpartition
