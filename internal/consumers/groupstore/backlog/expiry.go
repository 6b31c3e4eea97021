package backlog

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// Expiry is a deletion by retention: of the events before a time, in the streams with a prefix.
type Expiry struct {
	Prefix string
	Before time.Time
	// Except are longer prefixes, whose streams have other rules.
	Except []string
}

// RuleExpiry is the deletion of the streams with a prefix that none of some rules takes over.
func RuleExpiry(prefix string, before time.Time, rules schema.StreamRules) Expiry {
	e := Expiry{Prefix: prefix, Before: before}
	for _, r := range rules {
		if r.Prefix != prefix && strings.HasPrefix(r.Prefix, prefix) {
			e.Except = append(e.Except, r.Prefix)
		}
	}
	return e
}

// Expiries lists what one version of dunlin.events deletes, and an earlier one has kept. A cutoff can
// rise with time, or because a rule is dropped and that of a shorter prefix takes over.
func Expiries(was, next *schema.Table) []Expiry {
	var all []Expiry
	if next.Floor > was.Floor {
		all = append(all, Expiry{Before: floorOf(next)})
	}
	rules := slices.Concat(was.StreamRules, next.StreamRules)
	slices.SortFunc(rules, func(a, b schema.StreamRule) int { return strings.Compare(a.Prefix, b.Prefix) })
	rules = slices.CompactFunc(rules, func(a, b schema.StreamRule) bool { return a.Prefix == b.Prefix })
	for _, r := range rules {
		cutoff := cutoffOf(next, r.Prefix)
		if cutoff.After(cutoffOf(was, r.Prefix)) && cutoff.After(floorOf(next)) {
			all = append(all, RuleExpiry(r.Prefix, cutoff, rules))
		}
	}
	return all
}

func floorOf(t *schema.Table) time.Time {
	shape := record.Shape{Window: t.Window.Duration()}
	return time.Unix(max(0, shape.WindowStart(t.Floor).Unix()), 0).UTC()
}

// cutoffOf is the time before which a table keeps no events of a stream.
func cutoffOf(t *schema.Table, stream string) time.Time {
	return time.Unix(max(floorOf(t).Unix(), t.StreamRules.For(stream).Cutoff), 0).UTC()
}

// InForce reports whether a version of dunlin.events has the cutoff.
func (e *Expiry) InForce(t *schema.Table) bool { return !cutoffOf(t, e.Prefix).Before(e.Before) }

// Touches reports whether the expiry applies to any stream with a prefix.
func (e *Expiry) Touches(prefix string) bool {
	return strings.HasPrefix(e.Prefix, prefix) || e.covers(prefix)
}

func (e *Expiry) covers(stream string) bool {
	hasPrefix := func(prefix string) bool { return strings.HasPrefix(stream, prefix) }
	return hasPrefix(e.Prefix) && !slices.ContainsFunc(e.Except, hasPrefix)
}

// Loses reports whether an expiry that touches the group deletes a waiting event. An error means that
// no such event was found, and that the search did not finish.
//
// Cursors cannot tell, because they go by ingest time and retention by the events' own times. A group
// that is a minute behind loses last year's events that were loaded in that minute, and a group that is
// a year behind loses nothing if its streams were idle.
func (b *Backlog) Loses(ctx context.Context, e *Expiry) (bool, error) {
	prefix := max(b.Group.Config.Prefix, e.Prefix) // one begins with the other
	all, err := b.slices(b.occupied(ctx, prefix, quorum.Quorum))
	if err != nil {
		return false, err
	}
	lastWindow, err := b.Events.Shape.WindowAt(e.Before.Add(-time.Second))
	if err != nil {
		return false, err
	}
	isPast := func(position []byte) bool {
		window, _ := record.KeyWindow(position) // keys are in the order of their windows
		return window > lastWindow
	}
	var found bool
	var unfinished error
	for _, s := range all {
		if table, _ := record.KeyTable(s.from); table != b.Events.ID {
			s.from = nil // a restore may have changed the width of the windows
		}
		if isPast(s.from) {
			continue
		}
		s.from = b.bookmarkWithin(prefix, s.from)
		err := b.walk(ctx, s, prefix, quorum.Quorum, func(page *coordinator.ChangesPage) (more bool) {
			found = slices.ContainsFunc(page.Rows, func(event coordinator.Changed) bool { return b.expires(&event, e) })
			return !found && page.Next != nil && !isPast(page.Next.Key)
		})
		if found {
			return true, nil
		}
		if err != nil {
			unfinished = err
		}
	}
	if unfinished == nil && b.trailed {
		return false, errTrailed
	}
	return false, unfinished
}

func (b *Backlog) expires(event *coordinator.Changed, e *Expiry) bool {
	id, err := rows.EventID(b.Events, event.Suffix)
	return err == nil && id.Time().Before(e.Before) && b.hasType(event) && e.covers(string(event.Partition))
}

// bookmarkWithin moves a position in a stream without a prefix to just before that stream, because the
// coordinator refuses it in a request for the prefix.
func (b *Backlog) bookmarkWithin(prefix string, from []byte) []byte {
	key, err := record.ParseKey(from)
	if err != nil || strings.HasPrefix(string(key.Partition), prefix) {
		return from
	}
	return b.Events.Shape.AppendPartitionPrefix(nil, key.Window, key.Token, nil)
}
