package life

import (
	"fmt"
	"maps"
	"math/bits"
	"slices"
	"strings"
	"time"
)

// version is one write or delete of a row.
type version struct {
	value   string         // the marker that reads find; empty in a tombstone
	payload string         // the exact bytes, if the API promises to keep them
	kind    string         // the type of an event
	line    *pushedLine    // nil: the version is no pushed line
	journal *journalFields // nil: the version is no event of a journal
	expires time.Time      // zero: never
	written time.Time
	// exactExpiry says that the write has named expires, and not a TTL.
	exactExpiry bool
	// backdated is by how much its TTL may have begun before it was written, on a paused machine's clock.
	backdated time.Duration
	// rewritable is the latest time at which an event may get a second ingest time; zero: it has only one.
	rewritable time.Time
	// endedOutages counts the outages that had ended when an event was written (see upheavals).
	endedOutages int
	promise
	harmed  uint8 // a bit for each machine that may have lost its copy
	cutOff  bool  // the tombstone stands for a window that retention may have dropped
	unnamed bool  // no marker tells which files hold the value, as with a counter's increment
	merged  bool  // a merge has brought it from the table that was truncated
	// ignored is what an append without --write has sent, of which this version repeats the stored event.
	ignored *draft
}

// promise is what a response has said about a write. The zero value is a timeout.
type promise struct {
	acknowledged bool
	copies       int // replicas that certainly have the write; hints do not count
}

// survives reports whether the version must outlast the harm that was done to machines.
func (v *version) survives() bool {
	return v.acknowledged && bits.OnesCount8(v.harmed) < max(v.copies, 1)
}

// expirySlack covers TTLs that are rounded to seconds, and the duration of a write.
const expirySlack = 12 * time.Second

// shows reports whether a read during a period may find a value in this version. An empty value is
// an absent row.
func (v *version) shows(value string, during period) bool {
	if v.expires.IsZero() {
		return value == v.value
	}
	if value == "" {
		return during.to.After(v.expires.Add(-expirySlack - v.backdated))
	}
	return value == v.value && during.from.Before(v.expires.Add(expirySlack))
}

// period is a span of time, with both ends.
type period struct{ from, to time.Time }

func instant(t time.Time) period { return period{t, t} }

// row is all that was written to one row, oldest first. The first version is its absence.
type row struct {
	versions []version
	at       period // contains the row's time, in a table with windows
	id       string // of an event, once it is known
}

// reader describes a read: how many of how many replicas respond, and when.
type reader struct {
	asked, replicas int
	during          period
}

// candidates returns the versions that a read may find: the last one that must be on a replica
// that responds, and all later ones.
func (r *row) candidates(by reader) []version {
	for i := len(r.versions) - 1; i > 0; i-- {
		if v := &r.versions[i]; v.survives() && v.copies+by.asked > by.replicas {
			return r.versions[i:]
		}
	}
	return r.versions
}

func (r *row) mayShow(value string, by reader) bool {
	return slices.ContainsFunc(r.candidates(by), func(v version) bool { return v.shows(value, by.during) })
}

func (r *row) mayExist(by reader) bool {
	return slices.ContainsFunc(r.candidates(by), func(v version) bool { return v.value != "" && v.shows(v.value, by.during) })
}

// find returns the version with a value, or nil.
func (r *row) find(value string) *version {
	if i := slices.IndexFunc(r.versions, func(v version) bool { return v.value == value }); i >= 0 {
		return &r.versions[i]
	}
	return nil
}

// pin records that all replicas agree on a value. A later write that timed out stays a candidate:
// a conditional write can be completed at any time.
func (r *row) pin(value string, by reader) {
	candidates := r.candidates(by)
	if i := slices.IndexFunc(candidates, func(v version) bool { return v.shows(value, by.during) }); i >= 0 {
		candidates[i].promise = promise{acknowledged: true, copies: by.replicas}
		candidates[i].harmed = 0
	}
}

func (r *row) String() string {
	var all []string
	for _, v := range r.versions[1:] {
		value := v.value
		switch {
		case v.cutOff:
			value = "retention"
		case value == "":
			value = "delete"
		}
		all = append(all, fmt.Sprintf("%s at %s (acknowledged %v, %d copies, harmed %b)",
			value, v.written.Format(stampLayout), v.acknowledged, v.copies, v.harmed))
	}
	return fmt.Sprintf("row time %s, id %s: %s", r.at.from.Format(time.RFC3339), r.id, strings.Join(all, "; "))
}

// table is the model of a table, from its creation until it is dropped for good.
type table struct {
	name       string
	window     time.Duration // 0: none
	retention  time.Duration // 0: unlimited
	sloppy     bool
	rules      map[string]int // days by prefix, only ever replaced whole
	cutoff     time.Time      // the latest retention cutoff that may be in force
	partitions map[string]map[string]*row
	adopted    time.Time // when it has got its name

	// minRetention is the period down to which a size limit may drop windows now; 0: it may drop none.
	minRetention time.Duration

	// keepers are the prefixes whose rules keep events: forever if they have 0 days, or else in the archive.
	// Both maps are only ever replaced whole.
	keepers  map[string]bool
	archived map[string]archiving

	// A merge of older rows needs these.
	highestCutoff     time.Time // that may ever have been in force
	highestRuleCutoff time.Time // likewise, of any stream
	deletions         []deletion

	// deadLetterCutoff is the highest cutoff that a rule may ever have had for the stream of dead letters.
	deadLetterCutoff time.Time
}

// emptied returns a table with the same settings and no rows.
func (t *table) emptied() *table {
	empty := *t
	empty.partitions = map[string]map[string]*row{}
	empty.highestCutoff = t.cutoff
	empty.deletions = nil
	empty.highestRuleCutoff = time.Time{}
	return &empty
}

// row returns a row, which is absent if nothing was written to it.
func (t *table) row(partition, key string) *row {
	if t.partitions[partition] == nil {
		t.partitions[partition] = map[string]*row{}
	}
	r := t.partitions[partition][key]
	if r == nil {
		r = &row{versions: []version{{}}}
		t.partitions[partition][key] = r
	}
	return r
}

// names returns the keys of the partitions, sorted, so that a seed draws the same ones.
func (t *table) names() []string { return slices.Sorted(maps.Keys(t.partitions)) }

// size counts the rows that were ever written.
func (t *table) size() (rows int) {
	for _, partition := range t.partitions {
		rows += len(partition)
	}
	return rows
}

func (t *table) eachRow(visit func(*row)) {
	for _, partition := range t.partitions {
		for _, r := range partition {
			visit(r)
		}
	}
}

func (t *table) eachVersion(visit func(*version)) {
	t.eachRow(func(r *row) {
		for i := range r.versions[1:] {
			visit(&r.versions[i+1])
		}
	})
	for i := range t.deletions {
		visit(&t.deletions[i].tombstone)
	}
}

// coverage says whether a read or a delete includes a row.
type coverage int

const (
	outside coverage = iota
	perhaps          // the row's time is not known exactly
	inside
)

func everyRow(string, *row) coverage { return inside }

func onlyRow(wanted string) func(string, *row) coverage {
	return func(key string, _ *row) coverage {
		if key == wanted {
			return inside
		}
		return outside
	}
}

// between covers the rows from a time and before another. A zero time is no limit.
func between(from, before time.Time) func(string, *row) coverage {
	includes := func(t time.Time) bool { return !t.Before(from) && (before.IsZero() || t.Before(before)) }
	return func(_ string, r *row) coverage {
		switch {
		case includes(r.at.from) && includes(r.at.to):
			return inside
		case r.at.to.Before(from), !before.IsZero() && !r.at.from.Before(before):
			return outside
		}
		return perhaps
	}
}

// delete adds a tombstone to rows of a partition.
func (t *table) delete(partition string, covers func(string, *row) coverage, tombstone version) {
	t.deletions = append(t.deletions, deletion{partition, covers, tombstone})
	for key, r := range t.partitions[partition] {
		switch covers(key, r) {
		case inside:
			r.versions = append(r.versions, tombstone)
		case perhaps:
			r.versions = append(r.versions, version{written: tombstone.written})
		}
	}
}

// dueCutoff is the start of the first window that the retention period keeps at a time.
func (t *table) dueCutoff(now time.Time) time.Time {
	if t.retention == 0 {
		return time.Time{}
	}
	width := int64(t.window / time.Second)
	return time.Unix(now.Add(-t.retention).Unix()/width*width, 0).UTC()
}

// age allows retention to have dropped the rows that are due.
func (t *table) age(now time.Time) {
	t.ageByRules(now)
	due := t.highestAllowed(now.Add(time.Second)) // clocks differ a little
	if due.IsZero() {
		return
	}
	if due.After(t.cutoff) {
		t.cutoff = due
	}
	if due.After(t.highestCutoff) {
		t.highestCutoff = due
	}
	t.eachRow(func(r *row) {
		if r.at.from.Before(due) && !r.versions[len(r.versions)-1].cutOff {
			r.versions = append(r.versions, version{cutOff: true, written: now})
		}
	})
}

// dropBefore records that retention has dropped the rows before a cutoff, which must be due.
func (t *table) dropBefore(cutoff time.Time, replicas int) (dropped int) {
	t.eachRow(func(r *row) {
		if last := &r.versions[len(r.versions)-1]; last.cutOff && !last.acknowledged && r.at.to.Before(cutoff) {
			last.promise = promise{acknowledged: true, copies: replicas}
			dropped++
		}
	})
	return dropped
}

// snapshot returns what a table holds after a backup, made by a reader, was restored into it. A
// restore writes at a quorum, like the backup reads.
func (t *table) snapshot(by reader) *table {
	restored := t.emptied()
	for name, partition := range t.partitions {
		for key, r := range partition {
			copied := restored.row(name, key)
			copied.at = r.at
			copied.id = r.id
			candidates := r.candidates(by)
			for i, v := range candidates {
				v.promise, v.harmed = promise{}, 0
				if i == 0 {
					v.promise = promise{acknowledged: true, copies: by.asked}
				}
				copied.versions = append(copied.versions, v)
			}
		}
	}
	return restored
}

// judgement counts the rows of reads. A row is excused if the model allowed more than one result.
type judgement struct {
	judged, excused int
	wrong           []string
}

// judge compares the values that a read of a partition has found, by row key, with the model.
func (t *table) judge(partition string, found map[string]string, covers func(string, *row) coverage, by reader) (j judgement) {
	rows := t.partitions[partition]
	complain := func(key, format string, args ...any) {
		j.wrong = append(j.wrong, fmt.Sprintf("%s %.40q row %.40s: ", t.name, partition, key)+fmt.Sprintf(format, args...))
	}
	for key, value := range found {
		if rows[key] == nil {
			complain(key, "shows %s, which was refused or never written there", value)
		}
	}
	for key, r := range rows {
		value := found[key]
		covered := covers(key, r)
		switch {
		case value == "" && covered != inside:
		case covered == outside:
			complain(key, "is outside the range that was read; %s", r)
		case !r.mayShow(value, by) && value == "":
			complain(key, "is missing at %d of %d replicas; %s", by.asked, by.replicas, r)
		case !r.mayShow(value, by):
			complain(key, "shows %s at %d of %d replicas; %s", value, by.asked, by.replicas, r)
		case len(r.candidates(by)) > 1:
			j.excused++
		default:
			j.judged++
		}
	}
	slices.Sort(j.wrong)
	return j
}

// mayHaveRows and mayBeEmpty say what a read of a whole partition may find.
func (t *table) mayHaveRows(partition string, by reader) bool {
	for _, r := range t.partitions[partition] {
		if r.mayExist(by) {
			return true
		}
	}
	return false
}

func (t *table) mayBeEmpty(partition string, by reader) bool {
	return t.certainRow(partition, by) == nil
}

// certainRow returns a row that a read of the partition must find, or nil.
func (t *table) certainRow(partition string, by reader) *row {
	for _, r := range t.partitions[partition] {
		if !r.mayShow("", by) {
			return r
		}
	}
	return nil
}
