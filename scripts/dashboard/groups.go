package main

import "github.com/grafana/grafana-foundation-sdk/go/units"

func consumerGroups() panels {
	// Each node reads a group from one replica, and a stale replica only makes the group look worse.
	best := func(metric string) query {
		return query{"min by (consumer_group) (" + inCluster(metric) + ")", "{{consumer_group}}"}
	}
	return panels{
		graph("Group lag", units.Seconds, "Age of the lowest committed watermark. In a backlog it grows until the end, and then drops at once.",
			best("dunlin_group_lag_seconds")),
		graph("Time without progress", units.Seconds, "The longest that one of the group's cursors has not moved. Workers move them without events too.",
			best("dunlin_group_progress_age_seconds")),
		graph("Parts without a worker", units.Number, "Nobody handles the events of these parts.",
			best("dunlin_group_unowned_parts")).Decimals(0),
	}
}
