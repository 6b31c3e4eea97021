package main

import "github.com/grafana/grafana-foundation-sdk/go/units"

func consumerGroups() panels {
	// Each node reads a group from one replica, and a stale replica only makes the group look worse.
	best := func(metric string) query {
		return query{"min by (consumer_group) (" + inCluster(metric) + ")", "{{consumer_group}}"}
	}
	return panels{
		graph("Group lag", units.Seconds, "Age of the lowest committed watermark. In a backlog it grows until the end, and then drops at once.",
			best("dunlin_group_lag_seconds")).Span(6),
		graph("Waiting events", units.Number, "A large backlog is estimated, or has a lower bound. A group that keeps up shows 0, and a gap means unknown.",
			query{"max by (consumer_group) (" + inCluster("dunlin_group_waiting_events") + ")", "{{consumer_group}}"}).Span(6).Decimals(0),
		graph("Time without progress", units.Seconds, "The longest that one of the group's cursors has not moved. Workers move them without events too.",
			best("dunlin_group_progress_age_seconds")).Span(6),
		graph("Dead letters that wait", units.Number, "Events that were set aside, and neither replayed nor dismissed. A gap means unknown.",
			query{"max by (consumer_group, state) (" + inCluster("dunlin_group_dead_letters") + `) and on (state) label_replace(vector(1), "state", "waiting", "", "")`, "{{consumer_group}}"}).Span(6).Decimals(0),
		graph("Paused groups", units.Number, "1 while a group is paused. Its lag and its time without progress then grow.",
			query{"max by (consumer_group) (" + inCluster("dunlin_group_paused") + ")", "{{consumer_group}}"}).Span(6).Decimals(0),
		graph("Parts without a worker", units.Number, "Nobody handles the events of these parts.",
			best("dunlin_group_unowned_parts")).Span(6).Decimals(0),
	}
}
