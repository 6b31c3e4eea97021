package expiry

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring/token"
)

const (
	// pageBytes limits the names that are sorted at once. The more they are, the more share a pack.
	pageBytes    = 8 << 20
	nameOverhead = 40
	// pageEntries limits the index entries that are read for a page, wanted or not.
	pageEntries = 1 << 20
	// batchStreams is how many streams are examined, and at most deleted from, in one step.
	batchStreams = 512
)

// round finds the streams of some ranges that have events before their cutoffs on this replica.
type round struct {
	replica Replica
	names   Names
	table   *schema.TableView
	ranges  token.Set
	failure error // the last

	rule   int         // index of the rule at hand
	after  []byte      // the name at which its last page ended
	listed bool        // that page was its last
	page   []candidate // that are left of it, by token
}

// candidate is a stream with an index entry in the window of its cutoff, or in an older window.
type candidate struct {
	token token.Token
	name  []byte
}

// next returns a batch of such streams, which may be empty. more is false at the end of the round.
func (r *round) next(ctx context.Context) (streams [][]byte, more bool, err error) {
	if len(r.page) == 0 && r.listed {
		r.rule++
		r.after, r.listed = nil, false
	}
	if r.rule == len(r.table.StreamRules) {
		return nil, false, nil
	}
	rule := r.table.StreamRules[r.rule]
	if len(r.page) == 0 {
		return nil, true, r.readPage(rule)
	}
	for _, c := range r.page[:min(len(r.page), batchStreams)] {
		streams = append(streams, c.name)
	}
	r.page = r.page[len(streams):]
	streams, err = r.replica.WithRowsBefore(ctx, r.table, streams, suffixAt(r.table, rule.Cutoff))
	return streams, true, err
}

// suffixAt sorts after the events before a Unix second, and before all others.
func suffixAt(t *schema.TableView, cutoff int64) []byte {
	return rows.EventSuffix(t, event.FirstID(time.Unix(cutoff, 0)))
}

// readPage lists the next candidates of a rule.
func (r *round) readPage(rule schema.StreamRule) error {
	r.listed = true
	if rule.Cutoff == 0 {
		return nil
	}
	lastWindow, err := r.table.Shape.WindowAt(time.Unix(rule.Cutoff-1, 0))
	if err != nil {
		return err
	}
	var size, entries int
	var judged bool // the name in r.after
	err = r.names.Visit(r.table.ID, []byte(rule.Prefix), bytes.Clone(r.after), func(name []byte, window uint32) bool {
		entries++
		if !bytes.Equal(name, r.after) {
			if size >= pageBytes || entries > pageEntries {
				r.listed = false
				return false
			}
			r.after, judged = append(r.after[:0], name...), false
		}
		if judged || window > lastWindow {
			return true
		}
		judged = true
		tok := token.Of(name)
		if r.ranges.Has(tok.Range()) && r.table.StreamRules.For(string(name)) == rule {
			r.page = append(r.page, candidate{tok, bytes.Clone(name)})
			size += len(name) + nameOverhead
		}
		return true
	})
	slices.SortFunc(r.page, func(a, b candidate) int { return cmp.Compare(a.token, b.token) })
	return err
}
