package groupstore

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/consumers/group"
)

var (
	lagDesc       = describe("lag_seconds", "Age of the group's lowest committed watermark. For a cursor at the start, the time since it was put there.")
	progressDesc  = describe("progress_age_seconds", "Longest time for which the cursor of one of the group's parts has not changed.")
	seekDesc      = describe("seek_age_seconds", "Time since the group's creation or last seek.")
	workersDesc   = describe("workers", "Workers of the group whose lease has not ended.")
	unownedDesc   = describe("unowned_parts", "Parts of the group that no worker owns.")
	waitingDesc   = describe("waiting_events", "Events after the cursors of the parts that are behind: counted, estimated or at_least. Can be minutes old, and is absent while unknown.", "accuracy")
	overtakenDesc = describe("overtaken_seconds", "Unix time at which retention last overtook the group, or may have. 0 after 7 days or a seek, or if it never has.")
	pausedDesc    = describe("paused", "1 while the group is paused, else 0.")
	retentionDesc = describe("retention_seconds", "Shortest retention period of the group's streams. It is absent if they are kept for ever.")

	lettersDesc   = describe("dead_letters", "Dead letters in the group's dead-letter streams: waiting, replayed, dismissed, or failed in a replay, which writes a new letter. It is absent while unknown.", "state")
	letterAgeDesc = describe("dead_letter_age_seconds", "Time since the first failure of the oldest event that waits as a dead letter; 0 if none waits. It is absent while unknown.")
	unknownDesc   = describe("dead_letters_unknown", "1 if this node cannot tell whether dead letters wait, else 0.")
	unnamedDesc   = describe("dead_letters_unnamed", "1 if a worker has written dead letters to a stream that the group does not know, else 0.")
)

// The label is not "group", which scrape configurations often attach to their targets.
func describe(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("dunlin_group_"+name, help, append([]string{"consumer_group"}, labels...), nil)
}

// Describe implements prometheus.Collector.
func (m *Monitor) Describe(to chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		lagDesc, progressDesc, seekDesc, workersDesc, unownedDesc, waitingDesc, overtakenDesc,
		pausedDesc, retentionDesc, lettersDesc, letterAgeDesc, unknownDesc, unnamedDesc,
	} {
		to <- d
	}
}

// Collect implements prometheus.Collector.
func (m *Monitor) Collect(to chan<- prometheus.Metric) {
	for _, g := range m.monitored() {
		if g.Unreadable != "" || group.CheckName(g.Name) != nil {
			continue
		}
		gauge := func(d *prometheus.Desc, value float64, labels ...string) {
			to <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, append([]string{g.Name}, labels...)...)
		}
		gauge(lagDesc, g.LagSeconds)
		gauge(progressDesc, g.ProgressAgeSeconds)
		gauge(seekDesc, g.seekAge.Seconds())
		gauge(workersDesc, float64(g.Workers))
		gauge(unownedDesc, float64(g.UnownedParts))
		if g.Waiting != nil {
			gauge(waitingDesc, float64(g.Waiting.Events), g.Waiting.Accuracy)
		}
		var overtaken int64
		if g.Overtaken != nil {
			overtaken = g.Overtaken.At.Unix()
		}
		gauge(overtakenDesc, float64(overtaken))
		gauge(pausedDesc, oneIf(g.Pause != nil))
		if g.RetentionSeconds > 0 {
			gauge(retentionDesc, float64(g.RetentionSeconds))
		}
		gauge(unknownDesc, oneIf(g.DeadLetters.Count == nil))
		gauge(unnamedDesc, oneIf(g.DeadLetters.Unnamed))
		if count := g.DeadLetters.Count; count != nil {
			gauge(lettersDesc, float64(count.Waiting), "waiting")
			gauge(lettersDesc, float64(count.Replayed), "replayed")
			gauge(lettersDesc, float64(count.Failed), "failed")
			gauge(lettersDesc, float64(count.Dismissed), "dismissed")
			gauge(letterAgeDesc, count.OldestAgeSeconds)
		}
	}
}

func oneIf(holds bool) float64 {
	if holds {
		return 1
	}
	return 0
}
