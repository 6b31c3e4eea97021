package survey

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/query/survey/eventscan"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// DeletedMatches is an erasure by a query, after its deletes.
type DeletedMatches struct {
	Selection
	// At is not before Began, or before any delete was accepted. Once the GC horizon has passed At, each
	// replica has all tombstones, and all writes from before Began.
	At hlc.Timestamp `json:"at"`

	// WithCopies adds the copies of the query's matches.
	WithCopies bool `json:"with_copies,omitempty"`
	// AllVersions has every overwritten or deleted version of the selection's times dropped. That needs no
	// query, but reads all events of those times.
	AllVersions bool `json:"all_versions,omitempty"`
	// DataStreams, in order, have the deleted data of large dead letters. No word finds that data, so
	// every old version in these streams is dropped.
	DataStreams []string `json:"data_streams,omitempty"`
	// AlsoWipe has the tables whose old versions may quote the events.
	AlsoWipe []uint32 `json:"also_wipe,omitempty"`
}

// matchSweepTime is how long one sweep may keep Step from other erasures. It exceeds the interval at which
// the command asks, so the sweep is due again at once.
const matchSweepTime = 10 * time.Second

const whySearching = "is searching its events for remaining copies"

// MatchesErased is Erased for all versions of events that match a query, and were written before the
// erasure began. Waiting.Missed is the id of such an event that has no tombstone.
func (k *Surveyor) MatchesErased(ctx context.Context, d DeletedMatches) ([]Waiting, error) {
	return k.askWaiting(ctx, question{DeletedMatches: &d})
}

func (k *Surveyor) lookAtMatches(d DeletedMatches) []Waiting {
	text, err := json.Marshal(d)
	if err != nil {
		return k.here(whyUnknown + "the request is invalid")
	}
	name := sha256.Sum256(text)
	s := &matchSweep{DeletedMatches: d, k: k, from: map[pass][]byte{}, clean: map[pass]bool{}}
	return k.lookAtSweep(k.keyOf("matches", d.Table, d.At, name[:]), s.advanceGuarded)
}

// matchSweep runs the query again, on this node alone. It is not told which events were deleted, so it
// notices a match that the search has missed, and cleans up after an interrupted erasure.
type matchSweep struct {
	DeletedMatches
	k *Surveyor

	// No key needs a second check, for the reason in prefixSweep.passed.
	from  map[pass][]byte
	clean map[pass]bool
}

// pass is one of a sweep's scanners in one table.
type pass struct {
	table   uint32
	scanner int
}

func (s *matchSweep) scanners(ctx context.Context) (all []*eventscan.Scanner, err error) {
	selections := []Selection{s.Selection}
	if s.WithCopies {
		copies := s.Selection
		copies.Copies = &Origin{}
		selections = append(selections, copies)
	}
	for _, selection := range selections {
		scanner, err := selection.scanner(ctx, s.k.env.Events)
		if err != nil {
			return nil, err
		}
		all = append(all, scanner)
	}
	if len(s.DataStreams) > 0 {
		all = append(all, eventscan.NewStreams(s.k.env.Events, s.DataStreams))
	}
	if s.AllVersions {
		// Any event that no tombstone can reach may be a match, so the sweep waits until those are dropped.
		v := s.k.env.View()
		unreachable := func(m *eventscan.Match) bool {
			return v.Table(m.Table) != nil && s.k.unreachable(v, v.Table(m.Table), m)
		}
		all = append(all, eventscan.NewPeriod(s.k.env.Events, s.From, s.To, unreachable))
	}
	for _, scanner := range all {
		scanner.FindObsolete, scanner.Horizon = true, s.At.Seconds()
	}
	return all, nil
}

// advanceGuarded keeps a panic in a user's query from ending the node, as it would in a job.
func (s *matchSweep) advanceGuarded(ctx context.Context) (waiting []Waiting, spans []storage.Span, err error) {
	err = s.k.env.Panics.Do(panics.Replica, func() (err error) {
		waiting, spans, err = s.advance(ctx)
		return err
	})
	return waiting, spans, err
}

// advance returns what the sweep waits for, or else the spans to wipe.
func (s *matchSweep) advance(ctx context.Context) (waiting []Waiting, spans []storage.Span, err error) {
	k := s.k
	covered, uncovered, err := k.tablesOf(s.Table)
	if err != nil {
		return nil, nil, err
	}
	if i := slices.IndexFunc(uncovered, (*schema.TableView).Restoring); i >= 0 {
		return k.here(whyUncovered(uncovered[i], "")), nil, nil
	}
	all := token.AllRanges()
	if waiting, err := k.awaitWrites(s.At, slices.Collect(all.All())...); len(waiting) > 0 || err != nil {
		return waiting, nil, err
	}
	if k.mayReceivePacks(s.Table) {
		return k.here(whyReceiving), nil, nil
	}
	scanners, err := s.scanners(ctx)
	if err != nil {
		return nil, nil, err
	}
	for _, table := range s.AlsoWipe {
		spans = append(spans, tablesSpan(table, table))
	}
	deadline := time.Now().Add(matchSweepTime)
	for _, t := range slices.Concat(uncovered, covered) {
		for i, scanner := range scanners {
			left, err := s.cleanTable(ctx, scanner, t, pass{t.ID, i}, deadline)
			switch {
			case err != nil:
				return nil, nil, err
			case left != nil:
				return s.whyLeft(t, slices.Contains(covered, t), left), nil, nil
			case !s.clean[pass{t.ID, i}]:
				return k.here(whySearching), nil, nil
			}
		}
		// Nothing records where a purge, a merge or retention has left dead bytes, so the wipe takes the whole table.
		spans = append(spans, tablesSpan(t.ID, t.ID))
	}
	return nil, append(spans, droppedSpans(k.env.View())...), nil
}

// cleanTable drops old versions until the table is clean or the deadline has passed. It stops at a match
// that should be gone, and returns that match. The sweep passes only keys at which a scan has found nothing.
func (s *matchSweep) cleanTable(ctx context.Context, scanner *eventscan.Scanner, t *schema.TableView, p pass, deadline time.Time) (*eventscan.Match, error) {
	var dropped []byte // the first key of the last drop
	for !s.clean[p] && time.Now().Before(deadline) {
		part, err := scanner.Scan(ctx, t, s.from[p])
		if err != nil {
			return nil, err
		}
		if i := slices.IndexFunc(part.Matches, s.covers); i >= 0 {
			return &part.Matches[i], nil
		}
		switch {
		case len(part.Obsolete) == 0:
			s.from[p] = part.End
			s.clean[p] = part.End == nil
		case bytes.Equal(part.Obsolete[0], dropped):
			return nil, nil // the row was overwritten again, and the next step retries
		default:
			dropped = part.Obsolete[0]
			if err := s.k.env.Events.DropVersions(ctx, part.Obsolete, scanner.Horizon); err != nil {
				return nil, err
			}
		}
		if err := conc.Sleep(ctx, part.Pause); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// covers leaves out a dead letter whose data this scan has not seen. The search for copies has judged it.
func (s *matchSweep) covers(m eventscan.Match) bool {
	if m.Copy != nil && m.Copy.Undecided {
		return false
	}
	return m.Written <= int64(s.Began)
}

// unreachable reports whether no tombstone can come to an event on this node, which is about to drop it.
func (k *Surveyor) unreachable(v *schema.View, t *schema.TableView, m *eventscan.Match) bool {
	me, member := v.Ring.Index(k.env.Self)
	return m.Window < t.Cutoff() || !member || !v.Ring.Holds(t.Placement, m.Range, me)
}

// whyLeft explains a match that should be gone. It does not name the stream, whose name may be the secret.
func (s *matchSweep) whyLeft(t *schema.TableView, covered bool, m *eventscan.Match) []Waiting {
	k := s.k
	switch {
	case k.unreachable(k.env.View(), t, m):
		return k.here(whyRows)
	case covered:
		return []Waiting{{Node: k.env.Self, Why: "has a matching event that the erasure has not deleted", Missed: m.ID.String()}}
	case t.Undoable():
		return k.here(whyUncovered(t, "the erasure"))
	case m.Copy != nil:
		return k.here(fmt.Sprintf("has the dead letter or refused record %s in %s, a copy of dunlin.events: DELETE it there too, or drop and forget that table", m.ID, t.ClientName()))
	}
	return k.here(fmt.Sprintf("has matches in %s, a copy of dunlin.events: DELETE them there too, or drop and forget that table", t.ClientName()))
}
