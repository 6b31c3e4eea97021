package restore

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// lateErasureRounds limits the searches for erasures that have begun during the restore. Each reads the backup,
// so further ones may begin for ever. Finish marks those as incomplete.
const lateErasureRounds = 3

// adoptErasures takes the list of a plan, and says in the request which erasures the restore leaves intact.
// It reports whether the list has a new erasure of streams.
func (r *Restore) adoptErasures(plan *protocol.RestorePlan) (hasNew bool) {
	list := plan.Erasures
	if list == nil { // a node of release 0.8 has responded, or no table has events
		return false
	}
	// An erasure stays adopted when it leaves the list, or when the only members that know it are silent.
	known := map[string]bool{}
	var adopted []protocol.Erasure
	if r.erasures != nil {
		adopted = r.erasures.Listed
	}
	for _, e := range adopted {
		known[e.ID] = true
	}
	for _, e := range list.Listed {
		if !known[e.ID] {
			adopted = append(adopted, e)
			hasNew = hasNew || !e.ByQuery()
		}
	}
	r.erasures = &protocol.ErasureList{Listed: adopted, Since: list.Since}
	r.request.IntactErasures = nil
	for _, e := range adopted {
		if list.TakesIntact && !r.mayUndo(e) {
			r.request.IntactErasures = append(r.request.IntactErasures, e.ID)
		}
	}
	return hasNew
}

// mayUndo reports whether the restore may bring back events of an erasure.
func (r *Restore) mayUndo(e protocol.Erasure) bool {
	hidden := e.Deleted
	if !readsEveryQuorum(r.manifest.Level) { // it may have asked only replicas that lacked the deletes
		hidden = e.Ended
	}
	return e.ByQuery() && (hidden == 0 || !time.UnixMicro(hidden).Before(r.lacksErasedUntil()))
}

// readsEveryQuorum reports whether a backup at a level sees all that a quorum had acknowledged.
func readsEveryQuorum(level string) bool {
	l, err := quorum.ParseLevel(level)
	return err == nil && (l == quorum.Quorum || l == quorum.EachQuorum || l == quorum.All)
}

// lacksErasedUntil returns the time before which this cluster's erasures have left nothing in the backup.
// It is zero if there is no such time.
func (r *Restore) lacksErasedUntil() time.Time {
	// The deletes of an erasure do not reach a copy of the events under another name.
	isCopy := func(t *backup.Table) bool { return t.Definition.AppendOnly && t.Name() != backup.EventsTable }
	m := r.manifest
	if m.Cluster != r.cluster.ID() || m.Source != backup.SourceCluster || slices.ContainsFunc(r.sources, isCopy) || m.Extract != nil {
		return time.Time{}
	}
	return m.Started
}

// deleteLateErasures deletes the events of the erasures that have begun while the tables were filled.
func (r *Restore) deleteLateErasures(ctx context.Context, filled []*job) error {
	for round := 0; round < lateErasureRounds && r.fillsEvents(); round++ {
		plan, err := r.askPlan(ctx, protocol.PlanPath)
		if err != nil || !r.adoptErasures(plan) {
			return err
		}
		for _, j := range filled {
			if err := j.findErased(ctx); err != nil {
				return err
			}
			if err := j.deleteErased(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// fillsEvents reports whether the restore writes to a table of events, under any name.
func (r *Restore) fillsEvents() bool {
	for i, t := range r.plan.Tables {
		if r.sources[i].Definition.AppendOnly && (t.State == protocol.Absent || t.State == protocol.Filling) {
			return true
		}
	}
	return false
}

// unlistedNote names the erasures that the restore cannot know of, or is "".
func (r *Restore) unlistedNote() string {
	started := r.manifest.Started.UTC().Format(time.RFC3339)
	switch {
	case !r.fillsEvents():
		return ""
	case r.erasures == nil:
		return fmt.Sprintf("WARNING: the node runs release 0.8, so erased events are not left out. Repeat the erasures since %s", started)
	case r.manifest.Cluster != r.cluster.ID():
		return fmt.Sprintf("the backup is of another cluster, whose erasures are not listed here. Repeat those since %s", started)
	case r.manifest.Started.Before(r.erasures.Since):
		return fmt.Sprintf("WARNING: the backup is older than the list of erasures, so erased events may come back. Repeat the erasures from %s to %s",
			started, r.erasures.Since.UTC().Format(time.RFC3339))
	}
	return ""
}

// erasureForecast says what the restore will do about the listed erasures.
func (r *Restore) erasureForecast() (notes []string) {
	if !r.fillsEvents() || r.erasures == nil {
		return nil
	}
	var ofStreams, undone int
	for _, e := range r.erasures.Listed {
		switch {
		case !e.ByQuery():
			ofStreams++
		case r.mayUndo(e):
			undone++
		}
	}
	if ofStreams > 0 {
		notes = append(notes, "the restore leaves out the events of "+units.Count(ofStreams, "listed erasure", "listed erasures")+" of streams")
	}
	if undone > 0 {
		notes = append(notes, fmt.Sprintf("WARNING: the restore may undo %s by a query, which you must then repeat", units.Count(undone, "erasure", "erasures")))
	}
	return notes
}
