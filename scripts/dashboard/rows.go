package main

import (
	"github.com/grafana/grafana-foundation-sdk/go/cog"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/grafana/grafana-foundation-sdk/go/units"
)

type panels = []cog.Builder[dashboard.Panel]

type row struct {
	title  string
	panels panels
}

func rows() []row {
	return []row{
		{"Health", health()},
		{"Requests", requests()},
		{"Queries", queries()},
		{"Replicas", replicas()},
		{"Consumer groups", consumerGroups()},
		{"Staleness", staleness()},
		{"Tables", tables()},
		{"Users", users()},
		{"Storage and resources", storage()},
	}
}

func health() panels {
	members := "max by (peer) (" + inCluster("dunlin_peer_up") + ")"
	outcomes := func(values string) string {
		return "sum(" + inCluster(rate(`dunlin_coordinator_requests_total{outcome=~"`+values+`"}`)) + ")"
	}
	return panels{
		figure("Nodes ready", units.Number, "Scraped nodes that pass their readiness check.",
			"sum("+inCluster("dunlin_node_ready")+") or vector(0)", base("red"), from(1, plain)),
		figure("Nodes down", units.Number, "Members that no scraped node reaches.",
			"sum(1 - "+members+")", base(plain), from(1, "red")),
		figure("Ranges without quorum", units.Number, "Of 1,024 ranges, as the best connected node sees it. Quorum requests to them fail.",
			"min("+inCluster("dunlin_node_ranges_without_quorum")+")", base(plain), from(1, "red")),
		figure("Failed requests", units.PercentUnit, "Share of requests that failed, not counting the mistakes of clients.",
			outcomes("failed")+" / ("+nonzero(outcomes("ok|failed"))+")", base(plain), from(0.01, "red")).NoValue("No requests"),
		figure("Fullest disk", units.PercentUnit, "Used share of the file system of the data directory.",
			"max("+inCluster("1 - dunlin_storage_disk_free_bytes / dunlin_storage_disk_total_bytes")+")",
			base(plain), from(0.9, "orange")).Decimals(0),
		figure("Last backup", units.Seconds, "Time since the last backup of the whole cluster finished.",
			"time() - max("+inCluster(nonzero("dunlin_backup_last_success_seconds"))+")",
			base(plain), from(26*3600, "orange")).NoValue("None").Decimals(1),
		graph("Unreachable members", units.Number, "For each member, how many nodes do not reach it.",
			query{nonzero("sum by (address) (" + inCluster("1 - dunlin_peer_up") + ")"), "{{address}}"}).Height(6).Decimals(0),
		graph("Firing alerts", units.Number, "Needs Dunlin's alert rules in this data source.",
			query{`count by (alertname) (ALERTS{cluster_id="$cluster_id",alertstate="firing"})`, "{{alertname}}"}).Height(6).Decimals(0),
		graph("Nodes by version", units.Number, "More than one line means that an upgrade is in progress.",
			query{"count by (version) (" + inCluster("dunlin_node_info") + ")", "{{version}}"}).Height(6).Decimals(0),
	}
}

func requests() panels {
	const (
		latency = "dunlin_coordinator_request_duration_seconds"
		legend  = "{{op}} at {{level}}"
	)
	return panels{
		graph("Requests by operation and level", units.RequestsPerSecond,
			"Coordinated requests from HTTP and CQL. One write can carry many rows; changes are the polls of tailing consumers.",
			query{nonzero(sumBy("op, level", rate(latency+"_count"))), legend}),
		graph("Median latency", units.Seconds, "At the coordinator, by operation and consistency level.",
			query{quantile(0.5, "op, level", latency), legend}),
		graph("p99 latency", units.Seconds, "At the coordinator, by operation and consistency level.",
			query{quantile(0.99, "op, level", latency), legend}),
		graph("Rows", units.RowsPerSecond, "An event or a key is one row. Each counts once, whatever the replication factor. Rows that are written in blocks cost the least CPU.",
			query{"sum(" + onNodes(rate("dunlin_coordinator_rows_written_total")) + ")", "written"},
			query{"sum(" + onNodes(rate("dunlin_coordinator_block_rows_total")) + ")", "written in blocks"},
			query{"sum(" + onNodes(rate("dunlin_coordinator_rows_read_total")) + ")", "read"}),
		graph("HTTP and CQL", units.RequestsPerSecond, "HTTP requests by status class, and CQL statements by kind.",
			query{nonzero(sumBy("class", rate("dunlin_httpapi_requests_total"))), "HTTP {{class}}"},
			query{nonzero(sumBy("kind", rate("dunlin_cql_statement_seconds_count"))), "CQL {{kind}}"}),
		graph("Errors by level", units.RequestsPerSecond, "Coordinated requests that did not succeed, by operation, consistency level and cause.",
			query{nonzero(sumBy("op, level, kind", rate("dunlin_coordinator_failed_requests_total"))), legend + ": {{kind}}"}),
	}
}

func queries() panels {
	byNode := func(expr string) query { return query{sumBy("instance", expr), "{{instance}}"} }
	inTotal := func(counter string) string { return "sum(" + onNodes(rate(counter)) + ")" }
	return panels{
		graph("Queries by outcome", units.RequestsPerSecond, "Searches and counts of events. The outcome refused means that a node already runs as many as it allows.",
			query{nonzero(sumBy("outcome", rate("dunlin_query_requests_total"))), "{{outcome}}"}),
		graph("Query duration: p99", units.Seconds, "Of a metric query, a page of events, or a list of labels.",
			query{quantile(0.99, "kind", "dunlin_query_duration_seconds"), "{{kind}}"}),
		graph("Running queries", units.Number, "On the node that received them.", byNode("dunlin_query_running")).Decimals(0),
		graph("Events examined", units.RowsPerSecond, "By each replica. A query examines all events of its streams and times.",
			byNode(rate("dunlin_replica_query_examined_rows_total"))),
		graph("Query time on replicas", units.PercentUnit, "100% is one core. If queries are throttled and the nodes have idle cores, raise query.cpu_percent.",
			query{inTotal("dunlin_replica_query_busy_seconds_total"), "working"},
			query{inTotal("dunlin_coordinator_query_throttled_seconds_total"), "throttled"}),
		graph("Unfiltered query rounds", units.PercentUnit, "Share of rounds in which replicas sent their events to be merged, because they differ. Such rounds cost more.",
			query{inTotal("dunlin_coordinator_query_unfiltered_rounds_total") + " / (" + nonzero(inTotal("dunlin_coordinator_query_rounds_total")) + ")", "unfiltered"}),
	}
}

func replicas() panels {
	return panels{
		graph("Replicas behind: bytes", units.BytesIEC, "Hints that wait for each member.",
			query{sumBy("address", "dunlin_peer_hint_bytes"), "{{address}}"}),
		graph("Replicas behind: time", units.Seconds, "Age of the oldest hint that waits for each member.",
			query{maxBy("address", "dunlin_peer_hint_age_seconds"), "{{address}}"}),
		graph("Missed writes", units.RowsPerSecond, "Rows that a replica did not acknowledge. Hints or anti-entropy deliver them later.",
			query{nonzero(sumBy("reason", rate("dunlin_coordinator_replica_writes_missed_total"))), "{{reason}}"}),
		graph("Repair and tombstone GC", units.Seconds, "How long a range has not been compared with a replica, and how long tombstone GC has been blocked.",
			query{"max(" + onNodes("dunlin_antientropy_oldest_unverified_seconds") + ")", "oldest unverified range"},
			query{"max(" + onNodes("dunlin_purge_longest_blocked_seconds") + ")", "tombstone GC blocked"}),
		graph("Response time of members", units.Seconds, "Moving average, as seen by the node for which the member is slowest.",
			query{maxBy("address", withAddress("dunlin_transport_peer_latency_seconds")), "{{address}}"}),
		graph("Ranges to receive", units.Number, "What each node still lacks in the topology change in progress.",
			query{sumBy("instance", "dunlin_rebalance_ranges - dunlin_rebalance_complete_ranges"), "{{instance}}"}).Decimals(0),
		graph("Replicas converged up to", units.Seconds,
			"Every write that was acknowledged longer ago has reached all replicas. It grows while a member is down. A gap means that it is unknown, as during a topology change.",
			query{"time() - max(" + inCluster(nonzero("dunlin_cluster_converged_timestamp_seconds")) + ")", "ago"}).Span(12),
		graph("Discarded writes", units.Number,
			"Rows that reached a replica by a hint or a repair after a newer write had replaced them, since the nodes started. "+
				"A step after a partition indicates lost updates. Ordinary overwrites during an outage can count too.",
			query{topTen(sumBy("keyspace, table", "dunlin_table_discarded_writes_total")), "{{keyspace}}.{{table}}"}).Span(12).Decimals(0),
	}
}

func staleness() panels {
	const (
		lag    = "dunlin_coordinator_visibility_lag_seconds"
		labels = "placement, w, r"
		legend = "w={{w}}, r={{r}} ({{placement}})"
	)
	within := sumBy(labels, rate(lag+`_bucket{le="0.1"}`))
	return panels{
		graph("Stale at most: p99", units.Seconds, "How long after its acknowledgement a write can be missed by a read, at levels that do not overlap. "+
			"5 s means longer, or that writes miss a replica. Replicas that are behind can be staler.",
			query{quantile(0.99, labels, lag), legend}).Span(12),
		graph("Writes not visible within 100 ms", units.PercentUnit, "Share of rows that a read could still miss 100 ms after their acknowledgement.",
			query{"1 - " + within + " / (" + nonzero(sumBy(labels, rate(lag+"_count"))) + ")", legend}).Span(12),
	}
}

func tables() panels {
	const (
		labels = "keyspace, table"
		legend = "{{keyspace}}.{{table}}"
		other  = " (other) is the sum of the tables over the limit metrics.max_tables."
	)
	busiest := func(counter string) query { return query{topTen(nonzero(sumBy(labels, rate(counter)))), legend} }
	return panels{
		graph("Hot tables: writes", units.RowsPerSecond, "The ten with the most rows written."+other, busiest("dunlin_table_rows_written_total")),
		graph("Hot tables: reads", units.RowsPerSecond, "The ten with the most rows read."+other, busiest("dunlin_table_rows_read_total")),
		graph("Hottest partitions", units.OpsPerSecond, "Reads, or rows written, of each table's busiest partition, on the node where it is busiest. dunlin top names it."+other,
			query{topTen(maxBy(labels+", op", "dunlin_table_hottest_partition_rate")), legend + " {{op}}"}),
		graph("Slowest tables: p99", units.Seconds, "The ten slowest pairs of table and operation."+other,
			query{topTen(quantile(0.99, labels+", op", "dunlin_table_request_duration_seconds")), legend + " {{op}}"}).Span(12),
		graph("Failed requests by table", units.RequestsPerSecond, "Not counting the mistakes of clients."+other,
			busiest("dunlin_table_failed_requests_total")).Span(12),
		graph("Largest tables", units.BytesIEC, "The ten largest, with all their replicas on the selected nodes."+other,
			query{topTen(sumBy(labels, "dunlin_table_disk_bytes")), legend}).Span(12),
		graph("Offline tables", units.BytesIEC, "Tables that are dropped but recoverable, or being restored. dunlin table offline lists them.",
			query{sumBy("instance", "dunlin_table_offline_disk_bytes"), "{{instance}}"}).Span(12),
	}
}

func users() panels {
	byUser := func(counter string) query { return query{topTen(sumBy("user", rate(counter))), "{{user}}"} }
	return panels{
		graph("Reads by user", units.RequestsPerSecond, "The ten busiest users.", byUser("dunlin_user_reads_total")).Span(12),
		graph("Bytes read by user", units.BytesPerSecondSI, "What their reads returned.", byUser("dunlin_user_read_bytes_total")).Span(12),
		graph("Bytes written by user", units.BytesPerSecondSI, "Before compression and replication. A write rate limit applies to each node, so choose one node to compare.",
			byUser("dunlin_user_written_bytes_total")),
		graph("Rows written by user", units.RowsPerSecond, "The ten busiest users. Without authentication, all clients are (anonymous).",
			byUser("dunlin_user_written_rows_total")),
		graph("Requests waiting for a rate limit", units.Number, "The average number. Above 0, the user writes at its limit.",
			byUser("dunlin_user_limit_wait_seconds_total")),
		graph("Refusals by a rate limit", units.RequestsPerSecond, "Clients retry these requests. If refusals last, their buffers fill.",
			byUser("dunlin_user_limit_refusals_total")),
		graph("Events examined by user", units.RowsPerSecond, "For searches and counts of events.",
			byUser("dunlin_user_query_examined_events_total")),
		graph("Running queries by user", units.Number, "The average number. A query counts when it ends.",
			byUser("dunlin_user_query_seconds_total")),
	}
}

func storage() panels {
	byNode := func(expr string) query { return query{sumBy("instance", expr), "{{instance}}"} }
	return panels{
		graph("Data on disk", units.BytesIEC, "Rows, hints, metadata and their logs.", byNode("dunlin_storage_pebble_disk_bytes")),
		graph("Room for writes", units.BytesIEC, "Free space less the reserve for compactions. At zero, the node refuses writes.",
			byNode("dunlin_storage_disk_free_bytes - dunlin_storage_disk_reserve_bytes")),
		graph("Commit latency: p99", units.Seconds, "Mostly the time of an fsync.",
			query{quantile(0.99, "instance", "dunlin_storage_commit_seconds"), "{{instance}}"}),
		graph("Oldest disk operation", units.Seconds, "Age of the oldest pending read, write or sync. While it grows, the disk hangs, and the node's other storage figures stand still.",
			byNode("dunlin_storage_oldest_disk_operation_seconds")).Span(12),
		graph("Slow disk", units.PercentUnit, "Share of the time in which a disk operation of at least 0.5 s was pending.",
			byNode("dunlin_storage_slow_disk_ratio")).Span(12),
		graph("Compaction debt", units.BytesIEC, "Bytes that compactions must rewrite to catch up. Steady growth means that the disk is too slow.",
			byNode("dunlin_storage_pebble_compaction_debt_bytes")).Span(6),
		graph("CPU", units.PercentUnit, "100% is one core.", byNode(rate("process_cpu_seconds_total"))).Span(6),
		graph("Scheduler latency: p99", units.Seconds,
			"How long a goroutine waits for a processor. Above a few milliseconds, the node is short of CPU.",
			byNode("dunlin_node_scheduler_latency_p99_seconds")).Span(6),
		graph("Memory", units.BytesIEC, "Resident set size of the process.", byNode("process_resident_memory_bytes")).Span(6),
	}
}
