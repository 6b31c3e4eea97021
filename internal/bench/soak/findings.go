package soak

import (
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/input/units"
)

// defect is a way in which a response contradicts the ledger.
type defect string

const (
	intact       defect = ""
	missing      defect = "missing"
	altered      defect = "altered"
	doubled      defect = "doubled"    // one read has returned an id twice
	unexpected   defect = "unexpected" // an id that was never written, such as that of a copy
	stale        defect = "stale"
	resurrected  defect = "resurrected"
	undercounted defect = "undercounted"
	overcounted  defect = "overcounted"
	unsynced     defect = "unsynced" // a node's disk has lost synced writes
)

// mayBeLag reports whether a replica that is only behind can cause the defect.
func (d defect) mayBeLag() bool {
	return d == missing || d == stale || d == resurrected || d == undercounted
}

// The names of the checks. The live checks run during the load.
const (
	checkEvents         = "events"
	checkKeys           = "keys"
	checkCounts         = "counts"
	checkGroup          = "group"
	checkConditions     = "conditions"
	checkDisks          = "disks"
	checkLiveConditions = "live_conditions"
	checkLiveEvents     = "live_events"
	checkLiveKeys       = "live_keys"
	checkLiveCounts     = "live_counts"
)

var checkNames = []string{
	checkEvents, checkKeys, checkCounts, checkConditions, checkGroup, checkDisks,
	checkLiveEvents, checkLiveKeys, checkLiveCounts, checkLiveConditions,
}

const examplesMax = 10

// Findings are the results of one check, in events or in keys.
type Findings struct {
	Checked int64            `json:"checked"`
	Defects map[string]int64 `json:"defects,omitempty"`
	// Tolerated counts the old data that the consistency levels allow.
	Tolerated int64    `json:"tolerated"`
	Examples  []string `json:"examples,omitempty"` // the first defects
}

func (r *run) countChecked(check string, n int64) {
	r.update(func(l *ledger) { l.Checks[check].Checked += n })
}

// found records n defects of one kind, and logs the first examples at once.
func (r *run) found(check string, d defect, n int64, subject string) {
	if d.mayBeLag() && r.promises.tolerates(check) {
		r.update(func(l *ledger) { l.Checks[check].Tolerated += n })
		return
	}
	example := fmt.Sprintf("%s: %s", d, subject)
	listed := false
	r.update(func(l *ledger) {
		f := l.Checks[check]
		if f.Defects == nil {
			f.Defects = map[string]int64{}
		}
		f.Defects[string(d)] += n
		listed = len(f.Examples) < examplesMax
		if listed {
			f.Examples = append(f.Examples, example)
		}
	})
	if listed {
		r.cfg.Log.Printf("LOSS in %s: %s", check, example)
	}
}

func (r *run) foundEvent(check string, d defect, ev *client.Event) {
	r.found(check, d, 1, fmt.Sprintf("event %.36s of %.200q", ev.ID, ev.Stream))
}

// judgeStream records the required events that a reader of a stream has not seen.
func (r *run) judgeStream(check string, stream int64, seen *positions) {
	required := view(r, func(l *ledger) span { return l.required(stream) })
	r.countChecked(check, required.length())
	name := r.plan.streamName(stream)
	for _, gap := range seen.lacks(required) {
		id := r.plan.eventID(r.plan.number(stream, gap.From))
		events := units.Count(gap.length(), "event", "events")
		r.found(check, missing, gap.length(), fmt.Sprintf("%s of %q, from %s at %s", events, name, id, id.Time().Format(time.RFC3339)))
	}
	if seen.Unlisted > 0 {
		r.found(check, missing, seen.Unlisted, fmt.Sprintf("further events of %q", name))
	}
}
